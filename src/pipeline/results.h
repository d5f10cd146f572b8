#pragma once
/// The transaction of `consume`: results for --to, dead letters, and the offsets of their input.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "base/long_wait.h"
#include "format/framing.h"
#include "pipeline/outcome.h"
#include "pipeline/program_state.h"
#include "pipeline/record_copy.h"
#include "reading/sink.h"

namespace spool {

/// Without --to and --dead-letter it only passes offsets to the Committer. Not thread-safe.
class Results {
 public:
  Results(SinkContext& context, Backend& backend) : context_(context), backend_(backend) {
    if (context.options.group.state) state.emplace(context, backend);
  }

  std::optional<ProgramState> state;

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
    int lane = 0;
    Offset offset = {};    ///< of the command's first record
    bool same_key = true;  ///< as one of the command's input records
  };
  /// Adds the record that `framer` has just returned, or with `send` false only validates it.
  [[nodiscard]] Result<void> add(const ParsedRecord& parsed, Framer& framer, const Origin& origin,
                                 bool send = true);
  /// What add() does with a line that is only a value. False if it needs more than that.
  [[nodiscard]] Result<bool> add_plain(std::string_view value, const Origin& origin);
  /// For a record that goes to the command: says once if its text would come back as another
  /// record.
  void warn_if_split(const TopicPartition& at, const RecordView& record);
  /// Adds the partition's current record unchanged.
  [[nodiscard]] Result<void> copy(const ConsumedPartition& from);
  struct DeadLetter {
    int id = 0;  ///< of the assignment
    TopicPartition at;
    RecordCopy record;
    Failure failure;
  };
  /// Adds a dead letter, and completes its record. With --max-failures it is held back until
  /// end_failures(), and the one that reaches the limit is an error.
  [[nodiscard]] Result<void> set_aside(DeadLetter letter);
  /// A record has succeeded, or none will follow.
  [[nodiscard]] Result<void> end_failures();
  [[nodiscard]] bool holds_back() const { return !held_.empty(); }
  /// Notes that a record is to be set aside when it comes again. False if that is known already.
  bool refuse(const TopicPartition& at, Offset offset, const Error& why) {
    return refusals_.try_emplace({at, offset}, why).second;
  }
  /// After a broker has refused a result: the most records that a transaction should have, until
  /// one is refused alone.
  [[nodiscard]] std::optional<std::int64_t> narrowed() const { return narrowed_; }
  /// How many bytes of results a commit can send in time, and whether so many were added.
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] bool fills_link() const { return staged_bytes_ >= bytes_max_; }
  [[nodiscard]] bool full() const {
    return fills_link() || (narrowed_ && staged_records_ >= *narrowed_);
  }
  /// What refuse() was told of the partition's current record.
  [[nodiscard]] std::optional<Error> refusal(const ConsumedPartition& partition) const;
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
  struct Route {
    int lane = -1;
    TopicProducer* topic = nullptr;
    ResultPartition partition = ResultPartition::kNamedOrLikeInput;
  };
  [[nodiscard]] const Route& route_of(int lane);
  [[nodiscard]] TopicProducer& output_for(const ParsedRecord& parsed, int lane);
  [[nodiscard]] std::optional<PartitionId> partition_of(const ProducerRecord& record,
                                                        std::optional<PartitionId> named,
                                                        const TopicProducer& topic,
                                                        const Origin& origin);
  [[nodiscard]] RecordOrigin origin_of(int lane, Offset offset) const {
    return context_.upstream != nullptr ? RecordOrigin{lane, offset} : RecordOrigin();
  }
  [[nodiscard]] Result<void> add_dead_letter(const DeadLetter& letter);
  [[nodiscard]] bool trace_refusal(const Error& error);
  [[nodiscard]] Result<void> try_commit();
  void committed();
  void warn_if_fruitless();
  void abandon();

  SinkContext& context_;
  Backend& backend_;
  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  std::map<std::string, TopicProducer*, std::less<>> other_outputs_;
  Route route_;  ///< the last one that was used
  TopicProducer* dead_letters_ = nullptr;
  std::vector<DeadLetter> held_;
  std::int64_t failures_ = 0;  ///< records in a row
  std::map<std::pair<TopicPartition, Offset>, Error> refusals_;
  std::optional<std::int64_t> narrowed_;
  std::int64_t suspects_ = 0;  ///< records, while narrowed
  LaneCommit last_done_;       ///< after the last record that has succeeded
  std::string checked_topic_;  ///< the last one that a result has named
  FramingOptions framing_;
  std::vector<HeaderView> headers_;
  std::map<int, Offset> staged_;      ///< by assignment
  std::vector<std::string> notices_;  ///< one for each staged dead letter
  std::int64_t staged_records_ = 0;
  std::int64_t staged_results_ = 0;
  std::size_t staged_bytes_ = 0;
  std::size_t bytes_max_ = SIZE_MAX;
  bool holds_records_ = false;
  bool warned_of_nothing_ = false;
  bool warned_of_fragments_ = false;
  bool refused_ = false;
  bool in_doubt_ = false;
  bool broken_ = false;  ///< by an outage; settle() replaces the producer
  bool spoiled_ = false;
  bool warned_of_split_ = false;
  bool warned_of_key_ = false;
  bool warned_of_topic_ = false;
  bool warned_of_key_schema_ = false;
  std::optional<LongWait> waiting_;
  std::int64_t committed_ms_ = 0;
};

}  // namespace spool
