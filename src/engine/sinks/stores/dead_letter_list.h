#pragma once
/// Keeps a store's job from storing a dead letter twice. Dead letters are committed before the
/// store saves its positions, so a stop in between has their records read again. Their commit
/// therefore lists their offsets, as does each later commit until the store has passed them.

#include <map>
#include <mutex>
#include <optional>
#include <set>

#include "backend/backend.h"
#include "engine/sources/topics/sink.h"

namespace spool {

/// The list of one partition, as the word of a commit: the first offset, and then the distance to
/// each next one, as in `spool.dead=99,1,20`.
class DeadLetterWord {
 public:
  /// Offsets must ascend. Returns false, and adds nothing, if the word would exceed `bytes_max`.
  [[nodiscard]] bool add(Offset offset, std::size_t bytes_max);
  [[nodiscard]] const std::string& text() const { return text_; }
  /// Returns no offsets if the word is missing or invalid.
  [[nodiscard]] static std::set<Offset> parse(std::string_view metadata);

 private:
  std::string text_;
  Offset last_{0};
};

/// The loop's thread uses it, and the committing thread calls the functions of CommitObserver.
class DeadLetterList final : CommitObserver {
 public:
  /// Borrows both arguments. It takes the place of the subscription's observer, and passes all
  /// calls on to that.
  DeadLetterList(SinkContext& sink, Backend& backend);

  /// Returns the offsets whose dead letters were stored before the partition was started.
  [[nodiscard]] std::set<Offset> stored(const TopicPartition& at);
  /// Lists a record whose dead letter the next transaction has.
  void add(const TopicPartition& at, Offset offset);
  /// Says that all added dead letters are committed, and that the store has the position `next`.
  void advance(const TopicPartition& at, Offset next);
  /// Returns how long a DeadLetterWord may be, or nullopt if the broker leaves no room for one. The
  /// first call asks the broker.
  [[nodiscard]] std::optional<std::size_t> room();

 private:
  struct Offsets {
    std::set<Offset> stored;
    std::set<Offset> added;  ///< Only the transaction that stores them may list them.
  };

  [[nodiscard]] std::string word() const override { return next_.word(); }
  [[nodiscard]] std::string partition_word(const TopicPartition& at, std::size_t used_bytes,
                                           bool in_transaction) override;
  [[nodiscard]] Result<void> assigned(const std::vector<ConsumedPartition*>& partitions) override;
  void committed(const PartitionOffsets& offsets) override { next_.committed(offsets); }
  void finish() override { next_.finish(); }

  SinkContext& sink_;
  Backend& backend_;
  CommitObserver& next_;
  bool has_asked_broker_ = false;
  bool has_warned_ = false;

  std::mutex mutex_;  ///< It guards the rest.
  std::map<TopicPartition, Offsets> partitions_;
  std::size_t limit_ = 4096;    ///< This is offset.metadata.max.bytes, but at most its default.
  std::size_t used_bytes_ = 0;  ///< The other words of a commit have taken at most so much.
};

}  // namespace spool
