#include "engine/stages/command/pipe_feed.h"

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
  tail_.append(as_bytes(text));
  if (!retry_dir_ || tail_.size() < kWaitingMax) return {};
  if (spill_.get() < 0) {
    TRY_ASSIGN(const int fd, open_nameless(*retry_dir_));
    spill_ = UniqueFd(fd);
  }
  if (!write_all(spill_.get(), tail_.text()))
    return fail(system_error(
        errno, fmt::format("cannot keep the command's input in '{}' for a retry", *retry_dir_)));
  spilled_ += std::ssize(tail_);
  tail_.clear();
  return {};
}

Result<void> PipeFeed::write_to(Process& command) {
  while (spill_sent_ < spilled_) {
    if (spill_piece_.empty()) {
      spill_piece_.make_room(kWaitingMax);
      const ssize_t n = ::pread(spill_.get(), spill_piece_.data(), kWaitingMax, spill_sent_);
      if (n <= 0) return fail(system_error(n < 0 ? errno : EIO, "cannot read the command's input"));
      spill_piece_.resize(static_cast<std::size_t>(n));
    }
    const std::size_t accepted = command.write(spill_piece_.text());
    spill_sent_ += static_cast<std::int64_t>(accepted);
    spill_piece_.consume_front(accepted);
    if (!spill_piece_.empty()) return {};
  }
  tail_sent_ += command.write(tail_.text().substr(tail_sent_));
  if (!retry_dir_ && 2 * tail_sent_ >= tail_.size())
    tail_.consume_front(std::exchange(tail_sent_, 0));
  return {};
}

void PipeFeed::rewind() {
  CHECK(retry_dir_);
  spill_sent_ = 0;
  tail_sent_ = 0;
  spill_piece_.clear();
}

}  // namespace spool
