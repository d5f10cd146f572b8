#pragma once
/// What the options of produce do to a record: its key, timestamp and headers, and the encodings.

#include <string>
#include <string_view>

#include "produce/event_times.h"
#include "produce/produce_options.h"
#include "schema/record_encoder.h"

namespace spool {

/// Borrows everything. The framer names the record in messages.
class RecordFields {
 public:
  RecordFields(const ProduceOptions& options, const Framer& framer, RecordEncoder& encoder)
      : times(options, framer), options_(options), framer_(framer), encoder_(encoder) {}

  EventTimes times;

  /// Whether --where and --grep let it pass. A value that --where cannot test is a bad record.
  [[nodiscard]] Result<bool> selects(std::string_view topic, std::string_view file,
                                     ProducerRecord record);
  /// Whether the last selects() has compared text with a number, or tested a missing column.
  [[nodiscard]] bool filtered_in_doubt() const { return in_doubt_; }
  /// Sets the key and the timestamp that the command line gives.
  void apply_given(std::string_view file, ProducerRecord& record) const;
  /// `record` borrows from this until the next call, and from the name of its `file`.
  [[nodiscard]] Result<void> apply(std::string_view topic, std::string_view file,
                                   ProducerRecord& record);
  void warn_about(const ParsedRecord& parsed);
  /// At the end of the command.
  void report() const;

 private:
  [[nodiscard]] Error with_columns(Error error, const JsonQuery& query, std::string_view row) const;
  [[nodiscard]] RecordView view_of(const ProducerRecord& record);
  [[nodiscard]] Result<void> take_fields(std::string_view topic, std::string_view json,
                                         ProducerRecord& record);
  [[nodiscard]] Result<void> encode(std::string_view topic, ProducerRecord& record);

  const ProduceOptions& options_;
  const Framer& framer_;
  RecordEncoder& encoder_;
  std::string field_key_;
  std::vector<HeaderView> headers_;
  bool in_doubt_ = false;
  bool warned_of_seconds_ = false;
};

}  // namespace spool
