#pragma once
/// The transaction of `consume`: results for --to, dead letters, and the offsets of their input.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "base/long_wait.h"
#include "consume/sink.h"
#include "exec/command.h"
#include "exec/record_copy.h"
#include "format/framing.h"

namespace spool {

/// Without --to and --dead-letter it only passes offsets to the Committer. Not thread-safe.
class Results {
 public:
  Results(SinkContext& context, Backend& backend) : context_(context), backend_(backend) {}

  /// As Sink::settle(). Also opens the topics, and creates missing ones to suit the input.
  [[nodiscard]] Result<void> settle();
  /// False after a commit that has to be repeated: nothing may be added until it has been.
  [[nodiscard]] bool accepts() const { return !refused_ && !broken_ && !spoiled_; }

  /// Whether the last commit may have taken effect although it failed.
  [[nodiscard]] bool in_doubt() const { return in_doubt_; }

  /// Splits a command's output as its input is joined. Only with --to.
  [[nodiscard]] Result<Framer> framer() const { return Framer::make(framing_); }
  /// The input that a result comes from.
  struct Origin {
    PartitionId partition;
    const RecordCopy* kept = nullptr;  ///< supplies what the result does not say
    bool same_key = true;              ///< as one of the command's input records
  };
  /// Adds the record that `framer` has just returned, or with `send` false only validates it.
  [[nodiscard]] Result<void> add(const ParsedRecord& parsed, Framer& framer, const Origin& origin,
                                 bool send = true);
  /// Adds the partition's current record unchanged.
  [[nodiscard]] Result<void> copy(const ConsumedPartition& from);
  /// `failure` is for the notice that follows the commit.
  [[nodiscard]] Result<void> add_dead_letter(const TopicPartition& at, const RecordCopy& record,
                                             const CommandEnd& end, std::int64_t attempts,
                                             const std::string& failure);
  /// All that the assignment's records below `next` have led to was added. `records` of them are
  /// new since the last call, and are no dead letters.
  void complete(int id, Offset next, std::int64_t records);
  [[nodiscard]] bool has(int id) const { return staged_.contains(id); }
  [[nodiscard]] bool empty() const { return staged_.empty(); }

  /// Whether enough time has passed since the last commit. Less is enough once the input is caught
  /// up, because consumers of the results are waiting for them.
  [[nodiscard]] bool due() const;
  /// Commits, unless the group is rebalancing or a followed cluster is away; empty() tells. If one
  /// of the partitions was lost, the others are assigned anew, and start at their committed
  /// offsets.
  [[nodiscard]] Result<void> commit();
  /// Drops what was added. Requires accepts().
  void discard();
  /// After adding failed part-way, or a commit failed for good: nothing more is committed.
  [[nodiscard]] Result<void> spoil(const Error& error);
  /// For the end of the command: commits for as long as that is worth trying.
  [[nodiscard]] Result<void> finish();

 private:
  [[nodiscard]] Result<void> open();
  [[nodiscard]] Result<void> send(TopicProducer& to, PartitionId partition,
                                  const ProducerRecord& record);
  [[nodiscard]] Result<void> try_commit();
  void committed();
  void warn_if_fruitless();
  void abandon();

  SinkContext& context_;
  Backend& backend_;
  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  TopicProducer* dead_letters_ = nullptr;
  FramingOptions framing_;
  std::vector<HeaderView> headers_;
  std::map<int, Offset> staged_;      ///< by assignment
  std::vector<std::string> notices_;  ///< one for each staged dead letter
  std::int64_t staged_records_ = 0;
  std::int64_t staged_results_ = 0;
  bool holds_records_ = false;
  bool warned_of_nothing_ = false;
  bool warned_of_fragments_ = false;
  bool refused_ = false;
  bool in_doubt_ = false;
  bool broken_ = false;  ///< by an outage; settle() replaces the producer
  bool spoiled_ = false;
  bool warned_of_key_ = false;
  bool warned_of_key_schema_ = false;
  std::optional<LongWait> waiting_;
  std::int64_t committed_ms_ = 0;
};

/// "the command exited with status 1", and what is known of the cause.
[[nodiscard]] std::string describe_failure(const SinkContext& context, const CommandEnd& end,
                                           std::int64_t attempt);
/// Whether commands may now fail whatever their records are.
[[nodiscard]] bool interrupted(const SinkContext& context);
/// After so many failed attempts.
[[nodiscard]] std::int64_t retry_delay_ms(const GroupOptions& options, std::int64_t failures);
/// A supervisor may signal the command this much earlier than it signals spool.
inline constexpr std::int64_t kShutdownSkewMs = 250;
/// Retries may start for this long after their partition is revoked.
inline constexpr std::int64_t kRevokedJobMs = 10'000;

}  // namespace spool
