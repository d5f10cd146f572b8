#pragma once
/// Keeps --key-from from leaving a deleted row in a compacted target of consume or replay. A
/// tombstone has no value, so `.mail // $key` gives it another key than its row, and it would
/// delete nothing. The guard therefore works out for each row the key that its tombstone would get.
/// Once the two have differed, tombstones are bad records.

#include <string>
#include <vector>

#include "engine/stages/core/runner.h"

namespace spool {

/// It borrows its arguments, and is for one thread.
class TombstoneGuard {
 public:
  TombstoneGuard(const RunnerOptions& rules, ProgramOutput& output);

  /// Returns whether the results for this topic need check().
  [[nodiscard]] bool watches(const TopicProducer& topic) const {
    return is_on_ && topic.needs_key();
  }
  /// Learns from a row, and returns Errc::kInvalid for a tombstone that may miss its row. `result`
  /// is as it was before --key-from gave it `new_key`, and `fields` is RecordShaper's `decoded`.
  [[nodiscard]] Result<void> check(const ProducerRecord& result, const JsonInput* fields,
                                   std::string_view new_key, const std::string& topic);

 private:
  [[nodiscard]] KeyMismatch compare(const JsonInput& tombstone, std::string_view new_key);
  [[nodiscard]] Unexpected refusal(std::string_view new_key, const std::string& topic) const;

  const JobOptions& options_;
  ProgramOutput& output_;
  const bool is_on_;
  std::vector<HeaderView> headers_;
  std::string key_;
};

/// Returns whether --where drops the tombstones whose new key needs the value, although the job
/// stores rows under those keys. A compacted target then needs
/// RecordFilter::pass_keyless_tombstones().
[[nodiscard]] bool where_may_keep_deleted_rows(const ConsumeOptions& options);

}  // namespace spool
