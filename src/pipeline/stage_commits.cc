#include "pipeline/stage_commits.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/user_file.h"
#include "base/check.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

/// No topic can have this name.
const TopicPartition kResultsSource{"@results", PartitionId(0)};
/// The checksum of a record that was set aside before the program. If a broker has refused it, the
/// next run does not know that, and sends it in another form.
constexpr std::uint64_t kAnyRecord = 0;
/// A later checkpoint replaces the last of so many.
constexpr std::size_t kDeferredMax = 3;

bool seals(Producer& target) {
  return target.resume_file() != nullptr && target.directory() != nullptr;
}

Fs& fs_of(Producer& target) {
  return seals(target) && target.resume_file()->options.fs != nullptr
             ? *target.resume_file()->options.fs
             : posix_fs();
}

}  // namespace

StageCommits::StageCommits(Producer& target, InputQueue& queue, const std::string& scratch_dir)
    : held(fs_of(target),
           seals(target) ? behind_links(target.resume_file()->options.path) + kResultsSuffix : "",
           scratch_dir, [&target] { return target.await_checkpoint(); }),
      target_(target),
      queue_(queue),
      file_(target.resume_file()) {}

Result<std::unique_ptr<StageCommits>> StageCommits::open(Producer& target, InputQueue& queue,
                                                         const std::string& scratch_dir) {
  std::unique_ptr<StageCommits> out(new StageCommits(target, queue, scratch_dir));
  if (out->file_ != nullptr) TRY(out->load());
  return out;
}

Result<void> StageCommits::load() {
  std::vector<ResumePoint::Source>& sources = file_->next.sources;
  program_ = file_->next.program.value_or(ResumePoint::Program());
  const auto results = std::ranges::find(sources, kResultsSource, &ResumePoint::Source::at);
  if (results != sources.end()) {
    results_ = static_cast<std::int32_t>(results - sources.begin());
    TRY_ASSIGN(const auto note, held.load());
    const auto sealed = parse_resume_state(note.value_or(""), held.path(), file_->options.kind);
    // Otherwise a checkpoint has passed them, or they belong to another job.
    if (sealed && sealed->done.program && sealed->done.sources.size() == 1 &&
        sealed->done.sources.front().producer_id == results->producer_id &&
        sealed->done.sources.front().next == results->next) {
      program_ = *sealed->done.program;
      sealed_topics_ = sealed->done.notes;
    } else {
      held.clear();
    }
  }
  for (const auto& [source, last] : program_.processed) {
    if (source >= std::ssize(sources))
      return fail(Errc::kConflict, fmt::format("'{}' is damaged", file_->options.path));
    if (!is_replay()) unverified_.insert(source);
  }
  if (!is_replay()) return {};
  advance_sources(sources);
  program_.processed.clear();
  return {};
}

Result<void> StageCommits::start() {
  if (file_ == nullptr) return {};
  if (seals(target_) && results_ < 0) {
    TRY_ASSIGN(results_, file_->add_source(kResultsSource, std::nullopt, Offset(0)));
  }
  saved_ = {file_->next.sources, file_->next.notes};
  if (results_ < 0) return {};
  const auto unsaved = [&](std::int32_t source) {
    const auto last = topics.front()->stored_ahead(source, std::nullopt);
    return last.value_or(Offset(-1)) + 1 - file_->source(source).next;
  };
  for (std::int32_t source = 0; source < std::ssize(saved_.sources); ++source)
    if (source != results_ && unsaved(source) > 0)
      return fail(Errc::kConflict,
                  fmt::format("the {} with '{}' was interrupted, and had no --exec; finish it "
                              "without a program",
                              job_of(file_->options.kind), file_->options.path));
  if (sealed_topics_) {
    std::vector<TopicProducer*> to;
    for (const std::string& name : *sealed_topics_) {
      TRY_ASSIGN(to.emplace_back(), name == "-" ? nullptr : target_.open_topic(name));
    }
    TRY(send(to));
  }
  if (const std::int64_t count = unsaved(results_); count > 0) {
    TRY(file_->decide(fmt::format("the target has {} results that the file does not know, and '{}' "
                                  "is missing or has others",
                                  count, held.path()),
                      "process their records again, so that those results may be repeated", ""));
    file_->source(results_).next = file_->source(results_).next + count;
  }
  return sealed_topics_ ? save(Producer::Save::kNow) : Result<void>();
}

