#include "log/record_stream.h"

#include <fmt/format.h>

#include "log/find_batch.h"
#include "log/lookup.h"

namespace spool {

namespace {

constexpr std::size_t kScratchKeep = std::size_t{4} << 20;

}  // namespace

RecordStream::RecordStream(const LogEnv& env, const PartitionPlace& place, Offset from,
                           const Options& options)
    : options_(options),
      cursor_(env, place, std::min(from, options.open_from.value_or(from)), options.chunk_bytes,
              options.executor),
      filter_(env, place),
      position_(from) {}

Result<RecordStream::Step> RecordStream::next() {
  for (;;) {
    if (records_) {
      // At its end, and after a failure, the iterator gives nothing however often it is asked.
      while ((record_ = records_->next()) != nullptr) {
        if (record_->offset < position_) continue;  // before the start, or there twice
        position_ = record_->offset + 1;
        return Step::kRecord;
      }
      const bool good = records_->ok();
      records_.reset();
      scratch_.shrink(kScratchKeep);
      if (!good) return bad_content(Error{Errc::kCorrupt, 0, "its records are malformed"});
      position_ = std::max(position_, batch().next_offset());
    }
    if (failure_) return fail(*std::exchange(failure_, std::nullopt));
    if (!held_) {
      TRY_ASSIGN(const Cursor::Step step, cursor_.next());
      if (step == Cursor::Step::kEnd) {
        position_ = std::max(position_, cursor_.next_offset());
        return Step::kEnd;
      }
      bytes_ += cursor_.batch().header.size();
    }
    TRY_ASSIGN(const auto stop, open_batch());
    if (stop) return *stop;
  }
}

Result<TransactionFilter::Verdict> RecordStream::verdict(const BatchHeader& header) {
  if (header.control() ? options_.control : !options_.read_committed)
    return TransactionFilter::Verdict::kDeliver;
  return filter_.judge(header, cursor_.remote_segment());
}

/// Decides about the cursor's batch; opens it when its records are to be given out.
Result<std::optional<RecordStream::Step>> RecordStream::open_batch() {
  const BatchHeader& h = batch();
  held_ = true;  // until it is decided: after an error it is asked again
  TRY_ASSIGN(const auto decided, verdict(h));
  if (decided == TransactionFilter::Verdict::kUndecided) {
    position_ = std::max(position_, h.base_offset);
    return std::optional(Step::kUndecided);
  }
  held_ = false;
  if (decided == TransactionFilter::Verdict::kDrop || h.next_offset() <= position_) {
    position_ = std::max(position_, h.next_offset());
    return std::optional<Step>();
  }
  auto opened = open_records(cursor_.batch(), decompressor_, kDecompressedBytesMax, scratch_);
  if (!opened) return bad_content(opened.error());
  records_ = std::move(*opened);
  // What is decompressed stands in the scratch: a large batch need not be there twice.
  if (h.codec() != Codec::kNone && cursor_.batch().bytes.size() > kScratchKeep) cursor_.release();
  return std::optional<Step>();
}

Unexpected RecordStream::bad_content(const Error& why) {
  bad_content_ = true;
  return content_error(cursor_, why);
}

/// Whether the batch at hand is done with.
bool RecordStream::leave_batch() {
  if (held_ || failure_ || bad_content_ || !between_batches()) return false;
  if (!records_) return true;
  if (records_->next() != nullptr || !records_->ok())
    return false;  // next() will say what is wrong
  position_ = std::max(position_, batch().next_offset());
  records_.reset();
  return true;
}

bool RecordStream::add_to_run(const BatchHeader& header, Offset end, BatchRun& run) {
  using Verdict = TransactionFilter::Verdict;
  if (cursor_.has_gone() || !BatchRun::admits(header, position_, end)) return false;
  const Verdict decided = header.transactional() || header.control()
                              ? verdict(header).value_or(Verdict::kUndecided)
                              : Verdict::kDeliver;
  if (decided == Verdict::kUndecided) return false;
  run.add(header, decided == Verdict::kDeliver);
  position_ = header.next_offset();
  return true;
}

/// Reads from the open segment straight into the run, as far as the headers are plainly in order.
[[gnu::flatten]] void RecordStream::read_unverified(Offset end, BatchRun& run) {
  const auto place = cursor_.next_place();
  if (!place || place->next != position_ || cursor_.remote_segment() != nullptr) return;
  const auto read = [&](std::int64_t bytes) {
    run.bytes.resize(static_cast<std::size_t>(bytes) + kBatchHeaderBytes);
    const auto got = place->file->read_at(run.bytes.mutable_bytes(), place->position);
    return run.bytes.bytes().first(got.value_or(0));
  };
  Bytes left = read(0);
  const BatchHeader first =
      left.size() == kBatchHeaderBytes ? BatchHeader::decode(left.data()) : BatchHeader();
  if (first.plausible() && BatchRun::admits(first, position_, end)) {
    // Neighbours have about the same size, so little is read in vain.
    const std::int64_t wanted = std::min(run.room, BatchRun::kBytes / BatchRun::expansion(first));
    left = read(std::max(first.size(), wanted - wanted % first.size()));
  }
  std::int64_t whole = 0;
  while (left.size() >= kBatchHeaderBytes && !run.full()) {
    const BatchHeader h = BatchHeader::decode(left.data());
    if (!h.plausible() || h.size() > std::ssize(left) || !cursor_.accepts(h, position_)) break;
    left = left.subspan(static_cast<std::size_t>(h.size()));
    if (offset_grown(place->file, h, place->position + whole + h.size(), position_, left) ||
        !add_to_run(h, end, run))
      break;
    whole += h.size();
  }
  run.bytes.resize(static_cast<std::size_t>(whole));
  if (whole == 0) return;
  run.verified = false;
  bytes_ += whole;
  cursor_.go_on(place->position + whole, position_);
}

void RecordStream::next_run(Offset end, BatchRun& run) {
  if (!leave_batch()) return;
  read_unverified(end, run);
  if (!run.batches.empty()) return;
  while (!run.full() && position_ < end) {
    const auto step = cursor_.next();
    if (!step) failure_ = step.error();
    if (step != Cursor::Step::kBatch) return;
    bytes_ += batch().size();
    held_ = !add_to_run(batch(), end, run);
    if (held_) return;
    run.bytes.append(cursor_.batch().bytes);
  }
}

void RecordStream::park() {
  if (!leave_batch()) return;
  scratch_.shrink(0);
  decompressor_ = {};  // zstd keeps a window as large as the batch
  cursor_.park();
  filter_.park();
}

void RecordStream::skip_damage() {
  if (!bad_content_) {
    cursor_.skip_damage();
    position_ = std::max(position_, cursor_.next_offset());
    return;
  }
  bad_content_ = false;
  position_ = std::max(position_, batch().next_offset());
}

}  // namespace spool
