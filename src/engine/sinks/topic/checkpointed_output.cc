#include "engine/sinks/topic/checkpointed_output.h"

#include <algorithm>
#include <sys/statvfs.h>

#include <fmt/format.h>

#include "base/check.h"
#include "base/text_file.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

constexpr std::string_view kOtherKeysNote = "other-keys";
/// Once so many checkpoints are deferred, a further one replaces the newest.
constexpr std::size_t kDeferredMax = 3;
constexpr std::size_t kWindowMax = std::size_t{24} << 20;
/// On a cluster a window is one transaction, so it is sized to commit in kWindowCommitMs.
constexpr std::size_t kWindowMin = std::size_t{32} << 10;
constexpr std::size_t kWindowFirst = std::size_t{256} << 10;
constexpr std::int64_t kWindowCommitMs = 2000;
/// A part of a large output is committed after so long.
constexpr std::int64_t kPartMs = 500;
constexpr std::size_t kPartCheckBytes = std::size_t{8} << 10;
/// Results without keys move on to another partition after about a batch.
constexpr std::size_t kRotateBytes = std::size_t{1} << 20;
/// A larger file of results is not kept for the next commit.
constexpr std::int64_t kResultsKeptMax = std::int64_t{64} << 20;

/// The results of a window wait in a file, which must not take the space that storing them needs.
std::size_t window_for_disk(const ResumeFile* file) {
  constexpr std::size_t kShareOfFreeSpace = 8;
  struct statvfs disk{};
  if (file == nullptr || ::statvfs(parent_path(file->options.path).c_str(), &disk) != 0)
    return kWindowMax;
  return std::clamp<std::size_t>(disk.f_bavail * disk.f_frsize / kShareOfFreeSpace, kWindowMin,
                                 kWindowMax);
}

bool always_seals(Producer& target) {
  return target.resume_file() != nullptr && target.directory() != nullptr;
}

/// Returns whether the results of an earlier run are numbered, as they are in a directory.
bool has_numbered_results(const ResumeFile& file) {
  return !file.is_for_cluster() || !file.target().unsaved.empty();
}

HeldResults held_results_for(Producer& target, Backend& backend, bool in_parts) {
  const ResumeFile* const file = target.resume_file();
  const auto may_have_sealed = [](const ResumeFile& earlier) {
    const auto& program = earlier.input().program;
    return !earlier.target().unsaved.empty() || (program && program->held);
  };
  const bool named =
      always_seals(target) || (file != nullptr && (in_parts || may_have_sealed(*file)));
  HeldResults out(named ? file->fs() : posix_fs(), named ? file->results_path() : "",
                  backend.scratch_dir(), [&target] { return target.await_checkpoint(); });
  out.writes_back = always_seals(target);
  if (named) out.mirror = file->mirror();
  return out;
}

/// The counters are kept for more commits than can be unsaved at once.
constexpr std::size_t kCountsKept = 4;

}  // namespace

CheckpointedOutput::CheckpointedOutput(Producer& target, InputQueue& queue, Backend& backend,
                                       bool piped, const EngineContext& engine,
                                       ResultRefusal& refusal)
    : target_(target),
      queue_(queue),
      engine_(engine),
      refusal_(refusal),
      file_(target.resume_file()),
      piped_(piped),
      adapts_window_(file_ != nullptr && backend.store() == nullptr && !piped),
      window_bytes_(adapts_window_ ? kWindowFirst : window_for_disk(file_)),
      held_(held_results_for(target, backend, piped || refusal.seals_first)) {}

