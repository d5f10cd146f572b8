#pragma once
/// Libraries that are loaded on first use, so that a command that does not need one starts fast.
/// They stay loaded until the process ends.

#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace spool {

class SharedLibrary {
 public:
  /// `file` is a soname or a path. The portable archive loads only its own copy of a library, which
  /// has a private soname. Errc::kUnsupported names `title`, and Debian's `package` as the remedy.
  [[nodiscard]] static Result<SharedLibrary> open(std::string file, std::string_view title,
                                                  std::string_view package);

  /// Sets `out` to the symbol, which may be in a library that this one needs, or to null.
  template <class Symbol>
  void find(const char* name, Symbol*& out) {
    out = reinterpret_cast<Symbol*>(address(name));
  }
  /// Errc::kUnsupported if a symbol was not found.
  [[nodiscard]] Result<void> found_all() const;

 private:
  SharedLibrary(void* handle, std::string file) : handle_(handle), file_(std::move(file)) {}
  void* address(const char* name);

  void* handle_;
  std::string file_;
  std::string missing_;
};

}  // namespace spool
