#include "backend/held_batches.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

#include "io/nameless_file.h"

namespace spool::client {

namespace {

/// A stage on a cluster holds two transactions.
constexpr std::size_t kMemoryMax = std::size_t{2} << 20;
/// A file up to this size is used again, which is cheaper than allocating its pages anew.
constexpr std::int64_t kFileKeptMax = std::int64_t{128} << 20;

}  // namespace

HeldBatches::~HeldBatches() {
  if (fd_ >= 0) ::close(fd_);
}

void HeldBatches::clear() {
  held_.clear();
  memory_.clear();
  memory_.shrink(kMemoryMax);
  if (fd_ >= 0 && (in_file_ == 0 || in_file_ > kFileKeptMax)) ::close(std::exchange(fd_, -1));
  in_file_ = bytes_ = 0;
}

Result<void> HeldBatches::add(std::size_t lane, Bytes batch) {
  memory_.append(batch);
  held_.push_back({lane, batch.size(), bytes_});
  bytes_ += static_cast<std::int64_t>(batch.size());
  return memory_.size() > kMemoryMax ? spill() : Result<void>();
}

Result<void> HeldBatches::spill() {
  if (fd_ < 0) {
    TRY_ASSIGN(fd_, open_nameless(dir_));
  }
  Bytes left = memory_.bytes();
  while (!left.empty()) {
    const ssize_t n = ::pwrite(fd_, left.data(), left.size(), in_file_);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0)
      return fail(system_error(
          errno, "cannot buffer the transaction's records in '" + dir_ + "' until it ends"));
    in_file_ += n;
    left = left.subspan(static_cast<std::size_t>(n));
  }
  memory_.clear();
  return {};
}

/// A batch is in the file or in memory as a whole.
Result<void> HeldBatches::read(const Held& held, MutableBytes out) const {
  if (held.at >= in_file_) {
    const Bytes from =
        memory_.bytes().subspan(static_cast<std::size_t>(held.at - in_file_), held.bytes);
    std::copy(from.begin(), from.end(), out.begin());
    return {};
  }
  for (std::size_t got = 0; got < held.bytes;) {
    const ssize_t n =
        ::pread(fd_, out.data() + got, held.bytes - got, held.at + static_cast<std::int64_t>(got));
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0)
      return fail(system_error(n < 0 ? errno : EIO, "cannot read back the transaction's records"));
    got += static_cast<std::size_t>(n);
  }
  return {};
}

Result<void> HeldBatches::each(
    Order order, const std::function<Result<void>(std::size_t lane, MutableBytes batch)>& call) {
  std::vector<Held> all = held_;
  if (order == Order::kByLane)
    std::stable_sort(all.begin(), all.end(),
                     [](const Held& a, const Held& b) { return a.lane < b.lane; });
  Buffer copy;
  for (const Held& held : all) {
    copy.resize(held.bytes);
    const MutableBytes batch = copy.mutable_bytes();
    TRY(read(held, batch));
    TRY(call(held.lane, batch));
  }
  return {};
}

}  // namespace spool::client
