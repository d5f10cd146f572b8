#pragma once
/// The walker that reads. Included where messages are instantiated; everybody else wants codec.h.
///
/// Sticky: the first thing that is wrong sets a flag, all later reads give zeros and empty values,
/// and done() is asked once. Nothing is taken on trust: a length is held against the bytes that are
/// left before anything is made of it, an array has no more elements than bytes are left, and all
/// arrays together take no more memory than the budget. Null where the version allows none, a
/// string over kStringBytesMax and a tagged field whose size is not what it holds are wrong too.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <type_traits>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/wire/codec.h"
#include "protocol/wire/fields.h"

namespace spool::wire {

/// kUnsupported when `api` is not described in `version`.
[[nodiscard]] Result<> known_version(const Api& api, std::int16_t version);

/// Over borrowed bytes, for one message; no locking.
class Reader {
 public:
  Reader(Bytes body, std::int16_t version, bool flexible, std::size_t memory_max = kDecodedBytesMax)
      : begin_(body.data()),
        at_(body.data()),
        end_(body.data() + body.size()),
        version_(version),
        flexible_(flexible),
        memory_left_(memory_max) {}

  /// Nothing was wrong so far, and every byte was used.
  [[nodiscard]] bool done();
  /// What was wrong, after done() said so.
  [[nodiscard]] Error error(const Api& api) const;
  /// As done(), but what follows is somebody else's: that.
  [[nodiscard]] bool ok() const { return flaw_ == nullptr; }
  [[nodiscard]] Bytes rest() const { return {at_, left()}; }

  template <class T>
  void structure(T& m) {
    T::fields(*this, m);
    if (flexible_) tags(m);
  }

  template <class T>
  void operator()(const char* name, T& value, Gate gate = {}) {
    if (!gate.has(version_)) return;
    field_ = name;
    read(value, gate.null_first <= version_, flexible_ && gate.compact);
  }
  /// Read with the tagged fields, not in the order of the description.
  template <class T, class D = T>
  void tagged(std::uint32_t, const char*, T&, Gate = {}, const D& = D{}) {}

 private:
  /// The second walk: finds the field of a tag.
  struct TagReader {
    Reader& reader;
    std::uint32_t tag;
    bool found = false;

    template <class T>
    void operator()(const char*, T&, Gate = {}) {}
    template <class T, class D = T>
    void tagged(std::uint32_t its_tag, const char* name, T& value, Gate gate = {}, const D& = D{}) {
      if (its_tag != tag || !gate.has(reader.version_)) return;
      found = true;
      reader.field_ = name;
      if constexpr (kIsOptional<T>) {
        if constexpr (kIsStruct<typename T::value_type>) {
          reader.structure(value.emplace());  // absent or there, never null
          return;
        }
      }
      reader.read(value, gate.null_first <= reader.version_, true);
    }
  };

  template <class T>
  void tags(T& m) {
    for (std::uint32_t n = length32(); n > 0 && ok(); --n) {
      TagReader field{*this, length32()};
      const std::byte* const outer_end = begin_tagged();
      T::fields(field, m);
      end_tagged(outer_end, field.found);
    }
  }

  template <class T>
  void read(T& value, bool nullable, bool compact) {
    if constexpr (std::is_same_v<T, bool>) {
      value = number<std::uint8_t>() != 0;
    } else if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(number<std::underlying_type_t<T>>());
    } else if constexpr (std::is_integral_v<T>) {
      value = number<T>();
    } else if constexpr (std::is_same_v<T, double>) {
      value = std::bit_cast<double>(number<std::uint64_t>());
    } else if constexpr (std::is_same_v<T, Uuid>) {
      value = uuid();
    } else if constexpr (std::is_same_v<T, std::string_view>) {
      value = as_text(take(not_null(string_length(compact))));
    } else if constexpr (std::is_same_v<T, Bytes>) {
      value = take(not_null(bytes_length(compact)));
    } else if constexpr (std::is_same_v<T, Records>) {
      if (const std::int64_t n = bytes_length(compact); n >= 0) value = take(n);
    } else if constexpr (kIsVector<T>) {
      elements(value, not_null(array_length(compact)), compact);
    } else if constexpr (kIsOptional<T>) {
      optional(value, nullable, compact);
    } else {
      structure(value);
    }
  }

  template <class T>
  void optional(std::optional<T>& value, bool nullable, bool compact) {
    std::int64_t n = 0;
    if constexpr (std::is_same_v<T, std::string_view>) {
      n = string_length(compact);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      n = bytes_length(compact);
    } else if constexpr (kIsVector<T>) {
      n = array_length(compact);
    } else {
      static_assert(kIsStruct<T>, "such an optional is not described");
      n = number<std::int8_t>();
    }
    if (n < 0) {
      if (!nullable) null_found();
      value.reset();
      return;
    }
    if constexpr (std::is_same_v<T, std::string_view>) {
      value = as_text(take(n));
    } else if constexpr (std::is_same_v<T, Bytes>) {
      value = take(n);
    } else if constexpr (kIsVector<T>) {
      elements(value.emplace(), n, compact);
    } else {
      structure(value.emplace());
    }
  }

  template <class T>
  void elements(std::vector<T>& values, std::int64_t n, bool compact) {
    values.clear();
    const std::size_t count = room_for(n, sizeof(T));
    values.reserve(count);
    for (std::size_t i = 0; i < count && ok(); ++i)
      read(values.emplace_back(), false, compact);
  }

  template <class T>
  [[nodiscard]] T number() {
    if (left() < sizeof(T)) [[unlikely]] {
      too_short();
      return 0;
    }
    const T value = load_be<T>(at_);
    at_ += sizeof(T);
    return value;
  }

  [[nodiscard]] std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }
  /// An unsigned varint of at most 32 bits.
  [[nodiscard]] std::uint32_t length32();
  /// Each gives -1 for null.
  [[nodiscard]] std::int64_t string_length(bool compact);
  [[nodiscard]] std::int64_t bytes_length(bool compact);
  [[nodiscard]] std::int64_t array_length(bool compact);
  [[nodiscard]] std::int64_t not_null(std::int64_t length) {
    if (length >= 0) return length;
    null_found();
    return 0;
  }
  [[nodiscard]] Bytes take(std::int64_t n);
  [[nodiscard]] Uuid uuid();
  /// `n`, or 0 and a flaw when there cannot be as many elements.
  [[nodiscard]] std::size_t room_for(std::int64_t n, std::size_t element_bytes);
  /// Reads the size of a tagged field and narrows the input to it; returns the end as it was.
  [[nodiscard]] const std::byte* begin_tagged();
  void end_tagged(const std::byte* outer_end, bool known);

  void flawed(const char* flaw);
  void too_short();
  void null_found();

  const std::byte* begin_;
  const std::byte* at_;
  const std::byte* end_;
  std::int16_t version_;
  bool flexible_;
  bool too_much_ = false;
  std::size_t memory_left_;
  const char* field_ = "";       ///< being read
  const char* flaw_ = nullptr;   ///< the first one
  const char* flaw_field_ = "";  ///< where it was
  std::size_t flaw_position_ = 0;
};

}  // namespace spool::wire
