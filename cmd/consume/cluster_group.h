#pragma once
/// One process that reads from a cluster for a group, a file of offsets or --exec. What it does
/// while it reads is in cluster_group.cc, commands, acknowledgements and the end in
/// cluster_group_end.cc.

#include <deque>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unistd.h>
#include <vector>

#include "cli/cluster.h"
#include "cli/endpoint.h"
#include "consume/ack_fd.h"
#include "consume/cluster_lanes.h"
#include "consume/commit_rule.h"
#include "consume/exec.h"
#include "consume/exec_topic.h"
#include "consume/offsets_file.h"
#include "format/output.h"
#include "format/printer.h"
#include "remote/group_reader.h"
#include "remote/topic_watch.h"
#include "remote/transactions.h"

namespace spool {

/// A partition that is ours.
struct ClusterGroupLane : ClusterLane {
  int id = 0;         ///< never used again
  Offset printed;     ///< behind the last record that was printed or given to a command
  Offset handled;     ///< everything below is done with, as commands or acknowledgements say
  std::string batch;  ///< with --exec: what the next command gets
  std::int64_t batched = 0;
  Offset batch_first;
  bool paused = false;
  std::deque<remote::Reader::Message> waiting;  ///< came while a command had the lane
};

/// Not thread-safe; commit() is called by the committing thread too.
class ClusterGroup final : public remote::GroupReader::Owner {
 public:
  ClusterGroup(const ConsumeOptions& options, const ClusterCommon& cluster, Printer printer)
      : options_(options),
        group_(options.group),
        cluster_(cluster),
        common_(cluster.common),
        printer_(std::move(printer)),
        output_(::isatty(STDOUT_FILENO) == 1 && !options.raw),
        plain_(printer_.plain() && !output_.escapes() && !options.group.exec),
        delivery_(output_),
        is_member_(group_.name && !options.partitions),
        watch_(cluster.client()),
        began_(SystemClock().now()),
        committer_(group_.rule(), delivery_,
                   [this](const std::vector<LaneCommit>& lanes) { return commit(lanes); }) {
    if (group_.exec)
      exec_.emplace(*group_.exec, group_.to ? std::optional(environment("TMPDIR").value_or("/tmp"))
                                            : std::nullopt);
    if (group_.ack_fd) acks_.emplace(*group_.ack_fd);
  }
  ~ClusterGroup() override {
    committer_.stop();
    for (const ExecEnd& end : printed_by_)
      ::close(end.output);
    if (pid_fd_ >= 0) ::close(pid_fd_);
  }
  ClusterGroup(const ClusterGroup&) = delete;
  ClusterGroup& operator=(const ClusterGroup&) = delete;

  int run();

  std::map<TopicPartition, Offset> on_gained(const std::vector<TopicPartition>& gained) override;
  void on_leaving(bool late) override;
  void on_failure(Error error) override { problem_ = std::move(error); }

 private:
  using Lane = ClusterGroupLane;

  [[nodiscard]] Result<void> commit(const std::vector<LaneCommit>& lanes);
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> committed(
      const std::vector<TopicPartition>& partitions);
  [[nodiscard]] Result<void> begin();
  void know(const std::string& topic);
  [[nodiscard]] Result<void> look_for_topics(bool late);
  [[nodiscard]] Result<void> leave_topics();
  void forget(const std::string& topic);
  [[nodiscard]] Result<void> share();
  [[nodiscard]] Result<void> work();
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> add_lanes(
      std::vector<TopicPartition> gained);
  [[nodiscard]] Result<void> look_for_leaders();
  [[nodiscard]] Result<void> set_start(const std::map<TopicPartition, Offset>& committed,
                                       Lane& lane);
  [[nodiscard]] Result<void> read_some(bool& progress);
  void take(remote::Reader::Message message);
  void take_record(Lane& lane, remote::Reader::Message message);
  void print(Lane& lane, const rd_kafka_message_t& message);
  void finish_lane(Lane& lane);
  [[nodiscard]] Result<std::map<TopicPartition, Offset>> ends_of(
      const std::vector<TopicPartition>& partitions);
  void note_idle(Lane& lane);
  [[nodiscard]] Lane* lane_of(const rd_kafka_message_t& message);
  [[nodiscard]] Lane* find(const TopicPartition& at);
  [[nodiscard]] Lane* find(int id);
  void drop(const Lane& lane);
  [[nodiscard]] bool flush();
  [[nodiscard]] bool wait();
  [[nodiscard]] bool pid_gone() const;
  [[nodiscard]] Result<void> stop_following();
  [[nodiscard]] Result<bool> all_done();

