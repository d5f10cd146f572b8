#pragma once
/// The file of --resume while a command uses it: its lock, the checkpoint that is being prepared,
/// and the user's answers for what cannot be established.

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backend/checkpoint.h"
#include "base/reporter.h"
#include "io/fs.h"
#include "store/store.h"

namespace spool {

struct ResumeOptions {
  std::string path;
  ResumeKind kind = ResumeKind::kReplay;
  Fs* fs = nullptr;  ///< null: the real one
  /// For --include: a target that the file lacks is added, and a source that was deleted and
  /// created again starts over.
  bool accepts_new_topics = false;
  bool is_users = false;  ///< not a temporary file
  bool resend_doubtful = false;
  bool skip_doubtful = false;
  bool at_least_once = false;             ///< on a cluster: without transactions
  std::string transactional_prefix = {};  ///< of a new file's id
  std::string side_target = {};           ///< may be added to a file that has another target
  bool traces_refusal = false;            ///< an earlier attempt met RecordOrigin::kUntraced
  bool has_program = false;
};

/// With a program, a file of this name beside the resume file has the results of the last commit.
inline constexpr const char* kResultsSuffix = ".results";

/// The Error::subject of a cluster's refusal to give this user transactions.
inline constexpr std::string_view kNoTransactions = "no transactions";

/// The Error::subject after the checkpoint was moved back. The command must open the file again.
inline constexpr std::string_view kRewound = "rewound";

/// Which partition of the target a record goes to: always the same one for the same record.
struct PartitionRule {
  bool keep = false;                    ///< that of the source, else by key
  std::vector<PartitionId> partitions;  ///< of the target

  /// Records without a key change their partition every kKeylessRun offsets of the source.
  [[nodiscard]] PartitionId choose(PartitionId source, Offset offset,
                                   const std::optional<std::string_view>& key) const;
  static constexpr std::int64_t kKeylessRun = 1024;
};

/// Consecutive records of a partition of the target, all from one source if that keeps partitions.
struct StoredRun {
  std::int32_t source = -1;  ///< of the last one
  Offset source_end;         ///< after the last one
  TopicPartition at;
  Offset base;
  std::int64_t records = 0;
};

/// For one thread, but for save().
class ResumeFile {
 public:
  /// Waits while another process uses the file. Errc::kConflict if it belongs to another job.
  /// The file may be of the other kind of backend; see check_moved().
  [[nodiscard]] static Result<std::unique_ptr<ResumeFile>> open(ResumeOptions options,
                                                                bool to_cluster,
                                                                const Reporter& reporter);
  /// Without the lock. nullopt if the file is missing or empty.
  [[nodiscard]] static Result<std::optional<ResumeState>> read(Fs& fs, const std::string& path,
                                                               ResumeKind kind);
  /// Removes a file that open() created, if nothing was saved.
  ~ResumeFile();
  ResumeFile(const ResumeFile&) = delete;
  ResumeFile& operator=(const ResumeFile&) = delete;

  const ResumeOptions options;
  /// What the file has, or is about to get. Only the Producer changes it.
  ResumeState state;
  /// The next checkpoint. The command keeps its sources and notes, and the Producer the rest.
  ResumePoint next;
  /// The run has done all that it was asked for, so the next one may choose partitions anew.
  bool ended = false;
  /// The partitions of the target whose loss of records the user has accepted in this run.
  std::set<TopicPartition> shortened;
  /// The user has chosen in this run to go on without records that the target may lack.
  bool skipped_doubtful = false;
  /// Told of stored records in the order of each partition, before the checkpoint that has them.
  /// Those that a killed run left in a directory are told when the topic is opened, by each run
  /// until a checkpoint has passed them.
  std::function<void(const StoredRun&)> on_stored;
  /// Called once all records of a checkpoint were told; it may still change the notes.
  std::function<void()> before_checkpoint;

  /// Whether an earlier run saved the file.
  [[nodiscard]] bool loaded() const { return loaded_; }
  /// The source's place in ResumePoint::sources. A checkpoint must come between this and its first
  /// record. Errc::kConflict if the file knows another topic of that name.
  [[nodiscard]] Result<std::int32_t> add_source(const TopicPartition& at,
                                                const std::optional<Uuid>& id, Offset start);
  [[nodiscard]] ResumePoint::Source& source(std::int32_t number) {
    return next.sources[static_cast<std::size_t>(number)];
  }
  /// Other records may have the source's offsets now: those stored under them no longer count.
  void restart_source(std::int32_t number, Offset start);
  /// Errc::kConflict if the file belongs to another topic. `found` is null for a missing one.
  [[nodiscard]] Result<void> check_target(const std::string& name, const TopicInfo* found);
  /// Whether the file was last used with a cluster.
  [[nodiscard]] bool is_for_cluster() const { return !state.transactional_id.empty(); }
  /// Before a file changes between a directory and a cluster: returns its targets as `find` has
  /// them. Errc::kConflict unless each has the topic ID that the file has noted.
  [[nodiscard]] Result<std::vector<TopicInfo>> check_moved(
      const std::function<Result<TopicInfo>(const std::string&)>& find) const;
  /// Makes a cluster's file, which must have no pending checkpoint, that of a directory.
  void move_to_directory();
  /// The rule for a target: while a run is to be finished, the one that it began with.
  [[nodiscard]] PartitionRule pin_rule(const std::string& target, PartitionRule wanted);

  enum class Answer : std::uint8_t { kResend, kSkip };
  /// What the options say to do about a `doubt`, with a warning. Else Errc::kConflict, which offers
  /// each option that has a text for its effect.
  [[nodiscard]] Result<Answer> decide(const std::string& doubt, std::string_view if_resent,
                                      std::string_view if_skipped);
  /// A partition of the target no longer has all that it had below `end`; `how` is the evidence.
  /// After Answer::kResend the caller must call rewind_job().
  [[nodiscard]] Result<Answer> accept_loss(const TopicPartition& at, Offset end,
                                           const std::string& how);
  /// The target has records of a later run than the file knows.
  [[nodiscard]] Result<void> accept_outdated(const std::string& evidence);
  [[nodiscard]] const Reporter& reporter() const { return reporter_; }
  /// For advice that may first come up after a job's first run. It is an event the first time, and
  /// the next checkpoint remembers `key`, which is one word. Any thread.
  void advise_once(std::string_view key, std::string text, Hints hints = {});

  /// Appends to the file, or replaces it; durable on return. Any thread, one call at a time.
  [[nodiscard]] Result<void> save(const ResumeState& saved);

 private:
  ResumeFile(ResumeOptions given, Reporter reporter);
  [[nodiscard]] Result<void> lock();

  Fs& fs_;
  const std::string real_path_;
  const Reporter reporter_;
  std::mutex advice_mutex_;            ///< guards the next two
  std::set<std::string> advised_;      ///< by any run
  std::set<std::string> advised_now_;  ///< since open()
  std::unique_ptr<File> locked_;       ///< the file that the path names
  std::optional<ResumeDigest> base_;   ///< what it begins with, if this process wrote that
  std::int64_t base_bytes_ = 0;
  std::int64_t bytes_ = 0;
  std::uint32_t mode_ = 0;
  bool loaded_ = false;
  bool created_ = false;   ///< by open(), and still empty
  bool outdated_ = false;  ///< and the user has accepted that
};

/// A source's record must be less than this far from its last checkpoint.
inline constexpr std::int64_t kSequenceReach = std::int64_t{1} << 30;
/// The sources of one file have producer ids that differ only in these bits.
inline constexpr std::int64_t kSourceIdBits = (std::int64_t{1} << 24) - 1;

}  // namespace spool
