#pragma once
/// What a schema knows about decoded JSON that the text does not show: which strings are numbers
/// or times, which omitted fields exist, and the other names of fields.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace spool {

/// The type of one value. A null pointer to it means plain JSON. Not thread-safe.
class JsonType {
 public:
  /// What the value stands for if it is a string.
  struct Meaning {
    enum Kind : std::uint8_t { kText, kNumber, kDate, kTimestamp, kTime, kDuration };
    Kind kind = kText;
    int places = 0;           ///< as a number, a time counts units of 10^-places seconds
    bool is_decimal = false;  ///< a kNumber whose arithmetic is exact
  };
  struct Child {
    std::string_view key;  ///< as printed
    const JsonType* type = nullptr;
    bool is_declared = false;  ///< a field that the schema has, although a record may omit it
  };

  virtual ~JsonType() = default;
  [[nodiscard]] virtual Meaning meaning() const = 0;
  [[nodiscard]] virtual const JsonType* element() const = 0;
  /// The member that a path means by `name`. `type_url` is the object's "@type", if it has one.
  [[nodiscard]] virtual Child child(std::string_view name, std::string_view type_url) const = 0;
};

/// Gives the present content of `json` a type, or none, for queries in this thread. The type
/// belongs to that buffer, not to copies of it, and must be set again when the content changes.
void set_json_type(const std::string& json, const std::shared_ptr<const JsonType>& type);
[[nodiscard]] const std::shared_ptr<const JsonType>& find_json_type(std::string_view json);

}  // namespace spool
