#pragma once
/// The input of produce with --resume or -f: reads what the tracked files have gained, saves
/// checkpoints, and disposes of finished files.
///
/// With FileOptions::deliveries the producer holds its records, and a checkpoint is saved only
/// between two files. If one fails or changes while it is read, the held records are dropped and
/// the command starts over from its last checkpoint, as after a kill, and leaves out a bad file.
/// From then on small files are deferred, so that further bad ones need no restart.
/// The command also starts over when a program fails on a log, and then holds that log back.
///
///   Delivery:  kNone -> kReading -> kNone, after its commit
///                                -> kAbandoned -> kNone, if it is rolled back; else the attempt
///                                ends
///   LastPass:  kNotNeeded <-> kNeeded -> kBegun

#include <map>
#include <memory>
#include <string>

#include "backend/producer.h"
#include "engine/files/file_checkpoint.h"
#include "engine/files/file_disposal.h"
#include "engine/files/file_options.h"
#include "engine/files/file_validator.h"
#include "engine/files/file_watch.h"
#include "engine/files/record_numbers.h"
#include "engine/files/text_ending.h"
#include "engine/files/text_sink.h"
#include "engine/files/unloaded_files.h"
#include "runtime/commit_policy.h"

namespace spool {

/// With --record-start, a record is complete after so long without another line.
inline constexpr std::int64_t kRecordIdleMs = 1000;

class FileLoader {
 public:
  /// A file on which the program has failed.
  struct Failed {
    std::string home;
    FileVersion version;
    bool is_held = false;  ///< false once it has changed and is tried again
    int failures = 0;
    std::int64_t retry_ms = 0;  ///< by the steady clock
  };
  /// What outlasts a restart of the command.
  struct RestartState {
    /// The open files by TrackedFile::source, in case they were deleted.
    std::map<std::int32_t, std::shared_ptr<OpenFile>> handles;
    std::map<FileId, FileVersion> rejected;  ///< deliveries
    std::map<std::int32_t, Failed> failed;   ///< by TrackedFile::source
    /// With --strict: the bad delivery at which to stop, once those before it are stored.
    std::optional<std::pair<FileId, Error>> stop;
    std::set<std::string> told;
    FileValidator::RestartState judge;
    std::optional<Errc> failure;  ///< of a file or folder that did not stop the others
  };
  /// Borrows all of it.
  struct Parts {
    const FileOptions& options;
    FileText::Decoding decoding;
    Framer& framer;
    TextSink& taker;
    Downstream& producer;
    RecordCounters& account;
    RestartState& memory;
    Reporter reporter;
  };
  /// Fails if a named file cannot be read.
  [[nodiscard]] static Result<std::unique_ptr<FileLoader>> open(const Parts& parts);

  /// `numbers` is null without --resume.
  [[nodiscard]] Result<void> run(const OptionSignature& settings, RecordNumbers* numbers);
  /// The source of the delivery that run() has given up, so that the command must start over.
  [[nodiscard]] std::optional<std::int32_t> dropped_delivery() const { return dropped_; }
  /// The program has failed on this file. After a restart, its log is held back from there on.
  /// False if the user has been told of that error already.
  [[nodiscard]] bool note_failure(std::int32_t source, const Error& why);
  /// For whatever parses the header of a delivery; null if the files are no deliveries.
  [[nodiscard]] HeaderCheck* header_check() {
    return options_.deliveries ? &judge_.header_check() : nullptr;
  }
  /// Before a restart.
  void remember_handles();

 private:
  /// One pass over the new text of a file.
  struct Reading {
    TrackedFile& file;
    const OpenFile& open;
    FileText text;
    TextChecksum used;   ///< all that the framer has consumed
    std::string recent;  ///< the end of that
    std::int64_t guard_at = 0;
    TextChecksum
        guard;  ///< of the bytes read last, which change if the file is truncated and refilled
    bool doubted_encoding = false;
  };
  enum class Next : std::uint8_t {
    kOn,
    kBacklog,  ///< a file has more, after the others have had their turn
    kLookAgain,
    kStop,
  };
  /// No checkpoint may be saved unless it is kNone.
  enum class AtomicLoadState : std::uint8_t { kNone, kReading, kAbandoned };
  /// Without -f, a record that will be complete in a moment gets one more pass.
  enum class LastPass : std::uint8_t { kNotNeeded, kNeeded, kBegun };
  using Progress = TrackedFile::Progress;
  using Written = std::optional<std::set<std::string>>;  ///< as FileWatch::take_written()

