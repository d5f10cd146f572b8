#pragma once
/// When what was printed counts as consumed: the rules of --commit, and the thread that commits.
///
/// Each printed record leaves a mark: its partition, the offset behind it, and the place in the
/// output where it ends. A mark counts when its bytes are with the reader:
///   terminal, socket   write(2) has taken them
///   file               and the file is synced, which happens before each commit
///   pipe               and the reader has read them, and then read again; see WatchedPipe
/// So a commit never names a record of which a byte is still on its way.

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/commit_policy.h"
#include "runtime/output.h"

namespace spool {

enum class CommitRule : std::uint8_t {
  kWritten,  ///< as above, by the CommitPolicy and at the end
  kEnd,      ///< when the command ends; see Extent
  kNever,
  kReported,  ///< what done() names: --exec and --ack-fd
};

/// How much a commit names under kEnd; the other rules know no difference.
enum class Extent : std::uint8_t {
  kGivenUp,  ///< of lanes that end_lane() named alone: what counts under kWritten
  kTaken,    ///< what counts under kWritten
  kPrinted,  ///< all that write(2) has taken, whether a pipe's reader has it or not
};
/// For the last commit. `well`: all was printed, and nothing went wrong; `left`: a signal ended the
/// command, or its reader has gone. Nothing is committed after any other failure.
[[nodiscard]] constexpr Extent extent_at_end(bool well, bool left) {
  return left ? Extent::kTaken : well ? Extent::kPrinted : Extent::kGivenUp;
}

/// How far standard output is with its reader.
class Delivery {
 public:
  /// No read can follow the last record in a pipe. This says when it counts, once it is read.
  enum class LastRecord : std::uint8_t {
    kNever,
    kIfReaderStays,  ///< The run waits for new records, or for a rebalance.
    kAtOnce,         ///< The run is at its end.
  };

  explicit Delivery(const Output& output, bool follows = false);

  [[nodiscard]] bool is_pipe() const { return is_pipe_; }
  /// Bytes of the output, from its start, that are with the reader. Never too many. Any thread.
  [[nodiscard]] std::int64_t taken() const;
  /// Of those, the bytes that may be committed. With --follow or after a signal, kNever means
  /// kIfReaderStays. Any thread.
  [[nodiscard]] std::int64_t handled(LastRecord last) const;
  /// Syncs standard output if it is a regular file that has changed. One thread at a time.
  [[nodiscard]] Result<void> sync() const;
  /// Bytes of the output that write(2) has taken. Any thread.
  [[nodiscard]] std::int64_t written() const { return output_.written(); }
  /// Whether the reader of the pipe is gone.
  [[nodiscard]] bool reader_gone() const;

 private:
  const Output& output_;
  const bool follows_;
  bool is_pipe_ = false;
  /// The size and the file offset of a regular file, as of the last sync.
  mutable std::optional<std::pair<std::int64_t, std::int64_t>> synced_;
};

/// How long a final commit is retried while the group rebalances.
inline constexpr std::int64_t kFinalCommitMs = 10'000;

struct LaneCommit {
  int lane = 0;
  Offset next;  ///< everything below is consumed
};

/// mark(), publish() and the rest are for one thread, which reads and prints; a second one, started
/// by start(), commits as the CommitPolicy allows.
class Committer {
 public:
  /// Commits; called by either thread, never at the same time. Errc::kRebalancing: not now; it is
  /// tried again with the next commit.
  using Commit = std::function<Result<void>(const std::vector<LaneCommit>&)>;

  Committer(CommitRule rule, const Delivery& delivery, Commit commit,
            std::optional<std::int64_t> linger_ms = {});
  ~Committer();
  Committer(const Committer&) = delete;
  Committer& operator=(const Committer&) = delete;

  void start();
  /// Lanes count from 0 in the order of their first mark() or done().

