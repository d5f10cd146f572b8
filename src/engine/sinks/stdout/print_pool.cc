#include "engine/sinks/stdout/print_pool.h"

#include <algorithm>
#include <utility>

#include "backend/relay.h"
#include "engine/output_formats/record_output.h"
#include "engine/sources/topics/batch_search.h"
#include "format/jq/row_scout.h"
#include "format/parsed_record.h"
#include "runtime/crew.h"

namespace spool {
namespace {

/// A smaller backlog is not worth a thread.
constexpr std::int64_t kPooledBytesMin = std::int64_t{4} << 20;
constexpr std::int64_t kPoolPauseBytes = std::int64_t{16} << 20;
/// The threads share this much for decompressed batches, and half as much for their results.
constexpr std::size_t kPoolMemory = std::size_t{16} << 20;
/// Formatting can multiply the size of a record, so only one thread at a time has a larger one.
constexpr std::size_t kPooledRecordMax = std::size_t{256} << 10;
/// A record occupies at least this many bytes of a batch besides its value.
constexpr std::size_t kRecordFraming = 7;

}  // namespace

/// Holds one run of batches and its formatted text. The Relay calls take(), make() and give() in
/// that order. Only make() runs on several workers at once.
class PrintPool::Worker {
 public:
  Worker(PrintPool& pool, RecordFilter filter, Printer printer, std::size_t memory)
      : pool_(pool),
        filter_(std::move(filter)),
        printer_(std::move(printer)),
        is_plain_(pool.context_.plain() && pool.sink_.accepts_text()),
        memory_(memory),
        record_run_(pool.sink_.make_run()) {
    const ConsumeOptions& o = pool.context_.options;
    values_only_ = filter_.needs_only_values() && printer_.needs_only_values() &&
                   o.delimiter.size() + o.null_marker.size() <= kRecordFraming;
    if (!o.schemas.any()) required_ = filter_.required();
    if (!o.schemas.any() && required_.empty() && filter_.jq())
      lookup_ = RowScout::lookup_of(*filter_.jq());
    if (!is_plain_ && !record_run_) formatted_.reserve(memory);
  }

  /// Copies the CSV columns and the schemas that are known by now. Returns false if the schemas
  /// cannot be copied.
  [[nodiscard]] bool prepare() {
    has_columns_ = printer_.adopt_columns(pool_.context_.printer);
    auto serdes = pool_.decoder_.snapshot();
    if (serdes)
      decoder_.emplace(std::move(*serdes), filter_, BadRecordPolicy(), pool_.context_.counters());
    return serdes.has_value();
  }

  /// Fetches the next run. Returns false if there is none.
  [[nodiscard]] bool take() {
    if (!pool_.fetch_run(run_)) return false;
    const auto& count = pool_.context_.options.count;
    if (count)
      for (const BatchRun::Entry& batch : run_.batches)
        pool_.records_max_ += batch.header.count;
    formats_ = pool_.formats_ && has_columns_ && (!count || pool_.records_max_ < *count);
    turn_ = pool_.turn_;
    pool_.turn_.left = run_.room;
    unprinted_from_ = pool_.run_start_;
    unopened_ = run_.bytes.bytes();
    batch_ = 0;
    records_.reset();
    bad_ = false;
    return true;
  }

  /// Filters and formats records until the run ends, a batch is bad or the memory is full.
  void make() {
    plain_.clear();
    formatted_.clear();
    parts_.clear();
    kept_.clear();
    deferred_bytes_ = 0;
    printed_ = filtered_ = 0;
    if (record_run_) record_run_->begin(turn_.at->at(), filter_.where());
    for (; batch_ < run_.batches.size() && !is_full(); ++batch_) {
      const auto& [header, visible] = run_.batches[batch_];
      const bool too_old = visible && filter_.is_too_old(header);
      bad_ = !records_ && !open_batch(header, visible && !too_old);
      if (bad_) return;
      if (too_old) {
        filtered_ += header.count;
        turn_.left -= header.size();
      } else if (visible) {
        const std::size_t before = deferred_bytes_;
        if (!(record_run_ ? append_batch() : format_batch(header))) return;
        bad_ = !records_->ok();
        if (bad_) return;
        records_.reset();
        turn_.left -= header.size();
        if (deferred_bytes_ > before && batch_ + 1 < run_.batches.size())
          deferred_bytes_ += kept_.emplace_back(std::exchange(scratch_, {})).capacity();
      }
      end_part(header.next_offset());
    }
  }

