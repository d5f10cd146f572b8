#include "engine/programs/pipe_feed.h"

#include <cerrno>
#include <unistd.h>

#include <fmt/format.h>

#include "io/nameless_file.h"
#include "runtime/write_all.h"

namespace spool {
namespace {

/// A smaller block is not worth a system call of its own.
constexpr std::size_t kDirectBytesMin = std::size_t{32} << 10;

}  // namespace

Result<void> PipeFeed::add(std::string_view text, Process* command) {
  if (command != nullptr && text.size() >= kDirectBytesMin) {
    TRY(write_to(*command));
    if (unwritten() == 0) text.remove_prefix(command->write(text));
  }
  last_.append(as_bytes(text));
  if (!keep_in_ || last_.size() < kWaitingMax) return {};
  if (spill_.get() < 0) {
    TRY_ASSIGN(const int fd, open_nameless(*keep_in_));
    spill_ = UniqueFd(fd);
  }
  if (!write_all(spill_.get(), last_.text()))
    return fail(system_error(
        errno, fmt::format("cannot keep the command's input in '{}' for a retry", *keep_in_)));
  spilled_ += std::ssize(last_);
  last_.clear();
  return {};
}

Result<void> PipeFeed::write_to(Process& command) {
  while (spill_written_ < spilled_) {
    if (piece_.empty()) {
      piece_.make_room(kWaitingMax);
      const ssize_t n = ::pread(spill_.get(), piece_.data(), kWaitingMax, spill_written_);
      if (n <= 0) return fail(system_error(n < 0 ? errno : EIO, "cannot read the command's input"));
      piece_.resize(static_cast<std::size_t>(n));
    }
    const std::size_t taken = command.write(piece_.text());
    spill_written_ += static_cast<std::int64_t>(taken);
    piece_.consume_front(taken);
    if (!piece_.empty()) return {};
  }
  written_ += command.write(last_.text().substr(written_));
  if (!keep_in_ && 2 * written_ >= last_.size()) last_.consume_front(std::exchange(written_, 0));
  return {};
}

void PipeFeed::rewind() {
  CHECK(keep_in_);
  spill_written_ = 0;
  written_ = 0;
  piece_.clear();
}

}  // namespace spool