  FileLoader(const Parts& parts, FileCheckpoint::Saved saved);
  [[nodiscard]] bool in_delivery() const { return delivery_ != AtomicLoadState::kNone; }
  void begin_evidence(TrackedFile& file);
  void weigh_results(TrackedFile& file, bool waits);
  [[nodiscard]] Result<void> checkpoint(Producer::Save save);
  [[nodiscard]] std::int64_t checkpoint_wait_ms(bool caught_up);
  [[nodiscard]] Result<void> checkpoint_if_due(bool caught_up = false);
  void touch(const TrackedFile& file);
  [[nodiscard]] bool is_first(const TrackedFile& file, std::string_view topic);
  void report_once(const TrackedFile& file, std::string_view topic, const Diagnostic& diagnostic);
  [[nodiscard]] Result<void> set_aside(const Error& why, const TrackedFile* file = nullptr);
  [[nodiscard]] Result<std::shared_ptr<OpenFile>> open_file(TrackedFile& file);
  void keep_recent_open();
  void sync_source(TrackedFile& file);
  [[nodiscard]] SettleStatus judge(const TrackedFile& file, const OpenFile& open);
  void look_again(TrackedFile& file, std::int64_t in_ms);
  void await_finish(TrackedFile& file, const SettleStatus& finish);

  // In file_refusals.cc.
  [[nodiscard]] static bool is_withdrawn(const TrackedFile& file);
  [[nodiscard]] bool is_held(const TrackedFile& file) const;
  [[nodiscard]] std::optional<std::string> find_refused_file();
  [[nodiscard]] Result<void> review_failure(TrackedFile& file);
  [[nodiscard]] Result<void> hold_back_failed(std::vector<TrackedFile*>& files);
  [[nodiscard]] std::optional<Error> archive_refusal(const TrackedFile& file,
                                                     std::string_view packing) const;

  [[nodiscard]] Result<TextSink::Purpose> purpose_of(const TrackedFile& file, const OpenFile& open);
  [[nodiscard]] Result<bool> fingerprint(TrackedFile& file);
  [[nodiscard]] bool plan_cut(TrackedFile& file);
  void advance(Reading& r, const TextSink::ParseProgress& taken);
  [[nodiscard]] Result<bool> take(Reading& r, std::size_t bytes, bool eof);
  [[nodiscard]] Result<void> read_more(Reading& r, std::size_t& got);
  [[nodiscard]] Result<Next> await_packed_rest(Reading& r, const Error& truncated);
  [[nodiscard]] Result<Next> finish_text(Reading& r);
  [[nodiscard]] Result<Next> load_tail(Reading& r, const TextEnding& end, TextState state,
                                       const std::optional<SettleStatus>& finish);
  [[nodiscard]] Result<Next> update_progress(Reading& r, TextState state,
                                             const std::optional<SettleStatus>& finish, bool joins);
  [[nodiscard]] bool has_tail(const Reading& r) const {
    return !buffer_.empty() || !framer_.at_record() || r.text.holds_back();
  }
  void report_held_back(Reading& r);
  void hold_back(Reading& r, const std::optional<SettleStatus>& finish, bool joins);
  /// Whether the file that is being read was finished before that began.
  [[nodiscard]] bool reads_finished() const {
    return in_delivery() || (options_.piped && options_.settle_ms && !skipped_);
  }
  [[nodiscard]] Result<void> check_encoding(TrackedFile& f);
  [[nodiscard]] Result<Next> read_text(TrackedFile& file);
  [[nodiscard]] Result<Next> read(TrackedFile& file);
  [[nodiscard]] bool is_its_own(const Error& error);
  [[nodiscard]] Result<Next> read_growing(TrackedFile& file);
  [[nodiscard]] Result<bool> is_deliverable(TrackedFile& file);

