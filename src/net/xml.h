#pragma once
/// The subset of XML in the responses of S3 and STS: elements, text and entities. Attributes are
/// ignored.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace spool::net {

struct XmlElement {
  std::string name;
  std::string text;
  std::vector<XmlElement> children;

  /// The text of the first child with this name, or "".
  [[nodiscard]] std::string operator[](std::string_view child) const;
};

/// The root element; nullopt if the document is malformed, truncated or too large.
[[nodiscard]] std::optional<XmlElement> parse_xml(std::string_view document);

[[nodiscard]] std::string xml_escape(std::string_view text);

}  // namespace spool::net
