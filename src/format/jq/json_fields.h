#pragma once
/// Reads many fields of one record's value, in time that is linear in their number. A query for
/// each field would be quadratic, because each compares the whole value with the cached one.
/// It parses the value, because JsonShapes declines values with a schema or with very many names.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "format/jq/json_query.h"

namespace spool {
namespace jq {
class Run;
struct Value;
}  // namespace jq

/// It borrows the parse that the queries of its thread share, so it is valid until one of them
/// gets another value. A thread may append from only one JsonFields at a time.
class JsonFields {
 public:
  explicit JsonFields(std::string_view json);

  [[nodiscard]] bool is_object() const { return object_ != nullptr; }
  /// A repeated name counts once. A value that is not an object has no fields.
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::string_view name_at(std::size_t position) const;

  /// Appends what JsonQuery::append() does for the path `."name"`, with nothing for null. It is
  /// fastest for names in the order of the object. After false, `out` is unchanged, and the caller
  /// must run that query, which counts the failure.
  [[nodiscard]] bool append(std::string_view name, std::string& out);

 private:
  [[nodiscard]] jq::Value find(std::string_view name);

  JsonInput input_;
  const jq::Value* object_;
  jq::Run* run_ = nullptr;  ///< null until the first append()
  std::size_t next_ = 0;    ///< the position of the field that is probably wanted next
};

/// Returns the names of an object's fields in order, or nullopt for any other value. They are valid
/// until this thread's next query.
[[nodiscard]] std::optional<std::vector<std::string_view>> json_field_names(std::string_view json);

}  // namespace spool