  /// Prints the results, and then the rest of the run. Returns false to stop the pool.
  [[nodiscard]] bool give() {
    for (; pending_signal() == 0 && (record_run_ ? deliver_run() : print_parts()); make()) {
      if (bad_) {
        pool_.pause_bytes_ = kPoolPauseBytes;
        break;
      }
      if (batch_ < run_.batches.size()) continue;
      unprinted_from_.reset();
      return true;
    }
    pool_.stopped_at_ = turn_;
    return false;
  }

  /// Moves the reader back to the first record that was fetched and not printed.
  [[nodiscard]] Result<void> rewind_reader() {
    const auto from = std::exchange(unprinted_from_, std::nullopt);
    if (!from || *from >= turn_.at->position()) return {};
    return pool_.context_.subscription.open(*turn_.at, *from);
  }

 private:
  /// A stretch of formatted text, which may be followed by one deferred record.
  struct Part {
    std::size_t text_end = 0;
    std::int64_t printed = 0;
    std::int64_t filtered = 0;
    Offset next;
    const BatchHeader* batch = nullptr;  ///< The deferred record is in this batch, if there is one.
    RecordView record;
    std::vector<HeaderView> headers;
  };

  [[nodiscard]] std::string_view text() const { return is_plain_ ? plain_.text() : formatted_; }
  [[nodiscard]] bool is_full() const {
    return (record_run_ ? record_run_->bytes() : text().size() + deferred_bytes_) > memory_ / 2;
  }

  Part& end_part(Offset next) {
    if (parts_.empty() || parts_.back().batch != nullptr) parts_.emplace_back();
    Part& part = parts_.back();
    part.text_end = text().size();
    part.printed += std::exchange(printed_, 0);
    part.filtered += std::exchange(filtered_, 0);
    part.next = next;
    return part;
  }

  [[nodiscard]] bool open_batch(const BatchHeader& header, bool visible) {
    BatchView batch{header, unopened_.first(static_cast<std::size_t>(header.size()))};
    unopened_ = unopened_.subspan(batch.bytes.size());
    if (!run_.verified && check_batch(batch.bytes, batch.header) != BatchState::kWhole)
      return false;
    if (!visible) return true;
    auto records = open_records(batch, decompressor_, memory_, scratch_);
    if (records) records_ = std::move(*records);
    return records_.has_value();
  }

  /// Formats a whole batch from its values alone. This fast path knows no offsets, so it can
  /// neither defer a record nor pause.
  void format_values() {
    RecordIterator& records = *records_;
    const std::int64_t count = records.left();
    std::int64_t printed = 0;
    if (is_plain_) {
      for (std::optional<std::string_view> value; records.next_value(value); ++printed)
        printer_.print_plain(value, records.block_end(), plain_);
    } else {
      BatchSearch search(required_);
      for (RecordView bare; records.next_value(bare.value);) {
        if (!search.may_match(bare, records) || filter_.test_value(bare) != true) continue;
        formatted_ += bare.value.value_or(printer_.null_marker());
        printer_.print_after_value(formatted_);
        ++printed;
      }
    }
    printed_ += printed;
    filtered_ += count - printed;
  }

  /// Returns false if it has paused before the end of the batch.
  [[nodiscard]] bool format_batch(const BatchHeader& header) {
    if ((values_only_ && formats_) || is_plain_) {
      format_values();
      return true;
    }
    const Fetcher& log = *turn_.at->fetcher;
    BatchSearch search(required_);
    LentRecords lent(*records_);
    std::optional<RowScout> scout;
    if (lookup_ != nullptr) scout.emplace(*lookup_, *records_, lent);
    while (const RecordView* const record = records_->next()) {
      scout ? scout->lend(*record) : (void)lent.lend(*record);
      if (!search.may_match(*record, *records_)) {
        ++filtered_;
      } else if (!format_record({log, header, *record})) {
        Part& part = end_part(record->offset + 1);
        part.batch = &header;
        part.record = *record;
        part.headers = *record->headers;
        deferred_bytes_ += sizeof(Part) + part.headers.size() * sizeof(HeaderView);
        if (is_full()) return false;
      }
    }
    return true;
  }

