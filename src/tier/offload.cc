#include "tier/offload.h"

#include <algorithm>
#include <atomic>
#include <set>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/text_file.h"
#include "log/deletion/remove_segments.h"
#include "log/deletion/reserve.h"
#include "log/deletion/tiered_retention.h"
#include "log/repair_hint.h"
#include "tier/deleted_topics.h"
#include "tier/identity.h"
#include "tier/layout.h"
#include "tier/owner.h"
#include "tier/upload.h"

namespace spool::tier {

namespace {

/// During a long run, the manifest is copied to the store once per this multiple of its size.
constexpr std::int64_t kPublishRatio = 16;
/// A commit takes time in proportion to all segments of the partition. So uploads are committed
/// in groups, which have this many bytes for each of those segments or a quarter of their number.
constexpr std::int64_t kCommitBytesPerSegment = 64 << 10;
/// Limits the size of a record in the cluster's metadata log.
constexpr std::size_t kClusterCommitSegmentsMax = 1000;

class Offload {
 public:
  Offload(const LogEnv& env, const PartitionPlace& place, const OffloadOptions& options)
      : env_(env), place_(place), options_(options) {
    env_.stop = [this, &env] { return deleted_ || (env.stop && env.stop()); };
  }

  Result<bool> run() {
    TRY(apply_retention());
    const auto& bases = view_.files.segments;
    if (bases.empty()) return false;
    const Offset active = bases.back();
    const Offset limit = std::min(active, options_.stable);
    for (std::size_t i = offloaded_; uploads() && i + 1 < bases.size() && bases[i + 1] <= limit;
         ++i)
      total_ += stat_segment_log(env_.fs, place_.dir, bases[i]).value_or(FileStat()).size;
    const auto next_ends_by = [&](Offset end) {
      const std::size_t after = offloaded_ + pending_.size() + 1;
      return uploads() && after < bases.size() && bases[after] <= end;
    };
    if (!next_ends_by(limit)) {
      if (!view_.remote) return next_ends_by(active);
      TRY_ASSIGN(file_, require_tier_file(env_));
      TRY_ASSIGN(const std::string state, synced_state());
      if (!is_trimmed() && read_file(env_.fs, join_path(place_.dir, kRemoteSyncedFile)) == state)
        return next_ends_by(active);
    }
    TRY(connect());
    // The first revision also tells a later deletion of the topic that there may be objects.
    // When tiering is disabled, a new revision lets sync_store() delete uncommitted uploads too.
    if (!view_.remote || is_trimmed() || place_.config.tier.discards) TRY(commit(next_revision()));
    Result<bool> uploaded = true;
    while (uploaded.value_or(false) && next_ends_by(limit))
      uploaded = upload_next();
    TRY(commit_uploads());
    // Damage in one segment must not keep the others from being restorable.
    if (uploaded || uploaded.error().code == Errc::kCorrupt) TRY(sync_store());
    TRY(uploaded);
    remove_expired_topics(env_, file_, *store_);
    return next_ends_by(active);
  }

 private:
  [[nodiscard]] bool uploads() const { return options_.upload && place_.config.tier.uploads; }
  [[nodiscard]] std::string prefix() const { return partition_prefix(file_.owner, place_); }
  [[nodiscard]] std::int64_t revision() const { return view_.remote ? view_.remote->revision : 0; }

  /// Also renews view_.
  Result<void> apply_retention() {
    const auto gone = expire(env_, place_, options_.commit ? kNoneAgreed : options_.stable);
    if (options_.changed) options_.changed();
    TRY(gone);
    TRY_ASSIGN(view_, view_partition(env_, place_, view_.remote));
    TRY_ASSIGN(offloaded_, count_offloaded(env_, place_, view_));
    return {};
  }

  [[nodiscard]] bool is_trimmed() const {
    return !view_.remote->segments.empty() &&
           (view_.remote->start < view_.log_start || place_.config.tier.discards);
  }

  /// The current manifest, without what is below the log start offset.
  [[nodiscard]] RemoteLog next_revision() const {
    RemoteLog next{revision() + 1, view_.log_start, {}, {}};
    if (!view_.remote || place_.config.tier.discards) return next;
    const auto& all = view_.remote->segments;
    for (std::size_t i = 0; i < all.size(); ++i)
      if ((i + 1 < all.size() ? all[i + 1].base : all[i].end) > next.start)
        next.segments.push_back(all[i]);
    return next;
  }

