#pragma once
/// What consume prints of a record, and whether it prints it at all.

#include <atomic>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backend/consumer.h"
#include "base/buffer.h"
#include "format/pattern.h"
#include "format/record_context.h"
#include "jq/json_query.h"
#include "reading/consume_options.h"
#include "reading/format_out.h"
#include "reading/record_views.h"

namespace spool {

/// Not thread-safe.
class Printer {
 public:
  /// Errc::kUsage for a format string or a filter that does not compile.
  [[nodiscard]] static Result<Printer> make(const ConsumeOptions& options,
                                            const Reporter& reporter);

  /// One for another thread, which shares what the filters have met.
  [[nodiscard]] Result<Printer> for_thread(const ConsumeOptions& options) const;

  [[nodiscard]] bool prints_batch_header() const {
    return format_ && format_->prints_batch_header();
  }
  [[nodiscard]] bool prints_reader_state() const {
    return (format_ && format_->prints_reader_state()) || (csv_ && csv_->learns_columns());
  }
  enum class Verdict : std::uint8_t {
    kWanted,
    kFiltered,
    // The record is skipped.
    kNotJson,
    kFailed,  ///< --where or --jq has failed on it
    kNoObject,
    kUndecodable,
  };
  [[nodiscard]] Verdict judge(const RecordView& record, const TopicPartition& at) const {
    if (!filters_) return Verdict::kWanted;
    return wants_key(record) && wants_headers(record) ? judge_value(record, at.topic, at.partition)
                                                      : Verdict::kFiltered;
  }
  [[nodiscard]] bool filters() const { return filters_; }
  [[nodiscard]] bool wants_key(const RecordView& record) const;
  [[nodiscard]] bool wants_time(const RecordView& record) const {
    return record.timestamp >= not_before_ && record.timestamp <= not_after_;
  }
  [[nodiscard]] bool is_too_old(const BatchHeader& batch) const {
    return batch.max_timestamp < not_before_ && batch.max_timestamp.value() >= 0;
  }
  /// For each record that is selected. `newest` is that of its partition so far.
  void note_time(TimestampMs time, TimestampMs newest) const {
    if (stray_ && time < range_start_ && is_late(time, std::max(newest, range_start_)))
      *stray_ = true;
  }
  /// Whether one of them was a late record from before ConsumeOptions::positional.
  [[nodiscard]] bool selected_stray() const { return stray_ && *stray_; }
  /// Includes wants_time(): all that needs no decoding.
  [[nodiscard]] bool wants_headers(const RecordView& record) const;
  /// With --jq, keeps the results for print() and check_fields().
  [[nodiscard]] Verdict judge_value(const RecordView& record, std::string_view topic = {},
                                    PartitionId partition = {}) const;
  /// Every wanted value contains one of these; may be empty.
  [[nodiscard]] const LiteralSet& required() const { return required_; }
  /// Whether values are printed as they are stored, and --grep is the only filter, if any.
  [[nodiscard]] bool needs_only_values() const {
    return value_as_it_stands() && !key_delimiter_ && !schemas_.any() && !filters_besides_grep_ &&
           !stray_;
  }
  /// What precedes the first record.
  [[nodiscard]] std::string heading() const { return csv_ ? csv_->header() : std::string(); }
  void print(const RecordContext& context, std::string& out) const;
  /// As CsvView::check_fields().
  [[nodiscard]] Result<void> check_fields(const RecordView& record) const;
  /// Reports how many records a JSON field of the format failed on, and likely mistakes in
  /// the filters.
  void report_failures() const;
  [[nodiscard]] const std::vector<JsonQuery>& where() const { return where_; }
  /// Why the filters may have let nothing through, as "; REASON"; or empty.
  [[nodiscard]] std::string explain_no_match() const;
  /// Whether a record is printed as something, its value as it stands, and something; and these
  /// two.
  [[nodiscard]] bool value_as_it_stands() const {
    return !json_ && !format_ && !pretty_ && !csv_ && !jq_;
  }
  void print_before_value(const RecordContext& context, std::string& out) const;
  void print_after_value(std::string& out) const { out += delimiter_; }
  [[nodiscard]] std::string_view null_marker() const { return null_marker_; }
  /// Whether records are printed as value and a one-byte delimiter, and nothing is filtered.
  [[nodiscard]] bool plain() const {
    return value_as_it_stands() && !filters_ && !key_delimiter_ && delimiter_.size() == 1 &&
           !schemas_.any() && !stray_;
  }
  /// print() for such. Behind the value up to `readable_end` there is memory that may be read.
  [[gnu::always_inline]] void print_plain(const std::optional<std::string_view>& value,
                                          const std::byte* readable_end, Buffer& out) const {
    // A copy of constant size is a handful of instructions; what is too much is written over.
    constexpr std::size_t kAtOnce = 128;
    const std::string_view text = value ? *value : std::string_view(null_marker_);
    out.make_room(text.size() + kAtOnce);
    std::byte* const to = out.end();
    const auto* const from = reinterpret_cast<const std::byte*>(text.data());
    if (value && text.size() <= kAtOnce && readable_end - from >= std::ptrdiff_t{kAtOnce})
        [[likely]] {
      std::memcpy(to, from, kAtOnce);
    } else if (!text.empty()) {
      std::memmove(to, from, text.size());  // Clang would merge two memcpy() calls into one
    }
    to[text.size()] = static_cast<std::byte>(delimiter_.front());
    out.set_end(to + text.size() + 1);
  }

 private:
  /// What a --grep with characters beyond ASCII has met.
  struct EscapeWatch {
    std::atomic<bool> matched = false;
    std::atomic<bool> saw_escape = false;
  };
  [[nodiscard]] Result<void> compile_greps(const ConsumeOptions& options);
  [[nodiscard]] bool passes_grep(const RecordView& record) const;
  [[nodiscard]] Verdict judge_json(const JsonInput& input) const;
  void print_one(const RecordContext& context, SchemaParts schemas, std::string& out) const;

  Reporter reporter_;
  std::string delimiter_;
  std::optional<std::string> key_delimiter_;
  std::string null_marker_;
  SchemaParts schemas_;
  bool json_ = false;
  bool embed_json_ = false;
  bool invert_match_ = false;
  bool all_tombstones_ = false;  ///< they pass the filters on values and headers
  bool filters_ = false;
  bool filters_besides_grep_ = false;
  std::optional<OutputFormat> format_;
  std::optional<PrettyView> pretty_;
  std::optional<CsvView> csv_;
  TimestampMs not_before_;
  TimestampMs not_after_;
  TimestampMs range_start_;
  std::shared_ptr<std::atomic<bool>> stray_;  ///< null unless timestamps are watched
  std::vector<std::string> key_globs_;
  std::vector<HeaderFilter> headers_;
  bool has_grep_ = false;  ///< also with an empty --grep-file
  std::vector<Regex> greps_;
  /// For the first of `greps_`, which have a newline: whether each has matched.
  std::shared_ptr<std::vector<std::atomic<bool>>> multiline_met_;
  LiteralSet required_;
  std::vector<JsonQuery> where_;
  std::optional<JsonQuery> jq_;
  mutable JsonResults results_;
  std::shared_ptr<EscapeWatch> escapes_;
  /// For each of `key_globs_`, whether a key has matched it; then whether any key was tried.
  std::shared_ptr<std::vector<std::atomic<bool>>> keys_met_;
  mutable std::optional<std::string> sample_;  ///< the start of the first value that was judged
};

/// Advice for a value that has the framing of a schema registry, as "; ADVICE"; or empty.
[[nodiscard]] std::string_view schema_hint(std::string_view value);

}  // namespace spool
