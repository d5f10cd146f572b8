/// The decoding half of avro_convert.h.

#include <array>
#include <cmath>
#include <cstdint>
#include <utility>

#include "base/bytes.h"
#include "base/encoding.h"
#include "format/avro_logical.h"
#include "format/json_record.h"
#include "format/schema/avro_convert.h"

namespace spool::schema::avro {
namespace {

class BinaryDecoder : public Conversion {
 public:
  using Conversion::Conversion;

  Result<> run(const Type& type, std::string_view data) {
    in_ = data;
    TRY(finish(value(type, 0)));
    if (in_.empty()) return {};
    return rejected("trailing data: the Avro value ends after {} of {} bytes",
                    data.size() - in_.size(), data.size());
  }

 private:
  Result<> value(const Type& type, int depth) {
    TRY(check_limits(depth));
    if (type.base == Base::kRecord) return record(type, depth);
    if (type.base == Base::kArray || type.base == Base::kMap) return collection(type, depth);
    if (type.base == Base::kUnion || type.base == Base::kEnum) return choice(type, depth);
    return scalar(type);
  }

  /// Not inlined, because value() is on the stack up to twice per level and must stay small.
  [[gnu::noinline]] Result<> scalar(const Type& type) {
    switch (type.base) {
      case Base::kNull:
        out_ += "null";
        return {};
      case Base::kBoolean:
        return boolean();
      case Base::kInt:
      case Base::kLong:
        return integer(type);
      case Base::kFloat:
        return floating<float>();
      case Base::kDouble:
        return floating<double>();
      case Base::kString: {
        std::string_view text;
        return string(text);
      }
      default:
        return binary(type);
    }
  }

  Result<> read(auto& n) {
    if (read_binary(in_, n)) return {};
    if (in_.size() < kVarlongBytesMax) return rejected("the data is truncated");
    return rejected("an integer is longer than 64 bits");
  }

  Result<> take(std::int64_t size, std::string_view& bytes) {
    if (size < 0) return rejected("negative length {}", size);
    if (size > std::ssize(in_))
      return rejected("the data is truncated: length {}, but only {} left", size, in_.size());
    bytes = in_.substr(0, static_cast<std::size_t>(size));
    in_.remove_prefix(bytes.size());
    return check_limits(0, bytes.size());
  }

  Result<> take_prefixed(std::string_view& bytes) {
    std::int64_t size = 0;
    TRY(read(size));
    return take(size, bytes);
  }

  Result<> boolean() {
    std::string_view byte;
    TRY(take(1, byte));
    if ((byte[0] & 0xfe) != 0) return rejected("invalid boolean {}", byte[0] & 0xff);
    out_ += byte[0] == 0 ? "false" : "true";
    return {};
  }

  Result<> integer(const Type& type) {
    std::int64_t n = 0;
    TRY(read(n));
    if (type.base == Base::kInt && !std::in_range<std::int32_t>(n))
      return rejected("{} is out of range for an int", n);
    if (type.logical == Logical::kNone) {
      const fmt::format_int digits(n);
      out_.append(digits.data(), digits.size());
      return {};
    }
    out_ += '"';
    if (type.logical == Logical::kDate) {
      append_date(n, out_);
    } else if (type.logical == Logical::kTime) {
      if (!is_time_of_day(n, type.places)) return rejected("{} is not a time of day", n);
      append_time(n, type.places, out_);
    } else {
      append_timestamp(n, type.places, out_);
      if (type.logical == Logical::kTimestamp) out_ += 'Z';
    }
    out_ += '"';
    return {};
  }

  template <class T>
  Result<> floating() {
    T n = 0;
    TRY(read(n));
    if (!std::isfinite(n)) {
      out_ += std::isnan(n) ? R"("NaN")" : n < 0 ? R"("-Infinity")" : R"("Infinity")";
    } else if (n == 0 && std::signbit(n)) {
      out_ += "-0.0";  // many parsers read -0 as the integer 0
    } else {
      std::array<char, 32> text{};
      out_.append(text.data(), fmt::format_to(text.data(), "{}", n));
    }
    return {};
  }

