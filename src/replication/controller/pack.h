#pragma once
/// Bytes of what the nodes of a cluster tell each other and agree on. A structure names its fields
/// once, for both ways:
///
///     static void fields(auto& io, auto& m) { io(m.id, m.name, m.replicas); }
///
/// Numbers are zigzag varints; strings, vectors and maps have their length in front; an optional
/// has a byte that says whether it is there. Nothing is tagged: whoever sends says the version of
/// all of it first (the hello between nodes, the first byte of a command).

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/uuid.h"

namespace spool::cluster {

class Packer {
 public:
  explicit Packer(std::string& out) : out_(out) {}

  template <class... T>
  void operator()(const T&... values) {
    (put(values), ...);
  }

 private:
  void number(std::int64_t n) {
    std::byte raw[kVarlongBytesMax];
    const std::byte* const end = put_varint(raw, n);
    out_.append(reinterpret_cast<const char*>(raw), static_cast<std::size_t>(end - raw));
  }
  template <class Tag, class Rep>
  void put(const Named<Tag, Rep>& n) {
    number(n.value());
  }
  void put(const std::string& text) {
    number(static_cast<std::int64_t>(text.size()));
    out_ += text;
  }
  void put(const Uuid& id) {
    out_.append(reinterpret_cast<const char*>(id.bytes().data()), id.bytes().size());
  }
  template <class T>
  void put(const std::vector<T>& all) {
    number(static_cast<std::int64_t>(all.size()));
    for (const T& one : all)
      put(one);
  }
  template <class K, class V>
  void put(const std::map<K, V>& all) {
    number(static_cast<std::int64_t>(all.size()));
    for (const auto& [key, value] : all) {
      put(key);
      put(value);
    }
  }
  template <class T>
  void put(const std::optional<T>& value) {
    number(value ? 1 : 0);
    if (value) put(*value);
  }
  template <class T>
  void put(const T& value) {
    if constexpr (std::is_enum_v<T> || std::is_integral_v<T>) {
      number(static_cast<std::int64_t>(value));
    } else {
      T::fields(*this, value);
    }
  }

  std::string& out_;
};

/// Sticky: after the first thing that is wrong all that is read is empty, and done() says so.
class Unpacker {
 public:
  explicit Unpacker(std::string_view text) : in_(text) {}

  /// Nothing was wrong, and nothing is left.
  [[nodiscard]] bool done() const { return ok_ && in_.empty(); }

  template <class... T>
  void operator()(T&... values) {
    (get(values), ...);
  }

 private:
  std::int64_t number() {
    std::uint64_t u = 0;
    const Bytes bytes = as_bytes(in_);
    const std::size_t n = get_uvarint(bytes.data(), bytes.data() + bytes.size(), u);
    if (n == 0) return wrong();
    in_.remove_prefix(n);
    return unzigzag(u);
  }
  std::int64_t wrong() {
    ok_ = false;
    in_ = {};
    return 0;
  }
  /// Each element takes a byte at least.
  std::size_t count() {
    const std::int64_t n = number();
    if (n >= 0 && static_cast<std::uint64_t>(n) <= in_.size()) return static_cast<std::size_t>(n);
    return static_cast<std::size_t>(wrong());
  }
  template <class Tag, class Rep>
  void get(Named<Tag, Rep>& n) {
    Rep raw{};
    get(raw);
    n = Named<Tag, Rep>(raw);
  }
  void get(std::string& text) {
    const std::size_t n = count();
    text = in_.substr(0, n);
    in_.remove_prefix(n);
  }
  void get(Uuid& id) {
    Uuid::Raw raw{};
    if (in_.size() < raw.size()) {
      wrong();
      return;
    }
    for (unsigned char& b : raw) {
      b = static_cast<unsigned char>(in_.front());
      in_.remove_prefix(1);
    }
    id = Uuid::from(raw);
  }
  template <class T>
  void get(std::vector<T>& all) {
    all.clear();
    for (std::size_t n = count(); n > 0 && ok_; --n)
      get(all.emplace_back());
  }
  template <class K, class V>
  void get(std::map<K, V>& all) {
    all.clear();
    for (std::size_t n = count(); n > 0 && ok_; --n) {
      K key{};
      get(key);
      get(all[std::move(key)]);
    }
  }
  template <class T>
  void get(std::optional<T>& value) {
    value.reset();
    if (number() != 0) get(value.emplace());
  }
  template <class T>
  void get(T& value) {
    if constexpr (std::is_same_v<T, bool>) {
      value = number() != 0;
    } else if constexpr (std::is_enum_v<T>) {
      std::underlying_type_t<T> raw{};
      get(raw);
      value = static_cast<T>(raw);
    } else if constexpr (std::is_integral_v<T>) {
      const std::int64_t n = number();
      value = static_cast<T>(n);
      if (static_cast<std::int64_t>(value) != n) wrong();
    } else {
      T::fields(*this, value);
    }
  }

  std::string_view in_;
  bool ok_ = true;
};

template <class T>
[[nodiscard]] std::string pack(const T& value) {
  std::string out;
  Packer packer(out);
  packer(value);
  return out;
}

/// nullopt where the bytes are none of a T, or more than one.
template <class T>
[[nodiscard]] std::optional<T> unpack(std::string_view text) {
  Unpacker unpacker(text);
  std::optional<T> out(std::in_place);
  unpacker(*out);
  if (!unpacker.done()) out.reset();
  return out;
}

}  // namespace spool::cluster