  /// The lane's records below `next` are all in the first `end` bytes of the output.
  void mark(int lane, Offset next, std::int64_t end) {
    // Nothing was printed between: dropped by a filter, or a marker.
    if (!fresh_.empty() && fresh_.back().lane == lane && fresh_.back().end == end) {
      fresh_.back().next = next;
      return;
    }
    fresh_.push_back({std::exchange(marked_, end), end, next, lane});
  }
  /// As mark(), for records that printed nothing.
  void mark_skipped(int lane, Offset next) { mark(lane, next, marked_); }
  /// Shows the marks to the other thread. REQUIRED before their bytes are handed to the output, and
  /// often, for they take memory.
  void publish();
  [[nodiscard]] bool crowded() const { return fresh_.size() >= kFreshMax; }
  /// Under kReported: everything below `next` is done.
  void done(int lane, Offset next);

  /// What may be committed of the lane; -1 if nothing.
  [[nodiscard]] Offset ready(int lane);
  /// What this run has committed of the lane; -1 if nothing.
  [[nodiscard]] Offset committed(int lane);

  /// Commits now what counts by now.
  [[nodiscard]] Result<void> commit_now(Extent extent = Extent::kGivenUp);
  /// As commit_now(), for just these and by `commit`, which may commit more in the same go. Its
  /// error is no failure of others.
  [[nodiscard]] Result<void> commit_by(const std::vector<LaneCommit>& lanes, const Commit& commit);
  /// Whether a commit that is not urgent may be made now.
  [[nodiscard]] bool due();
  /// Whether everything that was marked or done for the lane is committed.
  [[nodiscard]] bool settled(int lane);
  /// Whether what commit_now(extent) may commit of the lane by now is committed.
  [[nodiscard]] bool up_to_date(int lane, Extent extent);
  /// Under kEnd: this lane is committed before the end, for somebody else goes on with it.
  void end_lane(int lane);
  /// Forgets what was not committed of a lane.
  void drop(int lane);
  /// Records that do not count yet. `at_end` says that the run prints nothing more.
  [[nodiscard]] std::int64_t untaken(bool at_end = false);
  /// Records of one lane that got one mark, and of whose text a part is with the reader.
  struct Torn {
    int lane = 0;
    Offset from;  ///< the first of them; -1: where the lane begins
    std::int64_t bytes = 0;
  };
  /// For an output that has failed.
  [[nodiscard]] std::optional<Torn> torn();
  /// Why committing failed, once it has; nothing is committed after that.
  [[nodiscard]] std::optional<Error> failure();
  /// Called by the committing thread about every 100 ms, or more often.
  std::function<void()> on_tick;

  void stop();

  static constexpr int kTickMs = 100;
  static constexpr int kPipeTickMs = 10;  ///< while a reader has to take what was printed

 private:
  static constexpr std::size_t kFreshMax = 4096;
  struct Mark {
    std::int64_t begin;
    std::int64_t end;
    Offset next;
    int lane;
  };
  struct Lane {
    Offset ready{-1};      ///< may be committed
    Offset committed{-1};  ///< was
    Offset marked{-1};     ///< the greatest mark
    bool ends = false;
  };
  void run();
  [[nodiscard]] std::int64_t handled(bool at_end = false) const;
  void fold(std::int64_t reached);
  /// Whether a commit of this extent names the lane.
  [[nodiscard]] bool names(const Lane& lane, Extent extent) const {
    return rule_ != CommitRule::kEnd || extent != Extent::kGivenUp || lane.ends;
  }
  [[nodiscard]] Lane& lane(int number);
  [[nodiscard]] Result<void> commit(std::unique_lock<std::mutex>& guard, Extent extent);

  const CommitRule rule_;
  const Delivery& delivery_;
  const Commit commit_;
  std::vector<Mark> fresh_;  ///< of the printing thread alone, as is the next
  std::int64_t marked_ = 0;  ///< bytes of the output that have marks

  std::mutex committing_;  ///< held during a commit; taken before mutex_
  std::mutex mutex_;       ///< guards all below
  std::condition_variable wake_;
  std::deque<Mark> marks_;
  std::vector<Lane> lanes_;
  std::optional<Error> failure_;
  CommitPolicy policy_;
  bool stop_ = false;
  std::thread thread_;
};

}  // namespace spool
