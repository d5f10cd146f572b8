#pragma once
/// The walker that shows a message: one line of JSON with the names of the protocol's guide.

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/bytes.h"
#include "protocol/wire/fields.h"

namespace spool::wire {

/// For one message; no locking.
class Dumper {
 public:
  explicit Dumper(std::int16_t version) : version_(version) {}
  [[nodiscard]] std::string text() && { return std::move(text_); }

  template <class T>
  void structure(const T& m) {
    text_ += '{';
    const bool outer = std::exchange(first_, true);
    T::fields(*this, m);
    first_ = outer;
    text_ += '}';
  }

  template <class T>
  void operator()(const char* name, const T& value, Gate gate = {}) {
    if (!gate.has(version_)) return;
    key(name);
    show(value);
  }
  template <class T, class D = T>
  void tagged(std::uint32_t, const char* name, const T& value, Gate gate = {}, const D& = D{}) {
    (*this)(name, value, gate);
  }

 private:
  template <class T>
  void show(const T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      text_ += value ? "true" : "false";
    } else if constexpr (std::is_enum_v<T>) {
      number(static_cast<std::int64_t>(value));
    } else if constexpr (std::is_integral_v<T>) {
      number(std::int64_t{value});
    } else if constexpr (std::is_same_v<T, double>) {
      number(value);
    } else if constexpr (std::is_same_v<T, Uuid>) {
      quoted(value.text());
    } else if constexpr (std::is_same_v<T, std::string_view>) {
      quoted(value);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      bytes(value.size());
    } else if constexpr (std::is_same_v<T, Records>) {
      records(value);
    } else if constexpr (kIsVector<T>) {
      text_ += '[';
      bool first = true;
      for (const auto& element : value) {
        if (!std::exchange(first, false)) text_ += ',';
        show(element);
      }
      text_ += ']';
    } else if constexpr (kIsOptional<T>) {
      if (value) {
        show(*value);
      } else {
        text_ += "null";
      }
    } else {
      structure(value);
    }
  }

  void key(const char* name);
  void number(std::int64_t n);
  void number(double n);
  void quoted(std::string_view text);
  void bytes(std::size_t n);
  void records(const Records& records);

  std::int16_t version_;
  bool first_ = true;
  std::string text_;
};

/// The message as one line of JSON, with the fields that the version has; of bytes only how many
/// there are, so that no secret gets into a log.
template <class M>
std::string dump(const M& message, std::int16_t version) {
  Dumper dumper(version);
  dumper.structure(message);
  return std::move(dumper).text();
}

}  // namespace spool::wire
