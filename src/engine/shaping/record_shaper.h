#pragma once
/// Gives a record the key, timestamp, headers and schema encoding that the options ask for, as with
/// -k, --key-from, --timestamp-from and -H. Each record that produce, consume or replay stores
/// passes through it, after any filter and program, unless is_identity() says that there is nothing
/// to do.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backend/producer.h"
#include "engine/shaping/event_times.h"
#include "format/schema/record_encoder.h"

namespace spool {

/// Owns the buffers of the record that it has shaped last. It is not thread-safe.
class RecordShaper {
 public:
  /// `encoder` is null unless a schema applies to what is stored.
  RecordShaper(ShapeOptions options, std::shared_ptr<RecordEncoder> encoder, Reporter reporter);
  RecordShaper(const RecordShaper&) = delete;
  RecordShaper& operator=(const RecordShaper&) = delete;
  ~RecordShaper() = default;

  struct Context {
    std::string_view topic;      ///< The target topic, which selects the schema.
    std::string_view file = {};  ///< The name of the file that the record was read from.
    /// If not null, --key-from and --timestamp-from read this decoded form of the record, in place
    /// of the record itself.
    const JsonInput* decoded = nullptr;
  };
  /// Says what apply() has done.
  struct Shaped {
    bool new_key = false;  ///< --key-from has set the key, even if it equals the old one.
  };
  /// Changes `record` in place, in this order:
  /// 1. It calls apply_given().
  /// 2. It encodes the value with the schema.
  /// 3. It extracts the key and the timestamp from the value as it was before step 2.
  /// 4. It encodes the key, and appends the headers.
  ///
  /// `record` then borrows from `context.file`, and from this object until the next call.
  /// Errc::kInvalid and Errc::kTooLarge mean a bad record; any other error must end the command.
  [[nodiscard]] Result<Shaped> apply(ProducerRecord& record, const Context& context);
  /// Sets only the key and the timestamp that the command line gives, as with -k. Callers use it
  /// before filters and --jq, which must see both. `file` is the name of the record's input file,
  /// which becomes the key if the options ask for that.
  void apply_given(ProducerRecord& record, std::string_view file) const;
  /// Returns whether apply() changes nothing, so that records may bypass it.
  [[nodiscard]] bool is_identity() const { return is_identity_; }

  [[nodiscard]] EventTimes& times() { return times_; }

 private:
  [[nodiscard]] Result<Shaped> extract_fields(ProducerRecord& record, std::string_view json,
                                              const Context& context);
  [[nodiscard]] Result<bool> extract_key(ProducerRecord& record, const JsonInput& input);
  [[nodiscard]] Result<void> check_size(const ProducerRecord& record, std::string_view when) const;
  void add_headers(ProducerRecord& record, std::string_view file);
  /// Adds a hint with the columns of a CSV `row`, if the query names none of them.
  [[nodiscard]] Error with_columns(Error error, const JsonQuery& query, std::string_view row) const;

  const ShapeOptions options_;
  const std::shared_ptr<RecordEncoder> encoder_;
  const bool is_identity_;
  EventTimes times_;
  std::string key_;
  std::vector<HeaderView> headers_;
};

}  // namespace spool
