#pragma once
/// The topic of one table. It shapes and stores rows, and makes itself equal to a snapshot.

#include <functional>
#include <string>
#include <unordered_map>

#include "engine/sources/tables/capture_commits.h"
#include "engine/sources/tables/row_format.h"
#include "engine/sources/tables/topic_rows.h"

namespace spool {

/// Why a record is stored, and when that happened in the database.
struct RowEvent {
  std::string_view op;  ///< This is the value of the header spool.op.
  TimestampMs time;
};

class TableTopic {
 public:
  TableTopic(const CaptureContext& context, CaptureCommits& commits, TopicProducer& topic);

  [[nodiscard]] TopicProducer& topic() const { return topic_; }
  /// Returns whether no record has a key.
  [[nodiscard]] Result<bool> is_empty();

  // These two store a change.
  [[nodiscard]] Result<void> put(const SourceRow& row, const RowEvent& event);
  [[nodiscard]] Result<void> remove(std::string_view key, const RowEvent& event);
  /// Returns the last value of the key, even if it is not committed. It is valid until the next
  /// call of any function.
  [[nodiscard]] Result<std::optional<std::string_view>> last_value(std::string_view key);

  using OnRow = std::function<Result<void>(const SourceRow&)>;
  struct Comparison {
    std::function<Result<void>(const OnRow&)> scan;  ///< It gives the same rows at each call.
    RowEvent event;
    bool checks_keys = false;  ///< A repeated key is an error before any row is stored.
    /// The key was retyped. The tombstone of 1.5 deletes a replica's row 1.50, so each row that a
    /// change has stored under its new key must be stored again.
    bool repeats_changes = false;
  };
  /// Stores a tombstone for each key that the scan lacks, and then each row that differs. Doing
  /// that again stores nothing, so it commits as it goes, and needs no position.
  [[nodiscard]] Result<void> make_equal(const Comparison& with);

  /// For --dry-run: sends each row of the scan, and neither reads the topic nor commits.
  [[nodiscard]] Result<void> preview(const Comparison& with);

  /// If set, it is called often during a long read of the topic.
  std::function<Result<void>()> keep_alive;

 private:
  /// The keys are compared in `count` shares, if they do not fit the memory together.
  struct Share {
    std::uint32_t number = 0;
    std::uint32_t count = 1;
    KeyIndex index = {};
    std::int64_t unseen = 0;  ///< So many of its keys have a row in the topic, but not in the scan.
    bool has_differences = false;
    [[nodiscard]] bool has(const KeyHash& key) const { return key.share % count == number; }
  };

  /// Sets `record_`, to a tombstone if `row` is null.
  [[nodiscard]] Result<void> prepare(std::string_view key, const SourceRow* row,
                                     const RowEvent& event);
  [[nodiscard]] Result<void> send();
  [[nodiscard]] Result<void> send_and_remember();
  [[nodiscard]] Error about_row(const Error& error) const;
  [[nodiscard]] Result<void> refresh();
  // These two return false if the index is full.
  [[nodiscard]] Result<bool> load(Share& share, const Comparison& with);
  [[nodiscard]] Result<bool> remove_absent(Share& share, const Comparison& with);
  [[nodiscard]] Result<void> put_differing(Share& share, const Comparison& with);

  const CaptureContext& context_;
  CaptureCommits& commits_;
  TopicProducer& topic_;
  TopicRows rows_;
  std::int64_t refreshed_at_ = -1;  ///< This was CaptureCommits::count at the last refresh().
  /// These are the changes since CaptureCommits::count became `held_since_`.
  std::unordered_map<std::string, std::optional<std::string>> held_;
  std::int64_t held_since_ = -1;
  ProducerRecord record_;
  std::vector<HeaderView> headers_{{kCaptureOpHeader, {}}};
};

}  // namespace spool
