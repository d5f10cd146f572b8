#pragma once
/// Reads and writes Avro's numbers with libavro, which is loaded on first use.
///
/// libavro 1.11 is not given whole values: it allocates whatever a length says, recurses without
/// limit, truncates enum indexes to 32 bits and ends map keys at a NUL. Its error buffer is shared
/// by all threads, so input is checked first and no call into it can fail.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace spool::schema::avro {

class Numbers {
 public:
  /// Errc::kUnsupported says which package is missing.
  static Result<std::unique_ptr<Numbers>> open();
  virtual ~Numbers() = default;

  /// Removes one number from the front of `in`. False if it is truncated or exceeds 64 bits.
  [[nodiscard]] virtual bool read(std::string_view& in, std::int64_t& n) = 0;
  [[nodiscard]] virtual bool read(std::string_view& in, float& n) = 0;
  [[nodiscard]] virtual bool read(std::string_view& in, double& n) = 0;
  virtual void write(std::int64_t n, std::string& out) = 0;
  virtual void write(float n, std::string& out) = 0;
  virtual void write(double n, std::string& out) = 0;
};

}  // namespace spool::schema::avro