Result<void> CheckpointedOutput::load_sealed() {
  const auto partly_stored = std::exchange(program_.held, std::nullopt);
  if (held_.path().empty() || (!results_source_ && !partly_stored)) return {};
  TRY_ASSIGN(const auto note, held_.load());
  const auto sealed = parse_resume_state(note.value_or(""), held_.path(), file_->options.kind);
  Parts parts{file_->input()};
  parts.before.program = program_;
  // The results are not pending if a checkpoint has passed them, or they belong to another job.
  bool pending = sealed && sealed->done.input.program;
  if (pending) {
    parts.sealed = *sealed->done.input.program;
    if (!parts.sealed.held) parts.sealed.held = InputProgress::Held{0, *held_.seal_id()};
  }
  if (partly_stored) {
    parts.stored = partly_stored->stored;
    pending = pending && partly_stored->seal == parts.sealed.held->seal;
    if (!pending)
      TRY(file_->decide(
          fmt::format("the target has only a part of the output of --pipe, and '{}' with the rest "
                      "is missing or has other results",
                      held_.path()),
          "run the command again, so that this part is repeated", ""));
  } else {
    pending = pending && sealed->done.input.sources.size() == 1 &&
              sealed->done.input.sources.front().producer_id == results().producer_id &&
              sealed->done.input.sources.front().next == results().next;
  }
  if (!pending) {
    held_.clear();
    if (!note) held_.remove();  // it may have filled the disk
    return {};
  }
  parts_ = std::move(parts);
  program_ = *sealed->done.input.program;
  program_.held.reset();
  held_input_records_ = sealed->done.target.count;
  sealed_topics_.emplace(sealed->done.input.notes.begin(), sealed->done.input.notes.end());
  return {};
}

