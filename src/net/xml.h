#pragma once
/// The elements and text of the responses of S3 and STS. expat parses them, and is loaded on first
/// use. Attributes are ignored.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace spool::net {

struct XmlElement {
  std::string name;
  std::string text;
  std::vector<XmlElement> children;

  /// The text of the first child with this name, or "".
  [[nodiscard]] std::string operator[](std::string_view child) const;
};

/// Returns the root element, or an element without a name if the document is malformed, truncated
/// or too large. Fails only if expat cannot be loaded.
[[nodiscard]] Result<XmlElement> parse_xml(std::string_view document);

[[nodiscard]] std::string xml_escape(std::string_view text);

}  // namespace spool::net
