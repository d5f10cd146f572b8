#pragma once
/// All messages of src/protocol, each as one row, so that a test is a loop over messages and
/// versions.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/wire/codec.h"
#include "protocol/wire/fields.h"
#include "wire/support/dump.h"
#include "wire/support/random.h"

namespace spool::wire {

/// What a test does with a message; all pointers are to functions.
struct Case {
  std::string name;
  Api api;
  /// A message filled from `source`, written.
  Result<> (*write_filled)(Source& source, std::int16_t version, Output& out);
  /// As it was made; with one element, as it was made, in each array of structures.
  Result<> (*write_default)(std::int16_t version, Output& out);
  Result<> (*write_default_elements)(std::int16_t version, Output& out);
  /// Read only; read and written again; read and shown; filled and shown.
  Result<> (*check)(Bytes body, std::int16_t version);
  Result<> (*rewrite)(Bytes body, std::int16_t version, Output& out);
  Result<std::string> (*show)(Bytes body, std::int16_t version);
  std::string (*show_filled)(Source& source, std::int16_t version);
};

/// The messages of one .cc of cases; each says in its name what it holds.
std::vector<Case> log_cases();
std::vector<Case> group_cases();
std::vector<Case> admin_cases();
std::vector<Case> txn_cases();
/// All of them.
const std::vector<Case>& all_cases();
const Case* find_case(const std::string& name);

/// The walker behind write_default_elements.
class Grower {
 public:
  explicit Grower(std::int16_t version) : version_(version) {}
  template <class T>
  void operator()(const char*, T& value, Gate gate = {}) {
    if (!gate.has(version_)) return;
    if constexpr (kIsOptional<T>) {
      if constexpr (kIsVector<typename T::value_type>) {
        if (value) grow(*value);
      }
    } else if constexpr (kIsVector<T>) {
      grow(value);
    }
  }
  template <class T, class D = T>
  void tagged(std::uint32_t, const char* name, T& value, Gate gate = {}, const D& = D{}) {
    (*this)(name, value, gate);
  }

 private:
  template <class E>
  void grow(std::vector<E>& values) {
    if constexpr (kIsStruct<E>) {
      values.resize(1);
      E::fields(*this, values.front());
    }
  }
  std::int16_t version_;
};

template <class M>
M filled(Source& source, std::int16_t version) {
  M message;
  Filler(source, version, version >= M::kApi.flexible_from).structure(message);
  return message;
}

template <class M>
Case case_of(std::string name) {
  Case c;
  c.name = std::move(name);
  c.api = M::kApi;
  c.write_filled = [](Source& source, std::int16_t version, Output& out) {
    return write(filled<M>(source, version), version, out);
  };
  c.write_default = [](std::int16_t version, Output& out) { return write(M{}, version, out); };
  c.write_default_elements = [](std::int16_t version, Output& out) {
    M message;
    Grower grower(version);
    M::fields(grower, message);
    return write(message, version, out);
  };
  c.check = [](Bytes body, std::int16_t version) -> Result<> {
    TRY(read<M>(body, version));
    return {};
  };
  c.rewrite = [](Bytes body, std::int16_t version, Output& out) -> Result<> {
    TRY_ASSIGN(const M message, read<M>(body, version));
    return write(message, version, out);
  };
  c.show = [](Bytes body, std::int16_t version) -> Result<std::string> {
    TRY_ASSIGN(const M message, read<M>(body, version));
    return dump(message, version);
  };
  c.show_filled = [](Source& source, std::int16_t version) {
    return dump(filled<M>(source, version), version);
  };
  return c;
}

}  // namespace spool::wire

#define SPOOL_CASE(M) ::spool::wire::case_of<::spool::kafka::M>(#M)
#define SPOOL_CASES(Name) SPOOL_CASE(Name##Request), SPOOL_CASE(Name##Response)
