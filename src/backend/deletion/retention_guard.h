#pragma once
/// Refuses a record that the target's retention would delete on arrival, for produce, replay and
/// `consume --to`. Retention deletes only a prefix of a log. So a record is lost at once only if
/// the topic deletes by the producer's timestamps, and neither the record nor any other record of
/// its partition is younger than retention.ms.
///
/// - A record that keeps its time from a source which retains no longer than the target passes,
///   because it is due for deletion in the source too.
/// - A topic that the producer has created loses its limit instead, unless the user has set that.
/// - A record passes if a config or the log cannot be read.
///
/// Nothing is read until an old record comes.

#include "backend/producer.h"

namespace spool {

/// Finds out for how long a source topic keeps records. It borrows the backend.
class SourceRetention {
 public:
  SourceRetention(Backend& backend, std::string topic)
      : backend_(backend), topic_(std::move(topic)) {}

  /// Returns INT64_MAX if records never expire, and 0 if the configs cannot be read.
  [[nodiscard]] std::int64_t ms() { return ms_ ? *ms_ : *(ms_ = ask().value_or(0)); }

 private:
  [[nodiscard]] Result<std::int64_t> ask();

  Backend& backend_;
  const std::string topic_;
  std::optional<std::int64_t> ms_;
};

/// Makes the topics of a producer with these `options` apply the rule, if records may bring their
/// own times. `backend` is the target's. With `is_dry_run`, no topic is altered.
void guard_retention(ProducerOptions& options, Backend& backend, bool is_dry_run);

}  // namespace spool
