#pragma once
/// The base of files that are not on a file system. Subclasses supply read_at() and stat().

#include "io/fs.h"

namespace spool {

class ReadOnlyFile : public File {
 public:
  Result<void> write_at(Bytes, std::int64_t) override { return refuse(); }
  Result<void> sync() override { return refuse(); }
  Result<void> truncate(std::int64_t) override { return refuse(); }
  Result<bool> try_lock(LockKind, std::int64_t, std::int64_t) override { return refuse(); }
  Result<void> lock(LockKind, std::int64_t, std::int64_t) override { return refuse(); }
  Result<void> unlock(std::int64_t, std::int64_t) override { return refuse(); }
  Result<std::optional<LockHolder>> lock_holder(LockKind, std::int64_t, std::int64_t) override {
    return refuse();
  }

 private:
  Unexpected refuse() const { return fail(Errc::kUnsupported, "'" + path() + "' is read-only"); }
};

}  // namespace spool