  Result<> string(std::string_view& text) {
    TRY(take_prefixed(text));
    append_json_bytes(text, out_);
    if (out_.back() != '"') return rejected("the string is not valid UTF-8");
    return {};
  }

  Result<> binary(const Type& type) {
    std::string_view bytes;
    TRY(type.base == Base::kFixed ? take(type.size, bytes) : take_prefixed(bytes));
    out_ += '"';
    if (type.logical == Logical::kNone)
      append_base64(bytes, Padding::kPadded, out_);
    else if (type.logical == Logical::kUuid)
      append_uuid(bytes, out_);
    else if (type.logical == Logical::kDuration)
      append_duration(bytes, out_);
    else
      TRY(decimal(type, bytes));
    out_ += '"';
    return {};
  }

  Result<> decimal(const Type& type, std::string_view bytes) {
    std::int64_t scale = type.places;
    if (type.logical == Logical::kBigDecimal) {  // the bytes hold Avro bytes and an Avro int
      const std::string_view outer = std::exchange(in_, bytes);
      if (!take_prefixed(bytes) || !read(scale) || !in_.empty() ||
          !std::in_range<std::int32_t>(scale))
        return rejected("malformed big-decimal");
      in_ = outer;
    }
    const auto n = Decimal::from_bytes(bytes, scale);
    if (!n) return rejected("the decimal exceeds the limit of {} digits", kDecimalDigitsMax);
    n->append_to(out_);
    return {};
  }

  /// The number of items in the next block of an array or map; 0 at the end.
  Result<> block(std::uint64_t& count) {
    std::int64_t n = 0;
    TRY(read(n));
    count = static_cast<std::uint64_t>(n);
    if (n < 0) {
      count = -count;
      TRY(read(n));  // the size in bytes, for readers that skip
    }
    // Items may take no input, but each prints at least two bytes.
    if (count <= kResultBytesMax / 2) return {};
    return rejected("{} items exceed the limit of {} MiB", count, kResultBytesMax >> 20);
  }

  [[gnu::noinline]] Result<> collection(const Type& type, int depth) {
    const bool map = type.base == Base::kMap;
    out_ += map ? '{' : '[';
    std::uint64_t left = 0;
    for (std::size_t i = 0;; ++i, --left) {
      if (left == 0) TRY(block(left));
      if (left == 0) break;
      if (i > 0) out_ += ',';
      if (map) {
        std::string_view key;
        TRY(string(key));
        out_ += ':';
        TRY(within(key, value(*type.items, depth + 1)));
      } else {
        TRY(within(i, value(*type.items, depth + 1)));
      }
    }
    out_ += map ? '}' : ']';
    return {};
  }

  Result<> record(const Type& type, int depth) {
    out_ += '{';
    for (const Member& field : type.members) {
      if (&field != type.members.data()) out_ += ',';
      out_.append(field.quoted) += ':';
      TRY(within(field.name, value(*field.type, depth + 1)));
    }
    out_ += '}';
    return {};
  }

  [[gnu::noinline]] Result<> choice(const Type& type, int depth) {
    std::int64_t n = 0;
    TRY(read(n));
    if (n < 0 || n >= std::ssize(type.members))
      return rejected("{} index {} is out of range", type.base == Base::kEnum ? "enum" : "union",
                      n);
    const Member& member = type.members[static_cast<std::size_t>(n)];
    if (type.base == Base::kEnum) {
      out_ += member.quoted;
      return {};
    }
    const std::size_t start = out_.size();
    if (member.tagged) out_.append("{").append(member.quoted) += ':';
    TRY(value(*member.type, depth));
    if (member.tagged)
      out_ += '}';
    else if (member.tagged_nonfinite && out_.back() == '"')
      out_.insert(start, '{' + member.quoted + ':') += '}';
    return {};
  }

  std::string_view in_;
};

}  // namespace

Result<> binary_to_json(const Type& type, std::string_view data, std::string& out) {
  return BinaryDecoder(out).run(type, data);
}

}  // namespace spool::schema::avro
