#pragma once
/// What consume prints of a record.

#include <cstring>
#include <optional>
#include <string>

#include "backend/consumer.h"
#include "base/buffer.h"
#include "engine/options/consume_options.h"
#include "engine/output_formats/format_out.h"
#include "engine/output_formats/record_views.h"
#include "format/jq/json_query.h"
#include "format/record_context.h"

namespace spool {

/// Not thread-safe.
class Printer {
 public:
  /// Errc::kUsage for a format string that does not compile.
  [[nodiscard]] static Result<Printer> make(const ConsumeOptions& options,
                                            const Reporter& reporter);

  [[nodiscard]] bool prints_batch_header() const {
    return format_ && format_->prints_batch_header();
  }
  [[nodiscard]] bool prints_reader_state() const {
    return format_ && format_->prints_reader_state();
  }
  /// Whether it can print only values that are JSON objects.
  [[nodiscard]] bool needs_objects() const { return csv_ && csv_->learns_columns(); }
  /// Whether it prints nothing of a record but its value, as that is stored.
  [[nodiscard]] bool needs_only_values() const {
    return value_as_it_stands() && !key_delimiter_ && !schemas_.any();
  }
  /// What precedes the first record.
  [[nodiscard]] std::string heading() const { return csv_ ? csv_->header() : std::string(); }
  /// With --jq, each of the `results` takes the place of the value; else that is null.
  void print(const RecordContext& context, const JsonResults* results, std::string& out) const;
  /// As CsvView::admit_fields(), for the value or each of the `results`. Needs needs_objects().
  [[nodiscard]] Result<void> admit_fields(const RecordView& record,
                                          const JsonResults* results) const;
  /// As CsvView::adopt_columns().
  [[nodiscard]] bool adopt_columns(const Printer& main) {
    return !csv_ || csv_->adopt_columns(*main.csv_);
  }
  /// Reports how many records a JSON field of the format failed on.
  void report_failures() const;
  /// Whether a record is printed as something, its value as it stands, and something; and these
  /// two.
  [[nodiscard]] bool value_as_it_stands() const {
    return !json_ && !format_ && !pretty_ && !csv_ && !prints_results_;
  }
  void print_before_value(const RecordContext& context, std::string& out) const;
  void print_after_value(std::string& out) const { out += delimiter_; }
  [[nodiscard]] std::string_view null_marker() const { return null_marker_; }
  /// Whether records are printed as value and a one-byte delimiter.
  [[nodiscard]] bool plain() const { return needs_only_values() && delimiter_.size() == 1; }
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
  void print_one(const RecordContext& context, SchemaParts schemas, std::string& out) const;

  Reporter reporter_;
  std::string delimiter_;
  std::optional<std::string> key_delimiter_;
  std::string null_marker_;
  SchemaParts schemas_;
  bool json_ = false;
  bool embed_json_ = false;
  mutable std::string embedded_;  ///< the value of the present record
  bool prints_results_ = false;
  std::optional<OutputFormat> format_;
  std::optional<PrettyView> pretty_;
  std::optional<CsvView> csv_;
};

}  // namespace spool
