/// Prints records, marks where each ends in the output, and reads --ack-fd.

#include <algorithm>
#include <unistd.h>

#include <fmt/format.h>

#include "base/long_wait.h"
#include "engine/output_formats/record_output.h"
#include "engine/sinks/stdout/ack_fd.h"
#include "engine/sources/topics/sink.h"

namespace spool {
namespace {

constexpr int kAckPollMs = 50;
/// Longer text is written by the thread that has it in its cache.
constexpr std::size_t kBufferedTextMax = std::size_t{16} << 10;

class StdoutSink final : public Sink {
 public:
  explicit StdoutSink(SinkContext& context)
      : context_(context),
        output_(context.output),
        committer_(context.committer),
        marks_(context.options.group.rule() != CommitRule::kNever),
        mark_each_(marks_ && context.delivery.is_pipe()),
        plain_(context.plain() && !context.options.group.ack_fd && !context.options.unbuffered) {
    if (context.options.group.ack_fd) acks_.emplace(*context.options.group.ack_fd);
    if (context.options.unbuffered) output_.write_directly();
    // Acknowledgements and rebalances must be handled while the reader is behind.
    if (acks_ || mark_each_ || (context.options.group.name && !stdout_is_file()))
      output_.never_block();
    if (mark_each_ && !acks_) output_.watch_pipe();
  }
  bool accepts(const ConsumedPartition& /*p*/) const override { return !output_.congested(); }
  bool idle() const override { return output_.blocks() || output_.failed() || output_.drained(); }
  bool working() const override { return !idle(); }

  bool deliver(ConsumedPartition& p, const RecordView& record, bool bulk) override {
    if (record.value && record.value->size() > kLargeValue) committer_.publish();
    if (!print_record(record_context(p, record, ++context_.records), context_.filter.results(),
                      context_.printer, output_))
      return false;
    context_.counters().write();
    mark(p, record.offset + 1);
    if (!pass_on(context_.options.unbuffered)) return false;
    return !bulk || !plain_ || print_rest_of_batch(p);
  }

  bool accepts_text() const override {
    // count_partly_written() can find the record boundaries only in plain output.
    return (!marks_ || plain_) && !mark_each_ && output_.blocks();
  }
  bool deliver_text(ConsumedPartition& p, std::string_view text, std::int64_t records,
                    Offset next) override {
    context_.records += records;
    context_.counters().write(records);
    mark(p, next, text.size());
    if (text.size() <= kBufferedTextMax || output_.escapes()) {
      output_.text() += text;
      return pass_on(context_.options.unbuffered);
    }
    committer_.publish();
    if (!output_.write_through(text)) return false;
    output_.note_records(context_.records);
    return true;
  }

  Result<void> poll() override {
    if (output_.congested()) (void)pass_on(true);
    output_.note_records(context_.records);
    return acks_ ? read_acks() : Result<void>();
  }
  void prepare_wait(WaitSet& wait) override {
    output_.prepare_wait(wait.fds);
    if (acks_ && !acks_->at_end()) wait.add(acks_->fd());
  }

  Result<void> finish(bool clean) override {
    committer_.publish();
    // The reader may not take the rest until its acknowledgements are taken.
    while (acks_ && pending_signal() == 0 && output_.flush() && !idle()) {
      WaitSet wait{{}, kAckPollMs};
      prepare_wait(wait);
      wait.wait();
      if (const auto read = read_acks(); !read && clean) return read;
    }
    // At a normal end, --commit end commits all that is written, without waiting for the reader.
    if (output_.pipe() != nullptr && context_.options.group.commit == CommitRule::kEnd &&
        pending_signal() == 0)
      output_.pipe()->set_mode(WatchedPipe::Mode::kFlushing);
    if (output_.finish()) {
      if (clean && acks_) TRY(await_acks());
      return clean ? JsonQuery::check_appends() : Result<void>();
    }
    output_.note_records(context_.records);
    context_.counters().set_written(output_.written_records());
    // If this fails too, the next run prints those records again.
    if (context_.options.group.rule() == CommitRule::kWritten) (void)count_partly_written();
    return {};
  }

 private:
  /// The records below `next` end where the output will be after `more` bytes.
  void mark(ConsumedPartition& p, Offset next, std::size_t more = 0) {
    p.delivered = next;
    if (mark_each_) output_.end_record();
    if (marks_)
      committer_.mark(p.id, next,
                      output_.bytes() + static_cast<std::int64_t>(output_.pending() + more));
  }
  /// Marks are published before their bytes, so the committer can map consumed output to offsets.
  bool pass_on(bool now) {
    now = now || output_.pending() >= Output::kFullBytes;
    if (now || committer_.crowded()) committer_.publish();
    return !now || output_.flush();
  }
  /// For records that the loop has not seen.
  void count_printed(std::int64_t records) {
    context_.records += records;
    context_.counters().count_read(records);
    context_.counters().write(records);
  }
  bool print_rest_of_batch(ConsumedPartition& p);
  Result<void> count_partly_written();
  Result<void> read_acks();
  Result<void> await_acks();