  /// Works as format_batch() for a sink that takes runs. An unusual record makes the batch bad.
  [[nodiscard]] bool append_batch() {
    constexpr std::int64_t kRecordsPerCheck = 256;
    while (records_->left() > 0) {
      if (is_full()) return false;
      const auto count = std::min<std::int64_t>(records_->left(), kRecordsPerCheck);
      bad_ = !record_run_->append_next(*records_, count);
      if (bad_) return false;
    }
    return records_->next() == nullptr;  // It looks for bytes after the last record.
  }

  /// Works as print_parts() for a sink that takes runs.
  [[nodiscard]] bool deliver_run() {
    const auto [records, next] = record_run_->deliver(pool_.context_, pool_.sink_, *turn_.at);
    if (records > 0) unprinted_from_ = next;
    if (records < record_run_->size()) bad_ = true;
    return true;
  }

  /// Returns false if the record has to be deferred.
  [[nodiscard]] bool format_record(const FetchedRecord& stored) {
    const RecordView& record = stored.record;
    if (content_bytes(record.key, record.value, *record.headers) > kPooledRecordMax) return false;
    const auto verdict = decoder_->decide(stored);
    if (verdict == RecordDecoder::Verdict::kFiltered) {
      ++filtered_;
      return true;
    }
    if (verdict != RecordDecoder::Verdict::kWanted || !formats_ || is_full()) return false;
    if (printer_.needs_objects() && !printer_.admit_fields(decoder_->decoded(), filter_.results()))
      return false;
    const std::size_t size = formatted_.size();
    const std::int64_t failures = JsonQuery::failures_in_thread();
    printer_.print(record_context(stored, decoder_->decoded(), 0), filter_.results(), formatted_);
    if (JsonQuery::failures_in_thread() != failures) {
      formatted_.resize(size);
      return false;
    }
    ++printed_;
    return true;
  }

  [[nodiscard]] bool print_parts() {
    RecordCounters& counters = pool_.context_.counters();
    std::size_t begin = 0;
    for (Part& part : parts_) {
      counters.count_read(part.printed + part.filtered);
      counters.filter(part.filtered);
      const std::string_view own = text().substr(begin, part.text_end - begin);
      if (part.printed > 0 && !write(own, part.printed, part.next)) return false;
      if (part.batch != nullptr && !print_deferred(part)) return false;
      begin = part.text_end;
      unprinted_from_ = part.next;
    }
    return true;
  }

  [[nodiscard]] bool print_deferred(Part& part) {
    const SinkContext& context = pool_.context_;
    part.record.headers = &part.headers;
    const FetchedRecord stored(*turn_.at->fetcher, *part.batch, part.record);
    const auto selection = pool_.decoder_.select(stored, turn_.at->counted);
    if (!selection) pool_.printed_ = fail(selection.error());
    if (!selection || selection->record == nullptr) return selection.has_value();
    std::string line;
    context.printer.print(record_context(stored, *selection->record, context.records + 1),
                          context.filter.results(), line);
    if (const auto formatted = JsonQuery::check_appends(); !formatted) {
      pool_.printed_ = fail(formatted.error());
      return false;
    }
    return write(line, 1, part.next) && !context.count_reached();
  }

  [[nodiscard]] bool write(std::string_view lines, std::int64_t records, Offset next) {
    if (pool_.before_output_) pool_.before_output_();
    return pool_.sink_.deliver_text(*turn_.at, lines, records, next);
  }

  PrintPool& pool_;
  const RecordFilter filter_;
  Printer printer_;  ///< Its failure counts are not reported.
  const bool is_plain_;
  const std::size_t memory_;
  const std::unique_ptr<RecordRun> record_run_;  ///< If it is set, it takes the place of the text.
  bool values_only_ = false;
  bool has_columns_ = false;  ///< This is false until --csv '*' has printed its first record.
  LiteralSet required_;
  const jq::Node* lookup_ = nullptr;
  std::optional<RecordDecoder> decoder_;
  Decompressor decompressor_;

