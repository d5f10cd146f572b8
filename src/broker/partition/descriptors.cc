#include "broker/partition/descriptors.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <limits>
#include <sys/resource.h>
#include <sys/stat.h>
#include <system_error>
#include <utility>

namespace spool::broker {

namespace {

/// For files that are open for a moment, and for clients that come.
constexpr int kKeptMax = 64;
/// One use takes fewer: a partition has four files open, and a few more while it is opened.
constexpr int kForEachUse = 8;
/// Who reads asks thousands of times, and to count takes a while. Who closes some counts anew.
constexpr int kUsesWhenFew = 1000;

}  // namespace

Descriptors::Descriptors(std::function<void(bool all)> close) : close_(std::move(close)) {
  rlimit files{};
  constexpr rlim_t kMany = std::numeric_limits<int>::max();
  max_ = ::getrlimit(RLIMIT_NOFILE, &files) == 0 ? static_cast<int>(std::min(files.rlim_cur, kMany))
                                                 : std::numeric_limits<int>::max();
  kept_ = std::min(max_ / 4, kKeptMax);
}

bool Descriptors::few() {
  return uses_.fetch_sub(1) > 0 ? few_.load() : count();
}

/// Also those of others than partitions.
bool Descriptors::count() {
  std::error_code error;
  // Since Linux 6.2 the size is the count. Listing thousands of descriptors takes milliseconds.
  struct stat listing{};
  int open = ::stat("/proc/self/fd", &listing) == 0 ? static_cast<int>(listing.st_size) : 0;
  if (open == 0)
    for (auto at = std::filesystem::directory_iterator("/proc/self/fd", error);
         !error && at != std::filesystem::directory_iterator(); at.increment(error))
      ++open;
  const int left = error == std::errc::too_many_files_open ? 0 : max_ - open;
  const bool few = left < kept_;
  few_ = few;
  uses_ = few ? kUsesWhenFew : left / kForEachUse;
  return few;
}

void Descriptors::make_room() {
  if (!few()) return;
  const std::lock_guard one(mutex_);
  if (!count()) return;  // somebody else has done it
  close_(false);
  (void)count();
}

Result<void> Descriptors::open(const std::function<Result<void>()>& open) {
  make_room();
  auto done = open();
  if (done || done.error().sys_errno != EMFILE) return done;
  {
    const std::lock_guard one(mutex_);
    close_(true);
    (void)count();
  }
  return open();
}

}  // namespace spool::broker
