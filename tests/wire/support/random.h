#pragma once
/// The walker that makes messages up, for tests: with values of a Source, only in fields that the
/// version has.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <random>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/bytes.h"
#include "protocol/wire/fields.h"

namespace spool::wire {

/// Where values come from. Strings and bytes stay the source's, so it must outlive the message.
class Source {
 public:
  Source() = default;
  virtual ~Source() = default;
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  /// Of `bits` bits, of which more may be set.
  virtual std::uint64_t number(unsigned bits, bool is_signed) = 0;
  virtual bool truth() = 0;
  virtual double real() = 0;
  virtual Uuid uuid() = 0;
  virtual std::string_view text() = 0;
  virtual Bytes bytes() = 0;
  virtual Bytes records() = 0;
  /// How many elements an array has.
  virtual std::size_t count() = 0;
  /// Whether something is null; asked only where it may be.
  virtual bool null() = 0;
};

/// Fills one message in one version.
class Filler {
 public:
  Filler(Source& source, std::int16_t version, bool flexible)
      : source_(source), version_(version), flexible_(flexible) {}

  template <class T>
  void structure(T& m) {
    T::fields(*this, m);
  }
  template <class T>
  void operator()(const char*, T& value, Gate gate = {}) {
    if (gate.has(version_)) fill(value, gate.null_first <= version_);
  }
  template <class T, class D = T>
  void tagged(std::uint32_t, const char*, T& value, Gate gate = {}, const D& = D{}) {
    if (!flexible_ || !gate.has(version_)) return;
    if constexpr (kIsOptional<T>) {
      if constexpr (kIsStruct<typename T::value_type>) {
        fill(value, false);  // absent is not null
        return;
      }
    }
    fill(value, gate.null_first <= version_);
  }

 private:
  template <class T>
  void fill(T& value, bool nullable) {
    if constexpr (std::is_same_v<T, bool>) {
      value = source_.truth();
    } else if constexpr (std::is_enum_v<T>) {
      auto number = static_cast<std::underlying_type_t<T>>(value);
      fill(number, false);
      value = static_cast<T>(number);
    } else if constexpr (std::is_integral_v<T>) {
      value = static_cast<T>(source_.number(8 * sizeof(T), std::is_signed_v<T>));
    } else if constexpr (std::is_same_v<T, double>) {
      value = source_.real();
    } else if constexpr (std::is_same_v<T, Uuid>) {
      value = source_.uuid();
    } else if constexpr (std::is_same_v<T, std::string_view>) {
      value = source_.text();
    } else if constexpr (std::is_same_v<T, Bytes>) {
      value = source_.bytes();
    } else if constexpr (std::is_same_v<T, Records>) {
      if (source_.null()) {
        value = std::monostate{};
      } else {
        value = source_.records();
      }
    } else if constexpr (kIsVector<T>) {
      value.clear();
      value.resize(source_.count());
      for (auto& element : value)
        fill(element, false);
    } else if constexpr (kIsOptional<T>) {
      if (nullable && source_.null()) {
        value.reset();
      } else {
        fill(value.emplace(), false);
      }
    } else {
      structure(value);
    }
  }

  Source& source_;
  std::int16_t version_;
  bool flexible_;
};

/// Values at random from a seed, the ends of their ranges among them.
class RandomSource : public Source {
 public:
  explicit RandomSource(std::uint64_t seed) : engine_(seed) {}

  std::uint64_t number(unsigned bits, bool is_signed) override {
    switch (below(4)) {
      case 0:
        return is_signed ? std::uint64_t{1} << (bits - 1) : 0;  // the least
      case 1:
        return (~std::uint64_t{0} >> (is_signed ? 1 : 0)) >> (64 - bits);  // the greatest
      case 2:
        return below(3);
      default:
        return engine_();
    }
  }
  bool truth() override { return below(2) == 0; }
  double real() override { return static_cast<double>(engine_()) / 8; }
  Uuid uuid() override {
    Uuid::Raw raw{};
    for (unsigned char& c : raw)
      c = static_cast<unsigned char>(engine_());
    return Uuid::from(raw);
  }
  std::string_view text() override {
    std::string& made = kept_.emplace_back(length(), '\0');
    for (char& c : made)
      c = static_cast<char>(engine_());
    return made;
  }
  Bytes bytes() override { return as_bytes(text()); }
  Bytes records() override { return bytes(); }
  std::size_t count() override { return below(4); }
  bool null() override { return below(3) == 0; }

 private:
  [[nodiscard]] std::size_t below(std::size_t n) { return static_cast<std::size_t>(engine_() % n); }
  /// Mostly short; sometimes around the lengths at which a compact length takes one byte more.
  [[nodiscard]] std::size_t length() {
    switch (below(16)) {
      case 0:
        return 126 + below(3);
      case 1:
        return 0;
      default:
        return below(12);
    }
  }

  std::mt19937_64 engine_;
  std::deque<std::string> kept_;
};

}  // namespace spool::wire
