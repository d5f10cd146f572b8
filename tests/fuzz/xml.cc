/// The input is a response of S3 or STS.

#include "net/xml.h"

#include "base/check.h"
#include "base/crc32c.h"
#include "fuzz/targets.h"

namespace spool::test {
namespace {

std::string xml_text(const net::XmlElement& element, int depth = 1) {
  CHECK(depth <= 16 && !element.name.empty());
  std::string out = "<" + element.name + ">" + net::xml_escape(element.text);
  for (const net::XmlElement& child : element.children)
    out += xml_text(child, depth + 1);
  return out + "</" + element.name + ">";
}

}  // namespace

void fuzz_xml(std::string_view input) {
  const net::XmlElement root = net::parse_xml(input).value();
  // A parser turns a literal carriage return into a line feed.
  const std::string text = root.name.empty() ? "" : xml_text(root);
  if (text.empty() || text.find('\r') != std::string::npos) return;
  CHECK(xml_text(net::parse_xml(text).value()) == text);
  // A truncated listing must not pass for a shorter one.
  CHECK(net::parse_xml(text.substr(0, crc32c(as_bytes(input)) % text.size()))->name.empty());
}

FuzzSeeds xml_seeds() {
  net::XmlElement nested{"Key", "&<>\"'", {}};
  for (int depth = 1; depth < 15; ++depth)
    nested = {"a", "", {nested}};
  return {xml_text(nested),
          "<?xml version=\"1.0\"?>\n<List xmlns=\"x\"><Prefix/><Key>a</Key><Key>b</Key></List>\n",
          "<Error><Message>&#65;&#xe9;&#x20ac;&#128512;</Message></Error>"};
}

}  // namespace spool::test
