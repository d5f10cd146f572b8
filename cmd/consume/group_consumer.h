#pragma once
/// One process that reads for a group, a file of offsets or --exec: the class behind
/// consume_group.h. What it does while it reads is in consume_group.cc, commands, acknowledgements
/// and the end in consume_group_end.cc.

#include <algorithm>
#include <csignal>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unistd.h>
#include <vector>

#include "backend/worker.h"
#include "cli/endpoint.h"
#include "consume/ack_fd.h"
#include "consume/commit_rule.h"
#include "consume/consume_options.h"
#include "consume/exec.h"
#include "consume/exec_topic.h"
#include "consume/group_lanes.h"
#include "consume/newest_lanes.h"
#include "consume/print_run.h"
#include "format/output.h"
#include "format/printer.h"
#include "io/watch.h"

namespace spool {

inline constexpr std::size_t kBatchBytesMax = std::size_t{4} << 20;

/// Not thread-safe; commit() and note_blocked() are called by the committing thread too.
class GroupConsumer {
 public:
  GroupConsumer(Store& store, const ConsumeOptions& options, const Common& common, Printer printer)
      : store_(store),
        options_(options),
        group_(options.group),
        common_(common),
        printer_(std::move(printer)),
        plain_(printer_.plain() && !options.group.exec && !options.group.ack_fd),
        output_(::isatty(STDOUT_FILENO) == 1 && !options.raw),
        run_(printer_, output_,
             [this](Offset next, std::size_t bytes) {
               // Before the bytes are handed over, as in flush().
               committer_.mark(run_lane_->id, next, place() + static_cast<std::int64_t>(bytes));
               committer_.publish();
             }),
        delivery_(output_),
        offset_store_(store),
        seat_(options.group.name
                  ? std::make_unique<GroupSeat>(store, offset_store_, *options.group.name,
                                                options.partitions.has_value())
                  : nullptr),
        offsets_(store, options.group, offset_store_, seat_.get()),
        watcher_(options.follow && !store.shared_host_fs()),
        context_{store.env(), options, &reader_, [this](const std::string& text) { tell(text); }},
        committer_(options.group.rule(), delivery_,
                   [this](const std::vector<LaneCommit>& lanes) { return commit(lanes); }) {
    context_.end_abandoned = [this] { return end_abandoned(common_); };
    if (group_.exec)
      exec_.emplace(*group_.exec, group_.to ? std::optional(store.root()) : std::nullopt);
    if (group_.ack_fd) acks_.emplace(*group_.ack_fd);
  }
  ~GroupConsumer() {
    committer_.stop();
    for (const ExecEnd& end : printed_by_)
      ::close(end.output);
    if (pid_fd_ >= 0) ::close(pid_fd_);
  }
  GroupConsumer(const GroupConsumer&) = delete;
  GroupConsumer& operator=(const GroupConsumer&) = delete;

  int run();

 private:
  enum class Flow { kOn, kStop };
  using Lanes = std::list<GroupLane>;

