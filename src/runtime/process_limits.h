#pragma once
/// What the machine, the process's cgroups and its resource limits leave to this process.

#include <cstddef>

namespace spool {

/// Returns the lowest CPU quota of this process's cgroup and those above it, in whole cores, or
/// SIZE_MAX if there is none.
[[nodiscard]] std::size_t quota_cores();
/// Returns the least of the machine's memory, the limits of those cgroups, `ulimit -d` and
/// `ulimit -v`, in bytes.
[[nodiscard]] std::size_t usable_memory();
/// Under `ulimit -v`, keeps the arenas of malloc from using up the address space. Call it before
/// any thread is started.
void limit_malloc_arenas();

}  // namespace spool
