#pragma once
/// --state: the updates of the open transaction, and the file that tells a starting program the
/// committed state of the partitions that this member owns.
///
/// Invariant: the file has exactly what a read_committed consumer finds in those partitions of the
/// state topic. It is read from there after each change of the assignment, and otherwise brought up
/// to date with this member's commits, as nobody else writes to them.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "backend/producer.h"
#include "base/long_wait.h"
#include "engine/consume/sink.h"

namespace spool {

class ProgramState {
 public:
  ProgramState(SinkContext& context, Backend& backend) : context_(context), backend_(backend) {}
  ~ProgramState();
  ProgramState(const ProgramState&) = delete;
  ProgramState& operator=(const ProgramState&) = delete;

  /// Creates a missing topic.
  [[nodiscard]] Result<void> open(Producer& producer, std::span<const TopicInfo> sources);
  /// For partitions in which the group has no offset. Errc::kConflict if it has committed state
  /// there, to which their records would be applied again.
  [[nodiscard]] Result<void> check_without_offsets(const std::vector<TopicPartition>& partitions);
  void warn_of_rewind(const std::string& input) const;
  /// Errc::kInvalid or Errc::kTooLarge.
  [[nodiscard]] Result<void> check(PartitionId partition, ProducerRecord record);
  void update(PartitionId partition, const ProducerRecord& record);
  /// Before each attempt to commit: sends the last update of each key. False as
  /// TopicProducer::send().
  [[nodiscard]] bool send();
  void committed();
  void discard();

  /// Whether the assignment is the one that path() was made for.
  [[nodiscard]] bool is_current() const { return fd_ >= 0 && assignment() == assignment_; }
  /// Makes the file for a program that is about to start. False while a transaction is in the way.
  [[nodiscard]] Result<bool> prepare();
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  struct KeyHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view key) const {
      return std::hash<std::string_view>()(key);
    }
  };
  using Updates =
      std::unordered_map<std::string, std::optional<std::string>, KeyHash, std::equal_to<>>;
  class Writer;

  [[nodiscard]] std::vector<int> assignment() const;
  [[nodiscard]] Result<bool> restore(Writer& out);
  [[nodiscard]] Result<void> each_current(
      PartitionReader& reader, const std::function<Result<void>(const RecordView&)>& call);
  [[nodiscard]] Result<TopicInfo> find_topic();
  [[nodiscard]] Result<void> merge(Writer& out);
  /// Notes that the partition has the key, or no longer has it. If it is the second to have it,
  /// returns the first.
  std::optional<PartitionId> track_key(std::string_view key, PartitionId partition, bool present);
  void warn_of_split_key();

  SinkContext& context_;
  Backend& backend_;
  const std::string& name_ = *context_.options.group.state;
  const HeaderView owner_{"spool.state.group", *context_.options.group.name};
  TopicProducer* topic_ = nullptr;
  std::map<PartitionId, Updates> updates_;
  bool sent_ = false;  ///< they are
  /// The partition of each committed key, by its hash; nullopt for a key that several have.
  std::unordered_map<std::size_t, std::optional<PartitionId>> key_partitions_;
  bool told_of_split_ = false;

  std::unique_ptr<Consumer> consumer_;
  PartitionOffsets awaited_;  ///< the ends when the restoring began
  std::vector<int> awaited_for_;
  std::optional<LongWait> waiting_;
  bool created_ = false;  ///< the topic is new, and nobody has been warned of that
  bool has_run_ = false;  ///< with `created_`: the job had committed before
  std::vector<int> assignment_;
  int fd_ = -1;
  std::string path_;
  /// What was committed since the file was made: the rest of each line by its start, or nothing for
  /// a deletion. nullopt once that is too much to keep.
  std::optional<std::map<std::string, std::string, std::less<>>> changes_;
  std::size_t change_bytes_ = 0;
};

}  // namespace spool