std::optional<Offset> StageCommits::processed(std::int32_t source) const {
  const auto found = program_.processed.find(source);
  return found == program_.processed.end() ? std::nullopt : std::optional(found->second.offset);
}

std::int64_t StageCommits::count_processed() const {
  std::int64_t sum = 0;
  for (std::int32_t source = 0; source < std::ssize(saved_.sources); ++source)
    if (source != results_)
      sum +=
          std::max(file_->source(source).next, processed(source).value_or(Offset(-1)) + 1).value();
  return sum;
}

Result<bool> StageCommits::verify(const ProducerRecord& record, const std::string* file) {
  if (!unverified_.contains(record.origin.source)) return false;
  const Witness last = program_.processed.at(record.origin.source);
  if (record.origin.offset != last.offset) return record.origin.offset < last.offset;
  unverified_.erase(record.origin.source);
  if (last.value == kAnyRecord || last.value == record_checksum(record.key, record.value))
    return true;
  TRY(file_->decide(
      fmt::format("the first {} records of '{}' were processed, but the last of them "
                  "is now another one, so lines before it were added, removed or changed",
                  last.offset.value() + 1, file != nullptr ? *file : ""),
      "", "continue after that many records"));
  return true;
}

std::string StageCommits::mark_of(const TopicPartition& at) const {
  const auto found = program_.marks.find(at);
  return found == program_.marks.end() ? std::string() : found->second;
}

Result<void> StageCommits::seal() {
  ResumeState note;
  note.kind = file_->options.kind;
  note.done.sources = {file_->source(results_)};
  note.done.program = program_;
  for (const TopicProducer* topic : topics)
    note.done.notes.push_back(aside != nullptr && topic == topics.back() ? "-" : topic->name());
  return held.seal(format_resume_state(note));
}

Result<void> StageCommits::send_aside() {
  bool any = false;
  TRY(held.each([&](const QueuedHead& head, const ProducerRecord& record) -> Result<void> {
    if (head.topic + 1 != std::ssize(topics)) return {};
    any = true;
    (void)topics.back()->send(PartitionId(head.partition), record);  // the checkpoint fails too
    return {};
  }));
  return any ? aside->checkpoint(Producer::Save::kNow) : Result<void>();
}

/// Leaves out the results whose topic is null.
Result<void> StageCommits::send(const std::vector<TopicProducer*>& to) {
  Offset* const number = results_ >= 0 ? &file_->source(results_).next : nullptr;
  const bool traces = number == nullptr && target_.directory() == nullptr;
  std::pair<int, const InputQueue::Lane*> lane{-1, nullptr};
  const auto send_one = [&](const QueuedHead& head, ProducerRecord& record) -> Result<void> {
    TopicProducer* const topic = to.at(static_cast<std::size_t>(head.topic));
    if (topic == nullptr) return {};
    if (number != nullptr) record.origin = {results_, std::exchange(*number, *number + 1)};
    if (traces) {
      if (lane.first != head.source) lane = {head.source, &lane_of(head.source)};
      record.origin = lane.second->origin_of(Offset(head.offset));
    }
    if (topic->send(PartitionId(head.partition), record)) return {};
    TRY(target_.finish());
    return fail(Errc::kCancelled, "cancelled");
  };
  TRY(held.each(send_one));
  held.clear();
  return {};
}

