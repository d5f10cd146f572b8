#pragma once
/// The walker that writes. Included where messages are instantiated; everybody else wants codec.h.
///
/// Appends to an Output. A slice of a file among the records leaves a hole: its length is written,
/// its bytes are not, and the Output tells where they belong. A tagged field that holds its default
/// is not written. The only thing that can go wrong is a string that is too long; that is sticky.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <type_traits>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/result.h"
#include "protocol/wire/codec.h"
#include "protocol/wire/fields.h"

namespace spool::wire {

/// For one message; no locking.
class Writer {
 public:
  Writer(Output& out, std::int16_t version, bool flexible)
      : out_(out), version_(version), flexible_(flexible) {}

  [[nodiscard]] bool ok() const { return bad_field_ == nullptr; }
  [[nodiscard]] Error error(const Api& api) const;

  template <class T>
  void structure(const T& m) {
    if (!flexible_) {
      T::fields(*this, m);
      return;
    }
    Tags mine;
    Tags* const outer = tags_;
    tags_ = &mine;
    T::fields(*this, m);
    tags_ = outer;
    put_length(mine.count);
    out_.bytes.append(mine.bytes.bytes());
  }

  template <class T>
  void operator()(const char* name, const T& value, Gate gate = {}) {
    if (!gate.has(version_)) return;
    field_ = name;
    put(value, gate.null_first <= version_, flexible_ && gate.compact);
  }

  template <class T, class D = T>
  void tagged(std::uint32_t tag, const char* name, const T& value, Gate gate = {},
              const D& normal = D{}) {
    if (!flexible_ || !gate.has(version_)) return;
    if constexpr (kIsOptional<T>) {
      if (!value) return;
    } else if constexpr (kIsVector<T>) {
      if (value.empty()) return;
    } else {
      if (value == normal) return;
    }
    field_ = name;
    Output field;
    Writer writer(field, version_, true);
    writer.field_ = name;
    if constexpr (kIsOptional<T>) {
      writer.put(*value, false, true);
    } else {
      writer.put(value, false, true);
    }
    if (!writer.ok()) bad_field_ = writer.bad_field_;
    add_tagged(tag, field.bytes.bytes());
  }

 private:
  struct Tags {
    std::uint32_t count = 0;
    std::uint32_t last = 0;
    Buffer bytes;
  };

  template <class T>
  void put(const T& value, bool nullable, bool compact) {
    if constexpr (std::is_same_v<T, bool>) {
      number<std::uint8_t>(value ? 1 : 0);
    } else if constexpr (std::is_enum_v<T>) {
      number(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_integral_v<T>) {
      number(value);
    } else if constexpr (std::is_same_v<T, double>) {
      number(std::bit_cast<std::uint64_t>(value));
    } else if constexpr (std::is_same_v<T, Uuid>) {
      out_.bytes.append({reinterpret_cast<const std::byte*>(value.bytes().data()), 16});
    } else if constexpr (std::is_same_v<T, std::string_view>) {
      put_string(value, compact);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      put_bytes(value, compact);
    } else if constexpr (std::is_same_v<T, Records>) {
      put_records(value, compact);
    } else if constexpr (kIsVector<T>) {
      put_count(static_cast<std::int64_t>(value.size()), compact);
      for (const auto& element : value)
        put(element, false, compact);
    } else if constexpr (kIsOptional<T>) {
      optional(value, nullable, compact);
    } else {
      structure(value);
    }
  }

  template <class T>
  void optional(const std::optional<T>& value, bool nullable, bool compact) {
    if constexpr (kIsStruct<T>) {
      number<std::int8_t>(value || !nullable ? 1 : -1);
    } else if (!value && nullable) {
      if constexpr (std::is_same_v<T, std::string_view>) {
        put_null_string(compact);
      } else {
        put_count(-1, compact);
      }
    }
    if (value) {
      put(*value, false, compact);
    } else if (!nullable) {
      put(T{}, false, compact);
    }
  }

  template <class T>
  void number(T value) {
    out_.bytes.make_room(sizeof(T));
    store_be(out_.bytes.end(), value);
    out_.bytes.set_end(out_.bytes.end() + sizeof(T));
  }
  void put_length(std::uint64_t n);
  /// Of bytes or an array; -1 is null.
  void put_count(std::int64_t n, bool compact);
  void put_string(std::string_view text, bool compact);
  void put_null_string(bool compact);
  void put_bytes(Bytes bytes, bool compact);
  void put_records(const Records& records, bool compact);
  void add_tagged(std::uint32_t tag, Bytes field);

  Output& out_;
  std::int16_t version_;
  bool flexible_;
  Tags* tags_ = nullptr;  ///< of the structure that is being written
  const char* field_ = "";
  const char* bad_field_ = nullptr;
};

}  // namespace spool::wire
