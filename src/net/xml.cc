#include "net/xml.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>

#include "base/decode_text.h"

namespace spool::net {
namespace {

constexpr std::string_view kXmlBlanks = " \t\r\n";
constexpr std::size_t kXmlDepthMax = 16;
/// Limits the memory of the tree. A page of 1000 objects has about 10,000 elements.
constexpr std::size_t kXmlElementsMax = 200'000;
constexpr std::string_view kXmlSpecials = "&<>\"'";
constexpr std::array<std::string_view, 5> kXmlEntities = {"&amp;", "&lt;", "&gt;", "&quot;",
                                                          "&apos;"};

/// `entity` includes its ampersand and semicolon.
bool append_xml_entity(std::string_view entity, std::string& out) {
  if (const auto* known = std::ranges::find(kXmlEntities, entity); known != kXmlEntities.end()) {
    out += kXmlSpecials[static_cast<std::size_t>(known - kXmlEntities.begin())];
    return true;
  }
  if (!entity.starts_with("&#")) return false;
  const bool hex = entity[2] == 'x';
  std::uint32_t code = 0;
  const char* const end = &entity.back();
  const auto parsed = std::from_chars(entity.data() + (hex ? 3 : 2), end, code, hex ? 16 : 10);
  if (parsed.ptr != end || code == 0 || code > 0x10ffff) return false;
  if (code < 0x10000) return append_utf16(std::u16string{static_cast<char16_t>(code)}, out);
  return append_utf16(std::u16string{static_cast<char16_t>(0xd7c0 + (code >> 10)),
                                     static_cast<char16_t>(0xdc00 + (code & 0x3ff))},
                      out);
}

}  // namespace

std::string XmlElement::operator[](std::string_view child) const {
  const auto found = std::ranges::find(children, child, &XmlElement::name);
  return found == children.end() ? "" : found->text;
}

std::optional<XmlElement> parse_xml(std::string_view document) {
  std::vector<XmlElement> open(1);  // the first entry is the parent of the root
  for (std::size_t elements = 0; !document.empty();) {
    const char first = document.front();
    if (first != '<' && first != '&') {
      open.back().text += first;
      document.remove_prefix(1);
      continue;
    }
    const std::size_t end = document.find(first == '<' ? '>' : ';');
    if (end == std::string_view::npos) return std::nullopt;
    const std::string_view token = document.substr(0, end + 1);
    document.remove_prefix(token.size());
    if (first == '&') {
      if (!append_xml_entity(token, open.back().text)) return std::nullopt;
      continue;
    }
    if (token.starts_with("<?")) continue;

    const bool closing = token.starts_with("</");
    std::string_view name = token.substr(closing ? 2 : 1);
    name = name.substr(0, name.find_first_of(" \t\r\n/>"));
    if (!closing && ++elements > kXmlElementsMax) return std::nullopt;
    if (!closing) open.emplace_back().name = name;
    if (name.empty() || name != open.back().name || open.size() > kXmlDepthMax) return std::nullopt;
    if (closing || token.ends_with("/>")) {
      open[open.size() - 2].children.push_back(std::move(open.back()));
      open.pop_back();
    }
  }
  if (open.size() != 1 || open[0].children.size() != 1 ||
      open[0].text.find_first_not_of(kXmlBlanks) != std::string::npos)
    return std::nullopt;
  return std::move(open[0].children[0]);
}

std::string xml_escape(std::string_view text) {
  std::string out;
  for (const char& c : text) {
    const std::size_t special = kXmlSpecials.find(c);
    out += special == std::string_view::npos ? std::string_view(&c, 1) : kXmlEntities[special];
  }
  return out;
}

}  // namespace spool::net