  /// Opens the store, and makes sure that it is the right one and holds no later history of this
  /// partition.
  Result<void> connect() {
    TRY_ASSIGN(file_, claim_store(env_));
    TRY_ASSIGN(store_, open_object_store(file_.url));
    endpoint_ = store_->endpoint();
    TRY(check_store(env_, file_, *store_, view_));
    TRY_ASSIGN(const auto newest, newest_manifest(env_, *store_, prefix()));
    if (newest) TRY(check_not_outdated(parse_key(newest->key)->revision));
    if (!newest || parse_key(newest->key)->revision <= revision()) return {};
    if (options_.change_owner) {
      TRY(options_.change_owner(view_.remote));
      TRY_ASSIGN(file_, claim_store(env_));
      return {};
    }
    if (!view_.remote)
      return fail(Errc::kCorrupt,
                  fmt::format("'{}' is missing, but remote storage has a copy",
                              join_path(place_.dir, kRemoteLogFile)),
                  {repair_hint(place_)});
    TRY_ASSIGN(file_, change_owner(env_, "is older than its store"));
    return {};
  }

  /// A copy of the store that was made before a trim has all segments, but an older manifest.
  Result<void> check_not_outdated(std::int64_t stored) {
    if (!view_.remote || view_.remote->end() <= view_.log_start) return {};
    TRY_ASSIGN(const std::string state, synced_state());
    const std::string synced =
        read_file(env_.fs, join_path(place_.dir, kRemoteSyncedFile)).value_or("");
    std::string_view hash = synced;
    std::int64_t published = 0;
    if (!number(take_field(hash), published) || stored >= published || !state.ends_with(hash))
      return {};
    return wrong_store(file_, *store_, "has an outdated manifest of " + place_.name());
  }

  Result<void> commit(const RemoteLog& next) {
    // The credentials file, which can name the endpoint, is read for each request.
    if (store_->endpoint() != endpoint_)
      return wrong_store(file_, *store_, "replaced " + endpoint_ + " during the offload");
    TRY(options_.commit ? options_.commit(view_.remote, next) : write_locally(next));
    TRY(apply_retention());
    if (revision() >= next.revision) return {};
    return fail(Errc::kIo, fmt::format("'{}' has not been updated yet",
                                       join_path(place_.dir, kRemoteLogFile)));
  }

  /// Offloading is what frees a full disk, so it may use the reserve.
  Result<void> write_locally(const RemoteLog& next) {
    return using_reserve(env_, [&] { return write_remote_log(env_, place_, next); });
  }

  /// False if the segment has an open transaction.
  Result<bool> upload_next() {
    const std::size_t at = offloaded_ + pending_.size();
    const Offset base = view_.files.segments[at];
    const std::string folder = upload_folders(prefix(), revision() + 1) + Uuid::random().text();
    auto segment = upload_segment(env_, place_, base, view_.files.segments[at + 1], *store_, folder,
                                  later_markers_, [this](std::int64_t bytes) {
                                    done_ += bytes;
                                    if (options_.progress) options_.progress(done_, total_);
                                    deleted_ = is_deleted();
                                  });
    if (!segment) {
      // After an outage this would only use up the retries again.
      if (segment.error().code != Errc::kUnreachable) discard(folder + '/');
      if (deleted_) TRY(place_.confirm());
      if (segment.error().code != Errc::kNotFound) return fail(segment.error());
      TRY(commit_uploads());
      TRY(apply_retention());
      if (std::ranges::binary_search(view_.files.segments, base)) return fail(segment.error());
      return true;
    }
    if (!*segment) return false;
    pending_bytes_ += (*segment)->bytes();
    pending_.push_back(**std::move(segment));
    const std::int64_t all = std::ssize(view_.files.segments) + std::ssize(view_.remote->segments);
    if (pending_bytes_ < all * kCommitBytesPerSegment && 4 * std::ssize(pending_) < all &&
        !(options_.commit && pending_.size() == kClusterCommitSegmentsMax))
      return true;
    TRY(commit_uploads());
    if (unpublished_ >= kPublishRatio * std::ssize(format_remote_log(*view_.remote)))
      TRY(publish());
    return true;
  }

  Result<void> commit_uploads() {
    if (pending_.empty()) return {};
    RemoteLog next = next_revision();
    // Those are from another replica, or from a log that an unclean election has replaced.
    std::erase_if(next.segments, [this](const auto& s) { return s.base >= pending_.front().base; });
    next.segments.insert(next.segments.end(), pending_.begin(), pending_.end());
    pending_.clear();
    unpublished_ += std::exchange(pending_bytes_, 0);
    const std::string folders = upload_folders(prefix(), next.revision);
    auto done = commit(next);
    // After any other failure the commit may still have happened.
    if (!done && is_deleted()) discard(folders);
    return done;
  }

