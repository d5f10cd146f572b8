#pragma once
/// --if-exists of `topics` and `groups`, before the log directory exists.

#include <cerrno>
#include <string>
#include <sys/stat.h>

#include "endpoint/endpoint.h"

namespace spool {

/// A file or a dangling link in the directory's place is still an error.
[[nodiscard]] inline bool excuses_missing_directory(const Args& args, const Endpoint& endpoint) {
  if (!args.has("if-exists") || endpoint.cluster) return false;
  std::string path = endpoint.engine.dir;
  while (path.size() > 1 && path.ends_with('/'))
    path.pop_back();
  struct stat found{};
  return ::lstat(path.c_str(), &found) != 0 && errno == ENOENT;
}

}  // namespace spool
