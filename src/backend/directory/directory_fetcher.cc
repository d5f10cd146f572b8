#include "backend/directory/directory_fetcher.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/open_transactions.h"
#include "backend/directory/server_options.h"
#include "backend/directory/txn_files.h"
#include "log/cluster_member.h"

namespace spool {
namespace {

constexpr std::size_t kChunkMin = std::size_t{8} << 10;
constexpr std::size_t kChunkMax = std::size_t{256} << 10;
constexpr std::size_t kChunksTotal = std::size_t{8} << 20;
/// Reading ahead takes three chunks for each partition, so it is only done for a few.
constexpr std::size_t kReadAheadPeersMax = 4;
constexpr int kUnwatchedPollMs = 50;
/// How often to check whether the producer of an open transaction has died.
constexpr int kAbandonedCheckMs = 500;
constexpr int kRootToken = -1;

}  // namespace

DirectoryReads::DirectoryReads(DirectoryBackend& backend, const ConsumerOptions& options)
    : backend_(backend),
      env_(backend.store()->env()),
      options_(options),
      watcher_(options.follow && !backend.store()->shared_host_fs()) {
  root_watched_ = watcher_.add(env_.root, kRootToken);
  if (options.follow && watcher_.fd() < 0 && backend.verbose())
    options.reporter.detail(fmt::format("polling for new records every {} ms: {}", kUnwatchedPollMs,
                                        watcher_.problem()));
}

bool DirectoryReads::poll() {
  using Watch = DirectoryFetcher::Watch;
  if (!options_.follow || steady_ms() < next_poll_ms_) return false;
  next_poll_ms_ = steady_ms() + kUnwatchedPollMs;
  bool overflow = watcher_.fd() < 0;
  const auto events = overflow ? std::vector<Watcher::Event>() : watcher_.drain_events(overflow);
  std::vector<int> tokens;
  tokens.reserve(events.size());
  for (const Watcher::Event& event : events) {
    tokens.push_back(event.token);
    if (event.token != kRootToken || !event.name.empty()) continue;
    // The directory itself was moved, which the watches on its folders do not report.
    overflow = true;
    root_watched_ = watcher_.add(env_.root, kRootToken);
  }
  std::ranges::sort(tokens);
  const auto changed = [&](int token) {
    return overflow || std::ranges::binary_search(tokens, token);
  };
  const bool root = !root_watched_ || changed(kRootToken);
  for (const auto& [token, f] : followed_) {
    if (f->watch_ == Watch::kRoot && !root) continue;
    if (f->watch_ != Watch::kFolder || f->blocked_ || changed(token)) f->ready = true;
    if (f->watch_ != Watch::kFolder) f->watch();
  }
  return root;
}

void DirectoryReads::prepare_wait(WaitSet& wait) {
  next_poll_ms_ = 0;
  wait.add(watcher_.fd());
  if (options_.follow && !root_watched_) wait.at_most(kUnwatchedPollMs);
  for (const auto& [token, f] : followed_) {
    if (f->watch_ == DirectoryFetcher::Watch::kNone) wait.at_most(kUnwatchedPollMs);
    if (f->blocked_) wait.at_most(kAbandonedCheckMs);
  }
}

/// Ends transactions whose producers have died; whether there were any. Failures are left for
/// writers to report, since a reader may have no right to write.
bool DirectoryReads::abort_abandoned() {
  if (steady_ms() < next_abort_ms_) return false;
  next_abort_ms_ = steady_ms() + kAbandonedCheckMs;
  const auto store = Store::open_for_writing(backend_.store_options(), env_.root, false);
  return store && client::end_abandoned(**store, server_options()).value_or(0) > 0;
}

DirectoryFetcher::DirectoryFetcher(DirectoryReads& reads, PartitionPlace place,
                                   std::shared_ptr<FolderIdentity> folder)
    : Fetcher({place.topic, place.partition}),
      reads_(reads),
      env_(reads.env_),
      options_(reads.options_),
      place_(std::move(place)),
      folder_(std::move(folder)),
      token_(reads.next_token_++) {}

Result<void> DirectoryFetcher::load_offsets(bool find_last_stable) {
  TRY(folder_->check(env_, place_));
  TRY_ASSIGN(view_, view_partition(env_, place_));
  log_start = view_.log_start;
  local_start = view_.local_start;
  last_stable = high_watermark = view_.log_end;
  if (!find_last_stable || !options_.read_committed) return {};
  do {
    TRY_ASSIGN(last_stable, last_stable_offset(env_, place_, log_start, high_watermark));
  } while (last_stable < high_watermark && reads_.abort_abandoned());
  return {};
}

void DirectoryFetcher::watch() {
  watch_ = reads_.watcher_.add(place_.dir, token_) ? Watch::kFolder : Watch::kNone;
  if (watch_ == Watch::kFolder || !reads_.root_watched_) return;
  const auto folder = env_.fs.stat(place_.dir);
  if (!folder && folder.error().code == Errc::kNotFound) watch_ = Watch::kRoot;
}

Result<void> DirectoryFetcher::seek(Offset from, Access access, std::size_t peers) {
  chunk_bytes_ = std::clamp(kChunksTotal / peers, kChunkMin, kChunkMax);
  Executor* const ahead = peers <= kReadAheadPeersMax ? &reads_.read_ahead_ : nullptr;
  if (access == Access::kStored) {
    stored_ = std::make_unique<Cursor>(env_, place_, from, chunk_bytes_, ahead);
    return {};
  }
  if (options_.follow && access != Access::kMerged && access != Access::kBacklog) {
    reads_.followed_[token_] = this;
    watch();  // before the first read, so that no append is missed
    if (!last_batch_ && from > std::max(log_start, local_start) && is_cluster_node(env_))
      last_batch_ = header_at(from - 1);
  }
  stream_.emplace(env_, place_, from,
                  RecordStream::Options{options_.read_committed, options_.control, chunk_bytes_,
                                        ahead, last_stable});
  return {};
}

void DirectoryFetcher::close() {
  reads_.followed_.erase(token_);
  stream_.reset();
  stored_.reset();
}

std::size_t DirectoryFetcher::reclaimable_bytes() const {
  // A decompressor keeps a window as large as its output.
  return chunk_bytes_ + static_cast<std::size_t>(stream_->batch().size()) +
         2 * stream_->decompressed_bytes();
}

/// After a read, and before its result is used. Batches within one millisecond share a check,
/// because a restore takes longer.
Result<void> DirectoryFetcher::check_folder(const BatchHeader* batch) {
  const std::int64_t now = steady_ms();
  if (batch == nullptr || now != folder_checked_ms_) TRY(folder_->check(env_, place_));
  folder_checked_ms_ = batch != nullptr ? now : -1;
  if (last_batch_ && compared_replacements_ != folder_->replacements())
    TRY(compare_replica(batch == nullptr));
  if (batch != nullptr) last_batch_ = *batch;
  return {};
}

/// Of the first batch that ends after the offset.
std::optional<BatchHeader> DirectoryFetcher::header_at(Offset offset) const {
  Cursor cursor(env_, place_, offset, kChunkMin);
  if (cursor.next() != Cursor::Step::kBatch) return std::nullopt;
  return cursor.batch().header;
}

/// Whether a node's new folder has the last batch that was read. Batches may come from a file of
/// the old folder until the reader is `at_end`.
Result<void> DirectoryFetcher::compare_replica(bool at_end) {
  const Offset offset = last_batch_->last_offset();
  const auto found = header_at(offset);
  if (!found) return {};  // the node may be catching up
  if (found->base_offset <= offset && found->count > 0 && found->crc != last_batch_->crc &&
      (place_.dense_now() || found->max_timestamp > last_batch_->max_timestamp))
    return fail(Errc::kOutOfRange,
                fmt::format("{} has lost records: the node was restored, and offset {} no longer "
                            "has the record that was read",
                            name(), offset.value()));
  if (at_end) compared_replacements_ = folder_->replacements();
  return {};
}

/// Returns the error, unless it is damage that the user asked to skip.
Result<void> DirectoryFetcher::tolerate(const Error& error) const {
  if (error.code == Errc::kDeleted && is_cluster_node(env_) && place_.confirm && place_.confirm())
    return fail(Errc::kConflict,
                fmt::format("{}: the replica in '{}' has moved to another node", name(), env_.root),
                {"the topic still exists, and clients of the cluster such as 'spool consume -b' "
                 "can read it"});
  if (error.code != Errc::kCorrupt || !options_.skip_damaged) return fail(error);
  options_.on_damage(error.message());
  return {};
}

/// The check reads the whole transaction log, and a follower meets most transactions just before
/// they commit. So after its first check, it gives each transaction time to end.
bool DirectoryFetcher::suspects_abandoned() const {
  return !options_.follow || reads_.next_abort_ms_ == 0 ||
         steady_ms() - blocked_since_ms_ >= kAbandonedCheckMs;
}

Result<Fetcher::Batch> DirectoryFetcher::next(Offset end) {
  using Step = RecordStream::Step;
  while (position() < end) {
    const Offset before = position();
    const auto step = stream_->next();
    TRY(check_folder(step == Step::kRecord ? &stream_->batch() : nullptr));
    const bool was_blocked = std::exchange(blocked_, step == Step::kUndecided);
    if (blocked_ && (!was_blocked || position() != before)) blocked_since_ms_ = steady_ms();
    if (stream_->take_gone() > 0) {
      // The stream may begin below its position, to see open transactions.
      TRY_ASSIGN(const auto now, view_partition(env_, place_));
      const Offset reached = step == Step::kRecord ? stream_->record().offset : position();
      TRY(options_.overtaken(name(), before, std::min({now.log_start, reached, end})));
    }
    if (blocked_ && suspects_abandoned() && reads_.abort_abandoned()) continue;
    if (!step) {
      TRY(tolerate(step.error()));
      const Offset damaged = position();
      stream_->skip_damage();
      TRY(options_.lose(name(), damaged, std::min(position(), end), {}));
      continue;
    }
    if (*step == Step::kRecord)
      return Batch{Status::kRecords, &stream_->batch(), &stream_->record(),
                   stream_->rest_of_batch()};
    if (blocked_) return Batch{Status::kOpenTransaction, &stream_->batch()};
    if (stream_->ended_unrecovered()) {
      reported_end_ = true;  // by the stream
    } else if (end != kNoLimit && position() < end) {
      return fail(Errc::kCorrupt,
                  fmt::format("'{}' is damaged: offsets {} to {} disappeared while reading",
                              place_.dir, position().value(), end.value() - 1));
    }
    break;
  }
  return Batch{};
}

Result<void> DirectoryFetcher::next_run(Offset end, BatchRun& run) {
  stream_->next_run(end, run);
  return run.batches.empty() ? Result<void>() : check_folder(&run.batches.back().header);
}

Result<std::optional<BatchView>> DirectoryFetcher::next_stored(Offset end) {
  for (;;) {
    const Offset before = stored_->next_offset();
    const auto step = stored_->next();
    TRY(check_folder(step == Cursor::Step::kBatch ? &stored_->batch().header : nullptr));
    TRY(options_.overtaken(name(), before, std::min(before + stored_->take_gone(), end)));
    if (step == Cursor::Step::kEnd) break;
    if (step) return stored_->batch();
    TRY(tolerate(step.error()));
    const Offset damaged = stored_->next_offset();
    stored_->skip_damage();
    TRY(options_.lose(name(), damaged, std::min(stored_->next_offset(), end), {}));
  }
  reported_end_ = reported_end_ || stored_->ended_unrecovered();
  return std::nullopt;
}

/// After a power cut a torn batch is the normal end: all acknowledged records precede it.
void DirectoryFetcher::reached_log_end() {
  if (view_.ends_at_damage && !std::exchange(reported_end_, true))
    options_.reporter.report(Level::kWarning, unrecovered_end(place_, view_.log_end));
}

Result<std::vector<client::OpenTransaction>> DirectoryFetcher::open_transactions() {
  std::optional<client::TxnLog::All> known;
  return client::open_transactions(*reads_.backend_.store(), place_, known, false);
}

}  // namespace spool
