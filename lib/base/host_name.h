#pragma once
/// The name of this machine.

#include <array>
#include <string>
#include <unistd.h>

namespace spool {

[[nodiscard]] inline std::string host_name() {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "localhost";
  return name.data();
}

}  // namespace spool