  [[nodiscard]] bool busy(const Lane& lane) const;
  [[nodiscard]] Result<void> start_command(Lane& lane);
  [[nodiscard]] Result<void> start_commands(bool idle);
  [[nodiscard]] Result<void> collect_commands();
  [[nodiscard]] Result<void> commit_outputs();
  /// Whether there are records for commands, or of commands that are not done with them.
  [[nodiscard]] bool commands_left() const;
  [[nodiscard]] Result<void> finish_commands(bool all);
  [[nodiscard]] Result<void> take_acks();
  [[nodiscard]] Result<void> finish_acks();
  [[nodiscard]] std::int64_t wait_until_taken();
  [[nodiscard]] int finish(Result<void> done);
  [[nodiscard]] int last_word(std::int64_t left, bool written);

  [[nodiscard]] bool full() const { return options_.count && printed_ >= *options_.count; }
  [[nodiscard]] std::int64_t place() {
    return output_.bytes() + static_cast<std::int64_t>(output_.pending());
  }
  void tell(const std::string& text) const {
    if (!common_.quiet) say(text);
  }

  const ConsumeOptions& options_;
  const GroupOptions& group_;
  const ClusterCommon& cluster_;
  const Common& common_;
  Printer printer_;
  Output output_;
  const bool plain_;
  Delivery delivery_;
  const bool is_member_;  ///< else we read what we are told, whatever others do
  std::unique_ptr<remote::GroupReader> reader_;
  std::optional<remote::MessageView> view_;
  std::optional<ExecPool> exec_;
  std::unique_ptr<Backend> backend_;
  std::unique_ptr<ExecTopic> to_;
  std::deque<ExecEnd> printed_by_;    ///< what these have printed is not stored yet
  std::int64_t moved_since_ms_ = -1;  ///< so long it cannot be
  std::optional<AckReader> acks_;
  std::list<Lane> lanes_;
  const rd_kafka_topic_t* last_topic_ = nullptr;  ///< most messages are of the lane of the last one
  std::int32_t last_partition_ = -1;
  Lane* last_lane_ = nullptr;
  std::map<TopicPartition, Offset> ends_;  ///< as ends_of() gave them first
  std::set<TopicPartition> seen_;          ///< partitions that were ours before
  /// Where we left partitions, where nothing is committed: nothing else says it.
  std::map<TopicPartition, Offset> left_at_;
  remote::TopicWatch watch_;
  std::vector<std::string> missing_;  ///< topics that are not there, and may come
  std::vector<TopicPartition> away_;  ///< with -f: ours, but no node that has them is there
  std::set<TopicPartition> were_away_;
  const TimestampMs began_;
  std::set<std::string> lost_;  ///< topics of which something was deleted before it was read
  std::optional<Error> problem_;

  std::mutex known_mutex_;  ///< guards the next three, which the committing thread uses
  std::map<int, TopicPartition> known_;
  TopicIds ids_;        ///< with --offsets-file
  bool moved_ = false;  ///< the last commit was refused: the partitions are somebody else's

  int next_id_ = 0;
  std::int64_t printed_ = 0;
  std::int64_t last_progress_ms_ = 0;
  std::int64_t next_others_ms_ = 0;
  std::int64_t next_look_ms_ = 0;  ///< for missing topics
  int pid_fd_ = -1;
  bool pid_was_gone_ = false;
  bool resubscribed_ = false;                    ///< the assignment predates the subscription
  bool shared_ = false;                          ///< the group has said what is ours
  std::map<TopicPartition, Offset> printed_to_;  ///< of partitions that were given up
  bool stop_ = false;                            ///< enough is printed, or nobody takes it
  bool closed_ = false;                          ///< nobody reads our output any more
  bool timed_out_ = false;
  Committer committer_;  ///< last: its thread uses the others
};

}  // namespace spool
