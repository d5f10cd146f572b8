#include "consume/print_run.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "backend/relay.h"
#include "backend/signals.h"
#include "consume/batch_search.h"
#include "format/parsed_record.h"
#include "log/find_batch.h"
#include "record/batch.h"

namespace spool {

namespace {

/// A shorter run is not worth a thread.
constexpr std::int64_t kRunBytesMin = std::int64_t{4} << 20;
/// So much at most before the caller looks around again.
constexpr std::int64_t kPrintRunMax = std::int64_t{64} << 20;
/// Of the log at a time; it should stay in the caches of one core, with what is made of it.
constexpr std::size_t kPrintPiece = std::size_t{256} << 10;
constexpr std::int64_t kPrintedBatchMax = std::int64_t{2} << 20;
constexpr std::size_t kDecompressedMax = std::size_t{8} << 20;
/// Formatting can multiply the size of a piece, so these limits bound the memory of a thread.
constexpr std::size_t kFormattedMax = std::size_t{3} << 20;
constexpr std::size_t kFormattedRecordMax = std::size_t{256} << 10;
constexpr std::size_t kCompressedPiece = std::size_t{32} << 10;
constexpr int kPauseTurns = 32;

/// How far something is in the log.
struct Reached {
  std::int64_t position = 0;
  Offset next;
  std::int64_t records = 0;  ///< that were printed
  std::int64_t read = 0;
};

/// What both threads share, each at its turn.
struct Run {
  RecordStream& stream;
  const Cursor& cursor;
  const TopicPartition& at;
  const std::string_view required;
  const bool values_only;
  Output& output;
  const std::function<void(Offset, std::size_t)>& before_write;
  const std::shared_ptr<File> file;
  const Offset limit;
  const std::int64_t begin;
  Reached taken;
  Reached printed;
};

class PrintHand {
 public:
  PrintHand(Run& run, const Printer& printer) : run_(run), printer_(printer), done_(run.printed) {
    if (!printer.plain()) formatted_.reserve(2 * kFormattedMax);
  }

  /// Reads the next batches, as far as they are plainly in order.
  [[nodiscard]] bool take() {
    if (run_.taken.position - run_.begin >= kPrintRunMax) return false;
    in_.resize(kPrintPiece);
    const auto got = run_.file->read_at(in_.mutable_bytes(), run_.taken.position);
    if (!got || *got < kBatchHeaderBytes) return false;
    const BatchHeader first = BatchHeader::decode(in_.data());
    if (!takes(first, run_.taken.next)) return false;
    std::size_t there = *got;
    if (const auto size = static_cast<std::size_t>(first.size()); size > there) {
      in_.resize(size);
      const auto rest = run_.file->read_at(in_.mutable_bytes().subspan(there),
                                           run_.taken.position + static_cast<std::int64_t>(there));
      if (!rest) return false;
      there += *rest;
    }
    begin_ = run_.taken;
    delivers_.clear();
    std::size_t whole = 0;
    while (there - whole >= kBatchHeaderBytes) {
      const BatchHeader h = BatchHeader::decode(in_.data() + whole);
      if (!takes(h, run_.taken.next) || static_cast<std::size_t>(h.size()) > there - whole) break;
      const std::size_t end = whole + static_cast<std::size_t>(h.size());
      if (offset_grown(run_.file, h, run_.taken.position + static_cast<std::int64_t>(end),
                       run_.taken.next, in_.bytes().first(there).subspan(end)))
        break;  // the cursor tells
      // This thread's last piece is printed; that of the other may still end the run.
      using Verdict = TransactionFilter::Verdict;
      const Verdict verdict = run_.stream.verdict(h, done_.next).value_or(Verdict::kUndecided);
      if (verdict == Verdict::kUndecided || (verdict == Verdict::kDeliver && h.control())) break;
      delivers_.push_back(verdict == Verdict::kDeliver);
      whole = end;
      run_.taken.next = h.next_offset();
      if (!printer_.plain() && h.codec() != Codec::kNone && whole >= kCompressedPiece) break;
    }
    in_.resize(whole);
    run_.taken.position += static_cast<std::int64_t>(whole);
    return whole > 0;
  }

  void make() {
    out_.clear();
    formatted_.clear();
    complete_ = 0;
    done_ = begin_;
    done_.records = done_.read = 0;
    Bytes left = in_.bytes();
    for (const bool delivers : delivers_) {
      sound_ = pass_batch(left, delivers);
      if (!sound_) break;
      complete_ = text().size();
    }
  }

  [[nodiscard]] bool give() {
    if (pending_signal() != 0) return false;
    if (complete_ > 0) {
      if (run_.before_write) run_.before_write(done_.next, complete_);
      if (!run_.output.write_through(text().substr(0, complete_))) return false;
    }
    done_.records += run_.printed.records;
    done_.read += run_.printed.read;
    run_.printed = done_;
    return sound_;
  }

 private:
  [[nodiscard]] std::string_view text() const {
    return printer_.plain() ? out_.text() : formatted_;
  }

