#pragma once
/// Converts one Avro value to or from JSON.

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "format/schema/avro_numbers.h"
#include "format/schema/avro_schema.h"

namespace spool::schema::avro {

/// What both directions share: the output, the limits and the path of a failure.
class Conversion {
 public:
  explicit Conversion(std::string& out) : out_(out) {}

 protected:
  /// With a union tag at every level, the JSON still stays below kJsonDepthMax.
  static constexpr int kLevelsMax = 500;
  static constexpr std::size_t kResultBytesMax = std::size_t{64} << 20;

  /// Fails unless `more` bytes can be added to the output.
  Result<> check_limits(int depth, std::size_t more = 0) const {
    if (depth > kLevelsMax) return rejected("nested more than {} levels deep", kLevelsMax);
    if (out_.size() - start_ + more > kResultBytesMax)
      return rejected("the converted value exceeds the limit of {} MiB", kResultBytesMax >> 20);
    return {};
  }
  /// The path is built while a failure propagates, so that success costs nothing.
  Result<> within(std::string_view name, Result<> result) {
    if (!result) path_.insert(0, fmt::format(".{}", name));
    return result;
  }
  Result<> within(std::size_t position, Result<> result) {
    if (!result) path_.insert(0, fmt::format("[{}]", position));
    return result;
  }
  Result<> finish(Result<> result) const {
    if (result) return check_limits(0);
    if (path_.empty()) return result;
    return rejected("field '{}': {}", abridged(path_.substr(path_[0] == '.' ? 1 : 0)),
                    result.error().context);
  }

  std::string& out_;

 private:
  std::size_t start_ = out_.size();
  std::string path_;
};

Result<> binary_to_json(const Type& type, std::string_view data, std::string& out);
/// Input that is valid in the JSON encoding of the Avro specification, and has a union tag that
/// binary_to_json() would not print, is read in that encoding. Returns true if this applied to a
/// bytes or fixed value.
Result<bool> json_to_binary(const Type& type, const ExactJson& document, JsonElement json,
                            std::string& out);

}  // namespace spool::schema::avro