  [[nodiscard]] Result<void> commit(const std::vector<LaneCommit>& lanes);
  [[nodiscard]] Result<void> work();
  [[nodiscard]] Result<void> join(const std::string& name, bool late);
  [[nodiscard]] Result<void> start_at_nth(const std::string& topic);
  [[nodiscard]] Result<void> look_for_topics();
  [[nodiscard]] Result<void> rebalance();
  [[nodiscard]] Result<void> add_lanes(const std::vector<TopicPartition>& gained);
  [[nodiscard]] Result<void> let_go();
  void drop_lost(const std::vector<TopicPartition>& lost);
  Lanes::iterator drop(Lanes::iterator lane);
  [[nodiscard]] bool print(GroupLane& lane);
  [[nodiscard]] bool print_batch(GroupLane& lane);
  [[nodiscard]] bool print_run(GroupLane& lane);
  [[nodiscard]] bool flush();
  [[nodiscard]] Result<Flow> read_turn(GroupLane& lane, bool& progress);
  [[nodiscard]] Result<Flow> read_all_turns(bool& progress);
  [[nodiscard]] Result<Flow> on_deleted(const std::string& topic, const Error& error);
  [[nodiscard]] Result<bool> all_done();
  [[nodiscard]] Result<Flow> wait();
  [[nodiscard]] Result<void> start_command(GroupLane& lane);
  [[nodiscard]] Result<void> collect_commands();
  [[nodiscard]] Result<void> finish_commands(bool all);
  [[nodiscard]] Result<void> commit_outputs();
  [[nodiscard]] Result<void> settle_outputs();
  [[nodiscard]] Result<void> outputs_stored(std::size_t count);
  [[nodiscard]] Result<void> take_acks();
  [[nodiscard]] Result<void> finish_acks();
  void note_idle(GroupLane& lane);
  void note_blocked();
  [[nodiscard]] Result<void> count_whole();
  [[nodiscard]] std::int64_t wait_until_taken();
  [[nodiscard]] Result<void> commit_last(Extent extent);
  /// Whether a command has something of the lane, or what it has printed is not stored yet.
  [[nodiscard]] bool works(int lane) const {
    return exec_ &&
           (exec_->runs(lane) || std::any_of(printed_by_.begin(), printed_by_.end(),
                                             [&](const ExecEnd& end) { return end.lane == lane; }));
  }
  /// Whether there are records for commands, or of commands that are not done with them.
  [[nodiscard]] bool commands_left() const {
    return exec_ && (exec_->running() > 0 || !printed_by_.empty() ||
                     std::any_of(lanes_.begin(), lanes_.end(),
                                 [](const GroupLane& l) { return l.batched > 0; }));
  }
  [[nodiscard]] bool busy(const GroupLane& lane) const {
    return exec_ &&
           (works(lane.id) || lane.batched >= group_.batch || lane.batch.size() >= kBatchBytesMax);
  }
  [[nodiscard]] bool full() const { return options_.count && printed_ >= *options_.count; }
  [[nodiscard]] std::int64_t place() {
    return output_.bytes() + static_cast<std::int64_t>(output_.pending());
  }
  [[nodiscard]] GroupLane* find(const TopicPartition& at) {
    for (GroupLane& l : lanes_)
      if (l.tp == at) return &l;
    return nullptr;
  }
  [[nodiscard]] GroupLane* find(int id) {
    for (GroupLane& l : lanes_)
      if (l.id == id) return &l;
    return nullptr;
  }
  void watch(GroupLane& lane) {
    if (options_.follow) lane.watched = watcher_.add(lane.place.dir, lane.id);
  }
  void tell(const std::string& text) const {
    if (!common_.quiet) say(text);
  }
  [[nodiscard]] int finish(Result<void> done);

  Store& store_;
  const ConsumeOptions& options_;
  const GroupOptions& group_;
  const Common& common_;
  Printer printer_;
  const bool plain_;
  Output output_;
  PrintRun run_;
  GroupLane* run_lane_ = nullptr;  ///< the one that run_ prints
  Delivery delivery_;
  OffsetStore offset_store_;
  const std::unique_ptr<GroupSeat> seat_;  ///< without -g none
  GroupOffsets offsets_;
  std::optional<ExecPool> exec_;
  std::unique_ptr<Backend> backend_;
  std::unique_ptr<ExecTopic> to_;   ///< with --to
  std::deque<ExecEnd> printed_by_;  ///< commands whose output is to go there
  std::size_t tried_ = 0;           ///< so many in front are in a commit without an answer
  std::optional<AckReader> acks_;
  Watcher watcher_;
  Worker reader_;  ///< before the lanes, which it reads for
  LaneContext context_;
  Lanes lanes_;  ///< addresses stay: streams borrow the places
  std::map<std::string, TopicInfo> topics_;
  std::vector<std::string> missing_;
  PassedOver passed_over_;
  /// Of all partitions that the group reads, as end_for() gave them first.
  std::map<TopicPartition, Offset> ends_;
  std::set<TopicPartition> seen_;  ///< partitions that were ours before
  std::set<TopicPartition> late_;  ///< partitions that came while we followed
  /// Where we left partitions, under --commit never: nothing else says it.
  std::map<TopicPartition, Offset> left_at_;
  std::map<TopicPartition, Offset> printed_to_;  ///< of partitions that were ours before

  std::mutex known_mutex_;  ///< guards the next two, which the committing thread reads
  std::map<int, TopicPartition> known_;
  std::map<TopicPartition, PartitionPlace> places_;

  int next_id_ = 0;
  std::int64_t printed_ = 0;
  std::int64_t last_progress_ms_ = 0;
  std::int64_t next_look_ms_ = 0;
  std::int64_t next_others_ms_ = 0;
  bool others_done_ = false;
  std::int64_t taken_before_ = -1;  ///< of the committing thread
  std::int64_t taken_since_ms_ = 0;
  bool told_blocked_ = false;
  int pid_fd_ = -1;
  bool pid_was_gone_ = false;
  bool timed_out_ = false;
  bool closed_ = false;  ///< nobody reads our output any more
  Committer committer_;  ///< last: its thread uses the others
};

}  // namespace spool