Result<void> CheckpointedOutput::load() {
  CHECK(phase_ == Phase::kNew);
  phase_ = Phase::kRecovered;
  if (file_ == nullptr) return {};
  for (std::string_view note : file_->input().notes)
    if (take_field(note) == kOtherKeysNote) {
      KeyMismatch& known = key_mismatches_[std::string(take_field(note))];
      known = std::max(known, parse_key_mismatch(note));
    }
  auto& sources = file_->input().sources;
  program_ = file_->input().program.value_or(InputProgress::Program());
  if (const std::int32_t source = file_->input().results_source();
      source >= 0 && has_numbered_results(*file_))
    results_source_ = source;
  TRY(load_sealed());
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

Result<void> CheckpointedOutput::start(Targets targets) {
  CHECK(phase_ == Phase::kRecovered);
  phase_ = Phase::kStarted;
  targets_ = std::move(targets);
  for (const ResultRoute& route : targets_.routes)
    if (std::ranges::count(topics_, route.topic) == 0) topics_.push_back(route.topic);
  if (targets_.dead_letters != nullptr) topics_.push_back(targets_.dead_letters);
  if (file_ == nullptr) return {};
  auto stored = store_sealed();
  if (!stored && target_.refused())
    stored = fail(stored.error().at(fmt::format("a result that is held in '{}'", held_.path())));
  return remember_status(stored);
}

Result<void> CheckpointedOutput::store_sealed() {
  if (always_seals(target_) && !results_source_) results_source_ = file_->add_results_source();
  saved_ = file_->input();
  const auto unsaved = [&](std::int32_t source) {
    const auto last = topics_.front()->stored_ahead(source, std::nullopt);
    return last.value_or(Offset(-1)) + 1 - file_->source(source).next;
  };
  for (std::int32_t source = 0; source < std::ssize(saved_.sources); ++source)
    if (source != results_source_ && unsaved(source) > 0)
      return fail(Errc::kConflict,
                  fmt::format("the {} with '{}' was interrupted, and had no program",
                              job_of(file_->options.kind), file_->options.path),
                  {"finish it without a program"});
  std::int64_t dead_letter_count = 0;
  if (sealed_topics_) {
    std::vector<TopicProducer*> to;
    for (const std::string& name : *sealed_topics_) {
      TRY_ASSIGN(to.emplace_back(), name == "-" ? nullptr : target_.open_topic(name));
    }
    if (!results_source_ || file_->is_for_cluster())
      TRY(save_part(Producer::Save::kNow));  // this starts a cluster's first epoch
    if (tolerates_refusals()) TRY(remove_refused(to));
    TRY_ASSIGN(dead_letter_count, count_dead_letters(to));
    sealed_first_ = true;
    TRY(send(to));
  }
  if (const std::int64_t count = results_source_ ? unsaved(*results_source_) : 0; count > 0) {
    TRY(file_->decide(fmt::format("the target has {} results that the file does not know, and '{}' "
                                  "is missing or has others",
                                  count, held_.path()),
                      "process their records again, so that those results may be repeated", ""));
    results().next = results().next + count;
  }
  if (!sealed_topics_) return {};
  TRY(save(Producer::Save::kNow));
  count_sealed(dead_letter_count);
  return {};
}

std::optional<Offset> CheckpointedOutput::processed(std::int32_t source) const {
  const auto found = program_.processed.find(source);
  return found == program_.processed.end() ? std::nullopt : std::optional(found->second.offset);
}

std::int64_t CheckpointedOutput::count_processed() const {
  std::int64_t sum = 0;
  for (std::int32_t source = 0; source < std::ssize(saved_.sources); ++source)
    if (!file_->source(source).is_results)
      sum +=
          std::max(file_->source(source).next, processed(source).value_or(Offset(-1)) + 1).value();
  return sum;
}

Result<void> CheckpointedOutput::verify(const InputSource& source, std::uint64_t checksum) {
  const Witness last = program_.processed.at(source.origin.source);
  unverified_.erase(source.origin.source);
  if (last.value == kAnyRecord || checksum == kAnyRecord || last.value == checksum) return {};
  TRY(file_->decide(
      fmt::format("the first {} records of '{}' were processed, but the last of them "
                  "is now another one, so lines before it were added, removed or changed",
                  last.offset.value() + 1, source.file->name),
      "", "continue after that many records"));
  return {};
}

void CheckpointedOutput::poll() {
  target_.poll();
  if (!flushed_) flushed_ = target_.flush();
  if (status_ && target_.failed()) remember_status(target_.finish());
}

QueuedHead CheckpointedOutput::head_for(TopicProducer& topic, PartitionId partition,
                                        const RecordOrigin& origin, std::size_t bytes) {
  if ((unrotated_bytes_ += bytes) >= kRotateBytes) {
    unrotated_bytes_ = 0;
    topic.rotate();
  }
  return {.offset = origin.offset.value(),
          .source = origin.source,
          .partition = partition.value(),
          .topic = static_cast<std::int32_t>(std::ranges::find(topics_, &topic) - topics_.begin())};
}

Result<void> CheckpointedOutput::add_lines(TopicProducer& topic, PartitionId partition,
                                           const ResultLines& lines) {
  QueuedHead head = head_for(topic, partition, lines.first, lines.text.size());
  head.timestamp = lines.timestamp.value();
  return held_.add_lines(head, lines.text);
}

void CheckpointedOutput::discard() {
  held_.clear();
  // The results may have filled the disk. Those that were sealed before them are stored by now.
  if (piped_ && status_ && remember_status(target_.await_checkpoint())) held_.remove();
}

std::string CheckpointedOutput::seal_note(const std::vector<TopicProducer*>& to,
                                          const InputProgress::Program& program) const {
  ResumeState note;
  note.kind = file_->options.kind;
  if (results_source_) note.done.input.sources = {results()};
  note.done.input.program = program;
  note.done.target.count = held_input_records_;
  for (const TopicProducer* topic : to) {
    const bool is_separate =
        targets_.dead_letter_producer != nullptr && topic == targets_.dead_letters;
    note.done.input.notes.push_back(topic == nullptr || is_separate ? "-" : topic->name());
  }
  return format_resume_state(note);
}

Result<void> CheckpointedOutput::begin_separate_dead_letters() {
  if (file_ == nullptr) return {};
  TRY(target_.await_checkpoint());
  return file_->begin_dead_letters();
}

Result<void> CheckpointedOutput::send_separate_dead_letters() {
  bool any = false;
  TRY(held_.each([&](const QueuedHead& head, const ProducerRecord& record) -> Result<void> {
    if (head.topic + 1 != std::ssize(topics_)) return {};
    if (!std::exchange(any, true)) TRY(begin_separate_dead_letters());
    // If this fails, so does the checkpoint below.
    (void)topics_.back()->send(PartitionId(head.partition), record);
    return {};
  }));
  return any ? targets_.dead_letter_producer->checkpoint({}, Producer::Save::kNow) : Result<void>();
}

Result<void> CheckpointedOutput::save_part(Producer::Save save) {
  if (!held_.seal_id()) TRY(seal());
  InputProgress::Program& program = *parts_->before.program;
  if (is_replay()) program.processed.clear();
  program.held = parts_->sealed.held.value_or(InputProgress::Held{0, *held_.seal_id()});
  program.held->stored = parts_->stored;
  return save_as(parts_->before, save);
}

CheckpointedOutput::Origin CheckpointedOutput::choose_origin() const {
  if (results_source_) return Origin::kResultNumber;
  if (sealed_first_) return Origin::kHeldPosition;
  return target_.directory() == nullptr && !piped_ && !parts_ ? Origin::kInputOffset
                                                              : Origin::kNone;
}

Result<void> CheckpointedOutput::send_entry(TopicProducer& topic, const QueuedHead& head,
                                            ProducerRecord& record, std::int64_t position) {
  switch (origin_) {
    case Origin::kNone:
      break;
    case Origin::kResultNumber:
      record.origin = {*results_source_, results().next};
      break;
    case Origin::kInputOffset:
      record.origin = queue_[head.source].origin_of(Offset(head.offset));
      break;
    case Origin::kHeldPosition:
      // A block has fewer lines than bytes, so its lines get different origins too.
      record.origin.offset = Offset(position);
      break;
  }
  const bool is_numbered = origin_ == Origin::kResultNumber;
  const std::int64_t before = is_numbered ? topic.sent() : 0;
  const auto send_now = [to = &topic, partition = PartitionId(head.partition),
                         lines = head.key_bytes == QueuedHead::kLines](const ProducerRecord& r) {
    return lines ? send_lines(*to, partition, {*r.value, r.timestamp, r.origin})
                 : to->send(partition, r);
  };
  const bool sent = deferred_results_ != nullptr && deferred_results_->is_active()
                        ? deferred_results_->add(record, send_now)
                        : send_now(record);
  if (is_numbered) results().next = record.origin.offset + (topic.sent() - before);
  if (sent) return {};
  TRY(target_.finish());
  return fail(Errc::kCancelled, "cancelled");
}

Result<void> CheckpointedOutput::send(const std::vector<TopicProducer*>& to) {
  origin_ = choose_origin();
  std::int64_t stored_before = parts_ ? parts_->stored : 0;
  std::int64_t next_position = 0;
  std::int64_t part_ms = steady_ms();
  std::size_t unchecked_bytes = 0;
  TRY(held_.each([&](const QueuedHead& head, ProducerRecord& record) -> Result<void> {
    const std::int64_t position = next_position;
    next_position += static_cast<std::int64_t>(head.bytes());
    if (stored_before-- > 0) return {};
    if (parts_ && unchecked_bytes >= std::min(kPartCheckBytes, engine_.part_bytes)) {
      if (std::exchange(unchecked_bytes, 0) >= engine_.part_bytes ||
          target_.checkpoint_due(steady_ms() - part_ms >= kPartMs)) {
        TRY(save_part(Producer::Save::kBeside));
        part_ms = steady_ms();
      }
    }
    unchecked_bytes += head.bytes();
    if (parts_) ++parts_->stored;
    if (head.partition == kGap && results_source_) results().next = results().next + 1;
    TopicProducer* const topic = to.at(static_cast<std::size_t>(head.topic));
    return topic == nullptr ? Result<void>() : send_entry(*topic, head, record, position);
  }));
  held_.clear();
  parts_.reset();
  return {};
}

Result<void> CheckpointedOutput::advance(const InputPositions& positions,
                                         const std::string& metadata) {
  CHECK(phase_ == Phase::kStarted);
  if (targets_.before_commit) TRY(targets_.before_commit());
  for (const auto& [id, next] : positions) {
    if (file_ != nullptr)
      queue_.each_last(id, next, [&](const RecordOrigin& origin, std::uint64_t checksum) {
        program_.processed[origin.source] = {origin.offset, checksum};
      });
    if (metadata.empty()) program_.metadata.erase(queue_[id].at);
    if (!metadata.empty()) program_.metadata[queue_[id].at] = metadata;
  }
  return {};
}

Result<void> CheckpointedOutput::save_positions(const InputPositions& positions) {
  for (const auto& [id, next] : positions)
    queue_.drop(id, next);
  return file_ != nullptr ? save(Producer::Save::kBeside) : Result<void>();
}

Result<void> CheckpointedOutput::store(const InputPositions& positions) {
  remember_counts();
  const std::int64_t bytes = held_.bytes();
  const bool can_store_parts = file_ != nullptr && !target_.is_transactional();
  if (bytes > 0 && can_store_parts && (piped_ || refusal_.seals_first)) {
    parts_ = Parts{saved_};
    parts_->before.program = program_;
  }
  TRY(advance(positions, {}));
  if (bytes > 0) {
    std::vector<TopicProducer*> to = topics_;
    if (targets_.dead_letter_producer != nullptr) TRY(send_separate_dead_letters());
    if (targets_.dead_letter_producer != nullptr) to.back() = nullptr;
    // This is the commit point in a directory. It must precede forget_checkpointed(), because a
    // rerun starts from the checkpoint that the file has now.
    if (always_seals(target_)) TRY(seal());
    sealed_first_ = parts_ && refusal_.seals_first;
    if (sealed_first_) TRY(save_part(Producer::Save::kNow));
    TRY(send(to));
  }
  TRY(save_positions(positions));
  if (bytes <= kResultsKeptMax) return {};
  TRY(target_.await_checkpoint());
  held_.remove();
  return {};
}

Result<ProgramOutput::Commit> CheckpointedOutput::commit(const InputPositions& positions) {
  const std::size_t before = queue_.bytes();
  const std::int64_t began = steady_ms();
  if (!status_ || !remember_status(store(positions)))
    return fail(Errc::kCancelled, "the target has failed");
  flushed_ = target_.flush();
  for (TopicProducer* topic : topics_)
    topic->rotate();
  const std::size_t bytes = before - queue_.bytes();
  const std::int64_t ms = std::max<std::int64_t>(steady_ms() - began, 1);
  if (adapts_window_ && (ms > kWindowCommitMs || 2 * bytes >= window_bytes_))
    window_bytes_ =
        std::clamp(bytes * kWindowCommitMs / static_cast<std::size_t>(ms), kWindowMin, kWindowMax);
  return Commit::kDone;
}

Result<bool> CheckpointedOutput::commit_with_metadata(int id, Offset position,
                                                      const std::string& text) {
  const InputPositions one{{id, position}};
  if (status_ && remember_status(advance(one, text)) && remember_status(save_positions(one)))
    return true;
  return fail(Errc::kCancelled, "the target has failed");
}

Result<std::optional<std::string>> CheckpointedOutput::committed_metadata(int id) {
  const auto found = program_.metadata.find(queue_[id].at);
  return std::optional(found == program_.metadata.end() ? std::string() : found->second);
}

void CheckpointedOutput::defer_checkpoint(const InputProgress& input) {
  Deferred now{input};
  for (const InputQueue::Partition& p : queue_.partitions)
    now.ends.push_back(p.end);
  if (!deferred_.empty() && (deferred_.size() >= kDeferredMax || deferred_.back().ends == now.ends))
    deferred_.pop_back();
  deferred_.push_back(std::move(now));
}

void CheckpointedOutput::add_note(const std::string& text) {
  if (!status_ || file_ == nullptr ||
      (!file_->input().notes.empty() && file_->input().notes.back() == text))
    return;
  file_->input().notes.push_back(text);
  saved_.notes.push_back(text);
  for (Deferred& checkpoint : deferred_)
    checkpoint.input.notes.push_back(text);
  if (remember_status(save(Producer::Save::kBeside))) remember_status(target_.await_checkpoint());
}

void CheckpointedOutput::raise_key_mismatch(const std::string& topic, KeyMismatch mismatch) {
  key_mismatches_[topic] = mismatch;
  add_note(fmt::format("{} {} {}", kOtherKeysNote, topic, key_mismatch_word(mismatch)));
}

bool CheckpointedOutput::has_due_checkpoint() const {
  return !deferred_.empty() &&
         std::ranges::equal(queue_.partitions, deferred_.front().ends,
                            [](const auto& p, Offset end) { return p.committed >= end; });
}

void CheckpointedOutput::advance_sources(SharedList<InputProgress::Source>& sources) const {
  for (const auto& [number, last] : program_.processed)
    if (InputProgress::Source& source = sources.change(static_cast<std::size_t>(number));
        source.next <= last.offset) {
      source.next = last.offset + 1;
      source.last = last;
    }
}

void CheckpointedOutput::forget_checkpointed() {
  std::erase_if(program_.processed, [&](const auto& entry) {
    const auto& [source, last] = entry;
    if (last.offset >= saved_.source(source).next) return false;
    if (unverified_.erase(source) > 0)
      file_->reporter().warning(
          fmt::format("a file was replaced or cut after an interrupted run had "
                      "processed {} of its records; their results stay",
                      last.offset.value() + 1));
    return true;
  });
}

Result<void> CheckpointedOutput::save(Producer::Save save, bool input_ended) {
  for (; has_due_checkpoint(); deferred_.pop_front())
    saved_ = std::move(deferred_.front().input);
  if (file_ == nullptr) return target_.checkpoint(saved_, save);
  if (is_replay()) advance_sources(saved_.sources);
  if (!is_replay()) forget_checkpointed();
  saved_.program = program_;
  if (is_replay()) saved_.program->processed.clear();
  const bool last = save == Producer::Save::kLast;
  const bool has_own_progress = is_ahead() || !program_.metadata.empty();
  // A run that leaves nothing for the program ends with a checkpoint that does not mention it.
  if (last && !has_own_progress && queue_.uncommitted() == 0 && !unfinished) saved_.program.reset();
  saved_.ended = input_ended && deferred_.empty();
  TRY(save_as(saved_, save));
  if (last) held_.remove();
  return {};
}

Result<void> CheckpointedOutput::save_as(InputProgress& input, Producer::Save save) {
  if (results_source_) {
    // A job that has moved from a cluster gains the source of its results while it stores them.
    for (auto added = static_cast<std::int32_t>(input.sources.size()); added <= *results_source_;
         ++added)
      input.sources.push_back(file_->source(added));
    input.sources.set(static_cast<std::size_t>(*results_source_), results());
  }
  file_->end_dead_letters();
  return target_.checkpoint(input, save);
}

/// Returns the sum of the positions of all sources, which grows with each commit. It visits only
/// the sources that differ from those of the last call.
std::int64_t CheckpointedOutput::total_progress(const InputProgress& input) {
  const auto position = [](const InputProgress::Source& s) {
    return s.is_results ? 0 : s.next.value();
  };
  summed_.each_difference(input.sources, [&](std::size_t i) { sum_ -= position(summed_[i]); });
  input.sources.each_difference(summed_,
                                [&](std::size_t i) { sum_ += position(input.sources[i]); });
  summed_ = input.sources;
  std::int64_t ahead = 0;
  if (input.program)
    for (const auto& [number, last] : input.program->processed)
      if (number < std::ssize(input.sources) && !input.source(number).is_results)
        ahead += std::max<std::int64_t>(last.offset + 1 - input.source(number).next, 0);
  return sum_ + ahead;
}

void CheckpointedOutput::remember_counts() {
  // A transaction may span any number of commits, and is undone up to its first.
  if (file_ != nullptr && target_.is_transactional() && !counts_.empty() &&
      counts_.back().first >= total_progress(file_->state().done.input))
    return;
  if (counts_.size() == kCountsKept) counts_.pop_front();
  counts_.emplace_back(total_progress(saved_), engine_.counters->totals());
}

void CheckpointedOutput::uncount_unsaved() {
  // After an outage a pending commit may turn out to have succeeded.
  if (file_ == nullptr || (file_->state().pending && !target_.refused())) return;
  const std::int64_t saved = total_progress(file_->state().done.input);
  const auto first = std::ranges::find_if(counts_, [&](const auto& c) { return c.first >= saved; });
  if (first == counts_.end()) return;
  RecordCounters& counters = *engine_.counters;
  counters.drop(first->second.dropped - counters.totals().dropped);
  counters.process(first->second.processed - counters.totals().processed, 0);
  counters.dead_letter(first->second.dead_lettered - counters.totals().dead_lettered);
  counts_.clear();
}

Result<std::int64_t> CheckpointedOutput::count_dead_letters(const std::vector<TopicProducer*>& to) {
  std::int64_t count = 0;
  if (targets_.dead_letters == nullptr) return count;
  TRY(held_.each([&](const QueuedHead& head, const ProducerRecord& /*record*/) -> Result<void> {
    const TopicProducer* const topic = to.at(static_cast<std::size_t>(head.topic));
    if (topic == targets_.dead_letters || (topic == nullptr && head.partition != kGap)) ++count;
    return {};
  }));
  return count;
}

/// Counts the input records of the results that an earlier run has sealed. A result that was
/// refused takes the place of one input record.
void CheckpointedOutput::count_sealed(std::int64_t dead_letter_count) {
  const std::int64_t records = std::max(held_input_records_, dead_letter_count);
  engine_.counters->count_read(records);
  engine_.counters->process(records - dead_letter_count, 0);
  engine_.counters->dead_letter(dead_letter_count);
}

}  // namespace spool
