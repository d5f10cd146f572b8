#include "net/xml.h"

#include <algorithm>
#include <array>
#include <expat.h>
#include <limits>
#include <memory>

#include "base/check.h"
#include "base/shared_library.h"

namespace spool::net {
namespace {

constexpr std::size_t kXmlDepthMax = 16;
/// Limits the memory of the tree. A page of 1000 objects has about 10,000 elements.
constexpr std::size_t kXmlElementsMax = 200'000;
constexpr std::string_view kXmlSpecials = "&<>\"'";
constexpr std::array<std::string_view, 5> kXmlEntities = {"&amp;", "&lt;", "&gt;", "&quot;",
                                                          "&apos;"};

struct Expat {
  decltype(&XML_ParserCreate) create = nullptr;
  decltype(&XML_ParserFree) free = nullptr;
  decltype(&XML_SetUserData) set_user_data = nullptr;
  decltype(&XML_SetElementHandler) set_element_handlers = nullptr;
  decltype(&XML_SetCharacterDataHandler) set_text_handler = nullptr;
  decltype(&XML_Parse) parse = nullptr;
};

Result<Expat> load_expat() {
  TRY_ASSIGN(auto library, SharedLibrary::open("libexpat.so.1", "expat", "libexpat1"));
  Expat out;
  library.find("XML_ParserCreate", out.create);
  library.find("XML_ParserFree", out.free);
  library.find("XML_SetUserData", out.set_user_data);
  library.find("XML_SetElementHandler", out.set_element_handlers);
  library.find("XML_SetCharacterDataHandler", out.set_text_handler);
  library.find("XML_Parse", out.parse);
  TRY(library.found_all());
  return out;
}

/// Builds the tree from expat's callbacks, and ignores them once it is too large.
struct XmlTree {
  /// The first entry is the parent of the root.
  std::vector<XmlElement> open = std::vector<XmlElement>(1);
  std::size_t elements = 0;
  bool is_too_large = false;

  static void on_start(void* self, const char* name, const char** /*attributes*/) {
    XmlTree& tree = *static_cast<XmlTree*>(self);
    if (++tree.elements > kXmlElementsMax || tree.open.size() == kXmlDepthMax)
      tree.is_too_large = true;
    if (!tree.is_too_large) tree.open.emplace_back().name = name;
  }
  static void on_end(void* self, const char* /*name*/) {
    XmlTree& tree = *static_cast<XmlTree*>(self);
    if (tree.is_too_large) return;
    tree.open[tree.open.size() - 2].children.push_back(std::move(tree.open.back()));
    tree.open.pop_back();
  }
  static void on_text(void* self, const char* text, int size) {
    static_cast<XmlTree*>(self)->open.back().text.append(text, static_cast<std::size_t>(size));
  }
};

}  // namespace

std::string XmlElement::operator[](std::string_view child) const {
  const auto found = std::ranges::find(children, child, &XmlElement::name);
  return found == children.end() ? "" : found->text;
}

Result<XmlElement> parse_xml(std::string_view document) {
  // S3 keeps a slow request alive with blanks, which XML does not allow before its declaration.
  document.remove_prefix(std::min(document.find_first_not_of(" \t\r\n"), document.size()));
  if (!document.starts_with('<') || document.size() > std::numeric_limits<int>::max())
    return XmlElement();
  static const Result<Expat> expat = load_expat();
  if (!expat) return fail(expat.error());
  const std::unique_ptr<XML_ParserStruct, decltype(Expat::free)> parser(expat->create(nullptr),
                                                                        expat->free);
  CHECK(parser != nullptr);
  XmlTree tree;
  expat->set_user_data(parser.get(), &tree);
  expat->set_element_handlers(parser.get(), XmlTree::on_start, XmlTree::on_end);
  expat->set_text_handler(parser.get(), XmlTree::on_text);
  const XML_Status status =
      expat->parse(parser.get(), document.data(), static_cast<int>(document.size()), XML_TRUE);
  if (status != XML_STATUS_OK || tree.is_too_large) return XmlElement();
  return std::move(tree.open.front().children.front());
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