Result<void> StageCommits::commit(const PartitionOffsets& offsets,
                                  const Consumer::CommitTarget& target) {
  const auto note = [&](const RecordOrigin& origin, const RecordView& record, bool bad) {
    const std::uint64_t sum =
        is_replay() ? source_checksum(record) : record_checksum(record.key, record.value);
    program_.processed[origin.source] = {origin.offset, bad ? kAnyRecord : sum};
  };
  for (const auto& [at, next] : offsets) {
    if (file_ != nullptr) InputQueue::each_last(queue_.lanes.at(at), next, note);
    if (target.metadata.empty()) program_.marks.erase(at);
    if (!target.metadata.empty()) program_.marks[at] = target.metadata;
  }
  if (target.transaction != nullptr && !held.empty()) {
    std::vector<TopicProducer*> to = topics;
    if (aside != nullptr) TRY(send_aside());
    if (aside != nullptr) to.back() = nullptr;
    // The commit point in a directory. It must precede forget_passed(), because a rerun starts
    // from the checkpoint that the file has now.
    if (results_ >= 0) TRY(seal());
    TRY(send(to));
  }
  for (const auto& [at, next] : offsets)
    queue_.drop(queue_.lanes.at(at), next);
  return file_ != nullptr ? save(Producer::Save::kBeside) : Result<void>();
}

void StageCommits::defer_checkpoint() {
  Checkpoint now;
  if (file_ != nullptr) now = {file_->next.sources, file_->next.notes};
  for (const auto& [at, lane] : queue_.lanes)
    now.ends.push_back(lane.end);
  if (!deferred_.empty() && (deferred_.size() >= kDeferredMax || deferred_.back().ends == now.ends))
    deferred_.pop_back();
  deferred_.push_back(std::move(now));
}

Result<void> StageCommits::add_note(const std::string& text) {
  if (file_ == nullptr || (!file_->next.notes.empty() && file_->next.notes.back() == text))
    return {};
  file_->next.notes.push_back(text);
  saved_.notes.push_back(text);
  for (Checkpoint& checkpoint : deferred_)
    checkpoint.notes.push_back(text);
  TRY(save(Producer::Save::kBeside));
  return target_.await_checkpoint();
}

bool StageCommits::has_due_checkpoint() const {
  return !deferred_.empty() &&
         std::ranges::equal(queue_.lanes, deferred_.front().ends, [](const auto& lane, Offset end) {
           return lane.second.committed >= end;
         });
}

/// A replay can start at any offset, so its checkpoint says all.
void StageCommits::advance_sources(std::vector<ResumePoint::Source>& sources) const {
  for (const auto& [number, last] : program_.processed)
    if (ResumePoint::Source& source = sources.at(static_cast<std::size_t>(number));
        source.next <= last.offset) {
      source.next = last.offset + 1;
      source.last = last;
    }
}

void StageCommits::forget_passed() {
  std::erase_if(program_.processed, [&](const auto& entry) {
    const auto& [source, last] = entry;
    if (last.offset >= saved_.sources.at(static_cast<std::size_t>(source)).next) return false;
    if (unverified_.erase(source) > 0)
      file_->notice(
          fmt::format("warning: a file was replaced or cut after an interrupted run had "
                      "processed {} of its records; their results stay",
                      last.offset.value() + 1));
    return true;
  });
}

Result<void> StageCommits::save(Producer::Save save) {
  for (; has_due_checkpoint(); deferred_.pop_front())
    saved_ = std::move(deferred_.front());
  if (file_ == nullptr) return target_.checkpoint(save);
  ResumePoint& next = file_->next;
  if (results_ >= 0)
    saved_.sources.at(static_cast<std::size_t>(results_)) = file_->source(results_);
  if (is_replay()) advance_sources(saved_.sources);
  if (!is_replay()) forget_passed();
  next.program = program_;
  if (is_replay()) next.program->processed.clear();
  const bool last = save == Producer::Save::kLast;
  const bool settled =
      last && !is_ahead() && program_.marks.empty() && queue_.records() == 0 && !unfinished;
  if (settled) next.program.reset();
  const bool ended = std::exchange(file_->ended, file_->ended && last && deferred_.empty());
  std::swap(next.sources, saved_.sources);
  std::swap(next.notes, saved_.notes);
  const auto done = target_.checkpoint(save);
  std::swap(next.sources, saved_.sources);
  std::swap(next.notes, saved_.notes);
  file_->ended = ended;
  if (done && last) held.remove();
  return done;
}

}  // namespace spool