  [[nodiscard]] bool takes(const BatchHeader& h, Offset due) const {
    return h.plausible() && h.size() <= kPrintedBatchMax && run_.cursor.accepts(h, due) &&
           h.next_offset() <= run_.limit;
  }

  /// The batch at the front of `left`; false when something is wrong with it.
  [[nodiscard]] bool pass_batch(Bytes& left, bool delivers) {
    BatchView batch;
    if (check_batch(left, batch.header) != BatchState::kWhole) return false;
    batch.bytes = left.first(static_cast<std::size_t>(batch.header.size()));
    if (delivers && !print_batch(batch)) return false;
    left = left.subspan(batch.bytes.size());
    done_.position += batch.header.size();
    done_.next = batch.header.next_offset();
    return true;
  }

  [[nodiscard]] bool print_batch(const BatchView& batch) {
    auto records = open_records(batch, decompressor_,
                                printer_.plain() ? kDecompressedMax : kFormattedMax, scratch_);
    if (!records) return false;
    std::optional<std::string_view> value;
    std::int64_t count = 0;
    if (printer_.plain()) {
      for (; records->next_value(value); ++count)
        printer_.print_plain(value, records->block_end(), out_);
    } else if (!format_records(batch.header, *records, count)) {
      return false;
    }
    if (!records->ok()) return false;
    done_.records += count;
    done_.read += batch.header.count;
    return true;
  }

  /// False if the output would take too much memory, or if a JSON query failed: the caller then
  /// prints the batch record by record, and so counts each failure once.
  [[nodiscard, gnu::flatten]] bool format_records(const BatchHeader& header,
                                                  RecordIterator& records, std::int64_t& count) {
    const std::int64_t failures = JsonQuery::failures_in_thread();
    RecordContext context;
    context.topic = run_.at.topic;
    context.partition = run_.at.partition.value();
    context.attributes = static_cast<std::int16_t>(header.attributes);
    const std::vector<HeaderView> no_headers;
    RecordView bare;
    bare.headers = &no_headers;
    const auto next = [&]() -> const RecordView* {
      if (!run_.values_only) return records.next();
      return records.next_value(bare.value) ? &bare : nullptr;
    };
    BatchSearch search(run_.required);
    while (const RecordView* const record = next()) {
      if (!search.may_match(*record, records)) continue;
      if (printer_.judge(*record) != Printer::Verdict::kWanted) continue;
      if (formatted_.size() > kFormattedMax ||
          content_bytes(record->key, record->value, *record->headers) > kFormattedRecordMax)
        return false;
      context.record = record;
      printer_.print(context, formatted_);
      ++count;
    }
    return JsonQuery::failures_in_thread() == failures;
  }

  Run& run_;
  const Printer& printer_;
  Buffer in_;
  std::vector<bool> delivers_;  ///< for each batch of in_: false if it is aborted or a marker
  Buffer out_;                  ///< output of a plain printer
  std::string formatted_;       ///< output of any other
  std::size_t complete_ = 0;    ///< bytes of output from complete batches
  Buffer scratch_;
  Decompressor decompressor_;
  Reached begin_;
  Reached done_;
  bool sound_ = true;
};

}  // namespace

PrintRun::PrintRun(const ConsumeOptions& options, const Printer& printer, Output& output,
                   std::function<void(Offset, std::size_t)> before_write)
    : required_(printer.required()),
      values_only_(printer.value_as_it_stands() && !options.key_delimiter &&
                   options.key_globs.empty() && options.headers.empty() && !options.not_before &&
                   !options.before),
      output_(output),
      before_write_(std::move(before_write)) {
  if (printer.prints_reader_state() || printer.prints_batch_header() || options.unbuffered ||
      options.group.ack_fd || options.schemas.any() || options.pretty)
    return;
  for (int i = 0; i < 2; ++i)
    if (auto own = printer.for_thread(options)) printers_.push_back(std::move(*own));
}

std::optional<PrintRun::Counts> PrintRun::print(RecordStream& stream, const TopicPartition& at,
                                                Offset limit) {
  if (pause_ > 0) {
    --pause_;
    return std::nullopt;
  }
  const Cursor* const cursor = stream.at_next_batch();
  const auto place = cursor != nullptr ? cursor->next_place() : std::nullopt;
  if (!place) return std::nullopt;
  pause_ = kPauseTurns;
  const auto st = place->file->stat();
  if (!st || st->size - place->position < kRunBytesMin) return std::nullopt;
  const Reached begin{place->position, place->next, 0};
  Run run{stream,        *cursor,     at,    required_,       values_only_, output_,
          before_write_, place->file, limit, place->position, begin,        begin};
  PrintHand one(run, printers_[0]);
  PrintHand other(run, printers_[1]);
  Relay().run(one, other);
  const Reached& end = run.printed;
  if (end.position == place->position) return std::nullopt;
  stream.go_on(end.position, end.next, end.position - place->position);
  pause_ = 0;
  return Counts{end.read, end.records};
}

}  // namespace spool