  BatchRun run_;
  bool formats_ = false;  ///< If false, as when -c may end within the run, matches are deferred.
  Turn turn_;             ///< This is the turn as it was before the current batch.
  std::optional<Offset> unprinted_from_;  ///< The run is not printed from this offset on.
  std::size_t batch_ = 0;                 ///< This is the index of the current batch in the run.
  Bytes unopened_;
  Buffer scratch_;
  std::optional<RecordIterator> records_;
  bool bad_ = false;  ///< The current batch is damaged or too large, or ends a RecordRun.

  Buffer plain_;           ///< A plain printer writes here.
  std::string formatted_;  ///< Any other printer writes here.
  std::vector<Part> parts_;
  std::vector<Buffer> kept_;  ///< Deferred records point into these decompressed batches.
  std::size_t deferred_bytes_ = 0;
  std::int64_t printed_ = 0;  ///< This and `filtered_` count the records since the last part.
  std::int64_t filtered_ = 0;
};

PrintPool::PrintPool(SinkContext& context, Sink& sink, RecordDecoder& decoder,
                     std::function<void()> before_output)
    : context_(context),
      sink_(sink),
      decoder_(decoder),
      before_output_(std::move(before_output)),
      formats_(!sink.accepts_text() || (!context.printer.prints_reader_state() &&
                                        !context.options.pretty && !context.options.unbuffered)) {}

PrintPool::~PrintPool() = default;

void PrintPool::begin_round() {
  round_ends_ms_ = steady_ms() + kSliceMs;
  backlog_ = 0;
  if ((!formats_ || context_.options.count) && !context_.filter.filters()) return;
  for (const ConsumedPartition& p : context_.subscription.partitions())
    if (p.has_records())
      backlog_ += std::clamp<std::int64_t>(
          std::min(p.limit(), p.fetcher->high_watermark) - p.position(), 0, kPooledBytesMin);
}

bool PrintPool::pays_off(const ConsumedPartition& p, std::int64_t record_bytes) {
  const BatchHeader& batch = p.batch();
  pause_bytes_ -= batch.size();
  record_bytes = std::max(record_bytes, batch.size() / batch.count);
  return pause_bytes_ < 0 && backlog_ > kPooledBytesMin / (record_bytes + 1) && !p.reads_singly();
}

/// Fetches batches from the next partition whose turn has bytes left, and does not subtract them
/// from `turn_`. Returns false if the time is up, or if the loop has to read next.
bool PrintPool::fetch_run(BatchRun& run) {
  auto& partitions = context_.subscription.partitions();
  const std::int64_t now = steady_ms();
  if (now >= run_ends_ms_) return false;
  for (bool wrapped = false;; turn_.advance(partitions.size())) {
    if (turn_.at == partitions.end()) {
      if (now >= round_ends_ms_ || std::exchange(wrapped, true)) return false;
      turn_.at = partitions.begin();
    }
    ConsumedPartition& p = *turn_.at;
    if (!p.readable() || turn_.left <= 0) continue;
    run_start_ = p.position();
    run.reset(turn_.left);
    read_ = p.next_run(run);
    if (!p.finished) return read_ && !run.batches.empty();
  }
}

Result<void> PrintPool::run(Turn& turn) {
  const std::size_t threads = time_is_simulated() ? 1 : Crew::default_size();
  // Little of a filter's output or of a RecordRun has to cross from one core's cache to another's.
  const std::size_t spares =
      threads > 1 && (context_.filter.filters() || !sink_.accepts_text()) ? 2 : 0;
  while (workers_.size() < threads + spares) {
    TRY_ASSIGN(Printer printer, Printer::make(context_.options, context_.reporter()));
    workers_.push_back(
        std::make_unique<Worker>(*this, context_.filter.for_thread(), std::move(printer),
                                 kPoolMemory / std::max<std::size_t>(threads + spares, 3)));
  }
  if (!std::ranges::all_of(workers_, &Worker::prepare)) return {};
  turn_ = turn;
  records_max_ = context_.records;
  stopped_at_.reset();
  read_ = {};
  run_ends_ms_ = steady_ms() + kSliceMs;
  Relay().run(workers_, spares);
  turn = stopped_at_.value_or(turn_);
  for (const auto& worker : workers_)
    TRY(worker->rewind_reader());
  return stopped_at_ ? printed_ : read_;
}

}  // namespace spool
