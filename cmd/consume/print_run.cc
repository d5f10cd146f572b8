#include "consume/print_run.h"

#include <optional>

#include "backend/relay.h"
#include "backend/signals.h"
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
constexpr int kPauseTurns = 32;

/// How far something is in the log.
struct Reached {
  std::int64_t position = 0;
  Offset next;
  std::int64_t records = 0;
};

/// What both threads share, each at its turn.
struct Run {
  const Cursor& cursor;
  const Printer& printer;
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
  explicit PrintHand(Run& run) : run_(run) {}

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
    std::size_t whole = 0;
    while (there - whole >= kBatchHeaderBytes) {
      const BatchHeader h = BatchHeader::decode(in_.data() + whole);
      if (!takes(h, run_.taken.next) || static_cast<std::size_t>(h.size()) > there - whole) break;
      const std::size_t end = whole + static_cast<std::size_t>(h.size());
      if (offset_grown(run_.file, h, run_.taken.position + static_cast<std::int64_t>(end),
                       run_.taken.next, in_.bytes().first(there).subspan(end)))
        break;  // the cursor tells
      whole = end;
      run_.taken.next = h.next_offset();
    }
    in_.resize(whole);
    run_.taken.position += static_cast<std::int64_t>(whole);
    return whole > 0;
  }

  void make() {
    out_.clear();
    done_ = begin_;
    done_.records = 0;
    Bytes left = in_.bytes();
    for (sound_ = true; sound_ && !left.empty();) {
      const std::size_t before = out_.size();
      sound_ = print_batch(left);
      if (!sound_) out_.resize(before);
    }
  }

  [[nodiscard]] bool give() {
    if (pending_signal() != 0) return false;
    if (!out_.empty()) {
      if (run_.before_write) run_.before_write(done_.next, out_.size());
      if (!run_.output.write_through(out_.text())) return false;
    }
    done_.records += run_.printed.records;
    run_.printed = done_;
    return sound_;
  }

 private:
  [[nodiscard]] bool takes(const BatchHeader& h, Offset due) const {
    return h.plausible() && h.size() <= kPrintedBatchMax && !h.control() && !h.transactional() &&
           run_.cursor.accepts(h, due) && h.next_offset() <= run_.limit;
  }

  /// The batch at the front of `left`; false when something is wrong with it.
  [[nodiscard]] bool print_batch(Bytes& left) {
    BatchView batch;
    if (check_batch(left, batch.header) != BatchState::kWhole) return false;
    batch.bytes = left.first(static_cast<std::size_t>(batch.header.size()));
    auto records = open_records(batch, decompressor_, kDecompressedMax, scratch_);
    if (!records) return false;
    std::optional<std::string_view> value;
    std::int64_t count = 0;
    for (; records->next_value(value); ++count)
      run_.printer.print_plain(value, records->block_end(), out_);
    if (!records->ok()) return false;
    left = left.subspan(batch.bytes.size());
    done_.position += batch.header.size();
    done_.next = batch.header.next_offset();
    done_.records += count;
    return true;
  }

  Run& run_;
  Buffer in_;
  Buffer out_;
  Buffer scratch_;
  Decompressor decompressor_;
  Reached begin_;
  Reached done_;
  bool sound_ = true;
};

}  // namespace

std::int64_t PrintRun::print(RecordStream& stream, Offset limit) {
  if (pause_ > 0) {
    --pause_;
    return 0;
  }
  const Cursor* const cursor = stream.at_next_batch();
  const auto place = cursor != nullptr ? cursor->next_place() : std::nullopt;
  if (!place) return 0;
  pause_ = kPauseTurns;
  const auto st = place->file->stat();
  if (!st || st->size - place->position < kRunBytesMin) return 0;
  const Reached begin{place->position, place->next, 0};
  Run run{*cursor, printer_,        output_, before_write_, place->file,
          limit,   place->position, begin,   begin};
  PrintHand one(run);
  PrintHand other(run);
  Relay().run(one, other);
  const Reached& end = run.printed;
  if (end.position == place->position) return 0;
  stream.go_on(end.position, end.next, end.position - place->position);
  pause_ = 0;
  return end.records;
}

}  // namespace spool