  // In atomic_load.cc.
  [[nodiscard]] Result<void> apply(TrackedFile& file, const FileValidator::Verdict& verdict);
  [[nodiscard]] Result<void> doubt_encoding(Reading& r);
  [[nodiscard]] Result<Next> commit_delivery(TrackedFile& file);
  void refuse(const TrackedFile& file, const Error& why);
  void uncount_repeated(const RecordCounters::Totals& counts);
  [[nodiscard]] Result<Next> deliver(TrackedFile& file);

  [[nodiscard]] Result<std::vector<TrackedFile*>> look_at_all();
  [[nodiscard]] Result<std::vector<TrackedFile*>> look(const Written& written);
  [[nodiscard]] bool is_ending_rotation(const TrackedFile& file) const;
  [[nodiscard]] bool waits_for_rotation(TrackedFile& file, std::int64_t now_ms);
  [[nodiscard]] Result<void> take_fingerprints(const std::vector<TrackedFile*>& files,
                                               std::int64_t now_ms);
  [[nodiscard]] bool follows_unfinished_rotation(const TrackedFile& file,
                                                 const TrackedFile& previous) const;
  [[nodiscard]] Result<Next> read_files(const std::vector<TrackedFile*>& files,
                                        std::int64_t now_ms);
  [[nodiscard]] Result<Next> read_all(const Written& written);
  [[nodiscard]] Result<bool> is_finished(TrackedFile& file);
  [[nodiscard]] Result<bool> may_leave(TrackedFile& file);
  [[nodiscard]] Result<void> dispose(const std::vector<TrackedFile*>& files);
  [[nodiscard]] bool wait(Written& written);
  [[nodiscard]] Result<void> load();
  [[nodiscard]] Result<void> check_settings(const OptionSignature& settings);

  const FileOptions& options_;
  const bool whole_;
  const bool unpacks_;
  Framer& framer_;
  TextSink& taker_;
  Downstream& producer_;
  RestartState& memory_;
  const Reporter reporter_;
  /// For --skip-existing, until the first checkpoint: the sources whose text is yet to be skipped.
  std::optional<std::set<std::int32_t>> skipped_;
  TextIndex text_index_;
  FileTracker tracker_;
  FileWatch watch_;
  std::optional<FileDisposal> disposal_;
  RemovedFiles removed_;
  // With --resume.
  RecordNumbers* numbers_ = nullptr;
  std::optional<FileCheckpoint> notes_;
  std::optional<UnloadedFiles> seen_;
  CommitPolicy policy_ = CommitPolicy::for_checkpoints(options_.follow, options_.commit_linger_ms);

  FileValidator judge_;
  AtomicLoadState delivery_ = AtomicLoadState::kNone;
  RecordCounters::Totals committed_counts_;  ///< at the last checkpoint

  Buffer buffer_;
  /// In a pass over many files: the file systems that were synced since its look.
  std::optional<std::set<std::uint64_t>> synced_devices_;
  /// With -f: the files for which something is due without any change to them, by that time.
  std::multimap<std::int64_t, std::string> timers_;
  LastPass last_pass_ = LastPass::kNotNeeded;
  bool has_record_ = false;  ///< the present reading of a table has found one
  bool looked_ = false;
  bool rotating_ = false;  ///< a rotated file is still open
  /// A file has changed between the look and its first fingerprint, perhaps by copytruncate.
  bool sampled_late_ = false;
  int late_looks_ = 0;  ///< consecutive looks for that reason
  bool dirty_ = false;
  bool unsaved_start_ = false;  ///< a checkpoint must precede the next record
  std::optional<std::int32_t> dropped_;
  std::int64_t checkpointed_ms_ = 0;
  std::int64_t pass_ms_ = 0;    ///< when the present pass began
  std::int64_t rested_ms_ = 0;  ///< for FileOptions::rest_ms
  std::int64_t bytes_done_ = 0;
  std::int64_t bytes_total_ = 0;
};

}  // namespace spool
