#pragma once
/// Gives a record the key, timestamp, headers and encoding that the options ask for. Each record
/// that produce, consume or replay stores passes through it, after any filter and program.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "engine/programs/records/event_times.h"
#include "format/schema/record_encoder.h"

namespace spool {

/// Not thread-safe.
class RecordShaper {
 public:
  /// `encoder` is null unless a schema applies to what is stored.
  RecordShaper(ShapeOptions options, std::shared_ptr<RecordEncoder> encoder, Reporter reporter);
  RecordShaper(const RecordShaper&) = delete;
  RecordShaper& operator=(const RecordShaper&) = delete;
  ~RecordShaper() = default;

  struct Context {
    std::string_view topic;      ///< the target
    std::string_view file = {};  ///< that the record was read from
    /// What --key-from and --timestamp-from see, unless that is the record as it stands.
    const JsonInput* decoded = nullptr;
  };
  struct Shaped {
    bool new_key = false;     ///< by --key-from, even if it equals the old one
    bool lacks_time = false;  ///< a tombstone on which --timestamp-from has failed
  };
  /// `record` then borrows from this until the next call, and from `context.file`. Errc::kInvalid
  /// and Errc::kTooLarge make it a bad record; any other error must end the command.
  [[nodiscard]] Result<Shaped> apply(ProducerRecord& record, const Context& context);
  /// The first part of that, which filters and --jq see too: the key and time that are given.
  void apply_given(ProducerRecord& record, std::string_view file) const;
  /// Whether records may bypass it.
  [[nodiscard]] bool is_identity() const { return is_identity_; }

  [[nodiscard]] EventTimes& times() { return times_; }

 private:
  [[nodiscard]] Result<Shaped> take_fields(ProducerRecord& record, std::string_view json,
                                           const Context& context);
  [[nodiscard]] Result<bool> take_key(ProducerRecord& record, const JsonInput& input);
  [[nodiscard]] Result<void> check_size(const ProducerRecord& record, std::string_view when) const;
  void add_headers(ProducerRecord& record, std::string_view file);
  [[nodiscard]] Error with_columns(Error error, const JsonQuery& query, std::string_view row) const;

  const ShapeOptions options_;
  const std::shared_ptr<RecordEncoder> encoder_;
  const bool is_identity_;
  EventTimes times_;
  std::string key_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