  SinkContext& context_;
  Output& output_;
  Committer& committer_;
  const bool marks_;
  const bool mark_each_;  ///< a pipe's reader may stop at any record
  const bool plain_;
  std::optional<AckReader> acks_;
};

bool StdoutSink::print_rest_of_batch(ConsumedPartition& p) {
  RecordIterator* const records = p.rest_of_batch();
  // Offsets are counted rather than read, which is wrong in a compacted batch.
  const bool gaps = p.batch().count != p.batch().last_offset_delta + 1;
  if (records == nullptr || (gaps && context_.options.group.commits())) return true;
  const Offset first = p.delivered;
  Offset next = first;
  std::size_t flush_at = Output::kFullBytes;
  const bool good = print_values(
      *records, context_.printer, output_,
      [&] {
        mark(p, next);
        committer_.publish();
      },
      [&] {
        next += 1;
        const bool is_due = output_.pending() >= flush_at;
        if (mark_each_ || is_due) mark(p, next);
        if (mark_each_ && committer_.crowded()) committer_.publish();
        if (!is_due) return true;
        // A flush leaves the text pending while the reader is behind, and costs system calls all
        // the same. So the next attempt waits for another block of text.
        const bool passed = pass_on(true);
        flush_at = output_.pending() + Output::kFullBytes;
        return passed;
      });
  count_printed(next - first);
  if (good) mark(p, next);
  return good;
}

/// A write failed among records that share one mark. Those that were written whole are consumed.
Result<void> StdoutSink::count_partly_written() {
  const auto torn = committer_.torn();
  ConsumedPartition* const p =
      torn && plain_ && !mark_each_ ? context_.subscription.find(torn->lane) : nullptr;
  if (p == nullptr) return {};
  p->end = std::min(p->end, p->delivered);
  TRY(p->open(std::max(torn->from, p->start), Access::kMerged, 1));
  for (std::int64_t left = torn->bytes;;) {
    TRY_ASSIGN(const bool got, p->next());
    if (!got) return {};
    left -= std::ssize(p->record().value.value_or(context_.printer.null_marker())) + 1;
    if (left < 0) return {};
    committer_.done(p->id, p->record().offset + 1);
  }
}

Result<void> StdoutSink::read_acks() {
  TRY_ASSIGN(const auto acks, acks_->read());
  if (!acks.empty()) context_.activity_ms = steady_ms();
  for (const auto& [at, offset] : acks) {
    ConsumedPartition* const p = context_.subscription.find(at);
    if (p == nullptr || offset < p->start) continue;  // from an earlier assignment
    if (offset >= p->delivered) {
      if (offset < context_.subscription.delivered_before(at)) continue;
      return fail(Errc::kInvalid, fmt::format("--ack-fd: {} {} {} was not printed yet", at.topic,
                                              at.partition.value(), offset.value()));
    }
    p->processed = std::max(p->processed, offset + 1);
    committer_.done(p->id, p->processed);
    context_.subscription.consume_skipped(*p);
  }
  return {};
}

Result<void> StdoutSink::await_acks() {
  // The reader may wait for end of file before its last acknowledgement. A regular file stays open,
  // because each commit syncs it.
  if (!stdout_is_file()) ::close(STDOUT_FILENO);
  context_.activity_ms = steady_ms();
  const auto& timeout = context_.engine.timeout_ms;
  const LongWait waiting("the last acknowledgements on --ack-fd", Level::kRoutine);
  for (;;) {
    TRY(read_acks());
    TRY(committer_.commit_now());
    const auto open = std::ranges::count_if(context_.subscription.partitions(), [](const auto& p) {
      return p.owned() && p.in_flight();
    });
    if (open == 0) return {};
    const bool ended = acks_->at_end();
    if (ended || (timeout && steady_ms() - context_.activity_ms >= *timeout))
      return fail(ended ? Errc::kCancelled : Errc::kTimeout,
                  fmt::format("--ack-fd {}, and {} partition{} not fully acknowledged",
                              ended ? "ended" : "timed out", open, open == 1 ? " is" : "s are"));
    if (pending_signal() != 0) return {};
    WaitSet wait{{}, kAckPollMs};
    wait.add(signal_fd());
    wait.add(acks_->fd());
    wait.wait();
  }
}

}  // namespace

std::unique_ptr<Sink> make_stdout_sink(SinkContext& context) {
  return std::make_unique<StdoutSink>(context);
}

}  // namespace spool