  [[nodiscard]] bool is_deleted() const {
    const auto there = place_.confirm();
    return !there && there.error().code == Errc::kDeleted;
  }

  /// Deletes what this run wrote in vain. If that fails, a later revision collects it.
  void discard(const std::string& keys) {
    const bool deleted = deleted_.exchange(false);
    (void)remove_objects(env_, *store_, keys, [](const ParsedKey&) { return true; });
    deleted_ = deleted;
  }

  Result<CatalogueEntry> topic() const {
    TRY_ASSIGN(const Catalogue catalogue, read_catalogue(env_.fs, env_.root));
    const CataloguePlace at = find_entry(catalogue, place_.topic);
    if (at.found && catalogue.topics[at.at].id == place_.topic_id) return catalogue.topics[at.at];
    return fail(Errc::kDeleted, fmt::format("topic '{}' was deleted", place_.topic));
  }

  /// Changes with anything that the store's copy of the manifest depends on.
  Result<std::string> synced_state() const {
    TRY_ASSIGN(const CatalogueEntry entry, topic());
    const std::string all = file_.url + file_.owner + format_catalogue({{entry}, {}});
    return fmt::format("{} {:08x}\n", revision(), crc32c(as_bytes(all)));
  }

  Result<void> publish() {
    TRY_ASSIGN(CatalogueEntry entry, topic());
    const std::string key = manifest_key(prefix(), revision());
    TRY(write_text(env_, *store_, key,
                   format_stored({env_.clock.now(), std::move(entry), view_.remote})));
    if (is_deleted()) discard(key);
    unpublished_ = 0;
    return {};
  }

  Result<void> sync_store() {
    TRY_ASSIGN(const std::string state, synced_state());
    TRY(publish());
    std::set<std::string_view> listed;
    for (const RemoteSegment& segment : view_.remote->segments)
      listed.insert(segment.folder);
    TRY(remove_objects(env_, *store_, prefix(), [&](const ParsedKey& key) {
      if (key.folder.empty()) return key.revision < revision();
      // A request that was repeated may have left a second upload for a listed object.
      return key.revision <= revision() && (key.unfinished || !listed.contains(key.folder));
    }));
    TRY_ASSIGN(const auto operation, env_.locks.begin());
    TRY_ASSIGN(const auto byte, env_.locks.lock_append(place_.topic, place_.partition));
    TRY(check_folder(env_, place_));
    return replace_file(env_.fs, join_path(place_.dir, kRemoteSyncedFile), state, env_.file_mode,
                        Durability::kNone);
  }

  LogEnv env_;
  const PartitionPlace& place_;
  const OffloadOptions& options_;
  PartitionView view_;
  std::size_t offloaded_ = 0;  ///< of view_'s local segments
  TierFile file_;
  std::unique_ptr<ObjectStore> store_;
  std::string endpoint_;                ///< at which store_ was checked
  std::vector<RemoteSegment> pending_;  ///< uploaded, and not yet in the manifest
  std::int64_t pending_bytes_ = 0;
  LaterMarkers later_markers_;
  std::int64_t done_ = 0;
  std::int64_t total_ = 0;
  std::int64_t unpublished_ = 0;  ///< bytes
  std::atomic<bool> deleted_ = false;
};

}  // namespace

Result<bool> offload_partition(const LogEnv& env, const PartitionPlace& place,
                               const OffloadOptions& options) {
  if (!place.ours) return false;
  if (!place.config.tier.enabled && !env.fs.stat(join_path(place.dir, kRemoteLogFile)))
    return false;
  TRY(env.locks.begin());  // fails if a broker has the directory
  std::optional<DirLocks::ByteLock> queued;
  if (options.unless_queued) {
    TRY_ASSIGN(queued, env.locks.try_byte("offload-queue " + place.name()));
    if (!queued) return false;
  }
  TRY_ASSIGN(const auto lock, lock_objects(env, topic_path(place.topic, *place.topic_id)));
  queued.reset();
  PartitionPlace current = place;
  if (place.config_now) {
    TRY_ASSIGN(current.config, place.config_now());  // it may have changed during the wait
  }
  return Offload(env, current, options).run();
}

}  // namespace spool::tier
