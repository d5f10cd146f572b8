#pragma once
/// Reads the input files of `spool produce` with --resume or -f, where files may grow, rotate or
/// arrive later. LoadAttempt runs it. It gives their new text to a TextSink, which makes records,
/// and with --resume it saves each file's position in the producer's checkpoints.
///
/// It works in passes. Each pass:
///   1. scans for files with the FileTracker, which recognizes renames and rotations;
///   2. fingerprints new files, and with --resume saves that before it sends their records;
///   3. reads each file from its saved position up to the size that the scan saw;
///   4. with --after, deletes or moves the files that are finished and known to be stored.
/// With -f it then waits for a change and begins another pass. A file that is truncated or replaced
/// during a pass gives Errc::kDeleted internally, which only causes a new scan.
///
/// To fingerprint a file is to take checksums of its first bytes, by which later scans recognize
/// it.
///
/// An atomic file (--resume --transaction) is stored whole or not at all. It is read only once its
/// writer has finished, and checkpoints fall only between files. If the file is bad or changes
/// while it is read, the transaction is dropped, and the command restarts within the process from
/// the last checkpoint. After a restart for a bad file, the loader leaves that file out. The loader
/// then also holds the records of each small file in memory until the file is accepted, so that
/// further bad files need no restart.

#include <map>
#include <memory>
#include <set>
#include <string>

#include "backend/producer.h"
#include "engine/sources/files/file_checkpoint.h"
#include "engine/sources/files/file_disposal.h"
#include "engine/sources/files/file_options.h"
#include "engine/sources/files/file_watch.h"
#include "engine/sources/files/record_numbers.h"
#include "engine/sources/files/text_ending.h"
#include "engine/sources/files/text_sink.h"
#include "engine/sources/files/unloaded_files.h"
#include "runtime/commit_policy.h"

namespace spool {

/// With --record-start, a record is complete after this long without another line. So is a table's
/// last row without a newline, if no process is writing the file.
inline constexpr std::int64_t kRecordIdleMs = 1000;

/// Serves one attempt of the command, on one thread: call open(), and then run() once.
class FileLoader {
 public:
  /// A file on which the user's program has failed. While the file is blocked, its remaining text
  /// and the later files of its log are not loaded. The user unblocks the log by deleting the file,
  /// or by renaming it so that no argument matches it. With -f, the file is also tried again once
  /// it has changed and `retry_ms` has come.
  struct FailedFile {
    std::string active_path;
    FileVersion version;  ///< This is the version on which the program failed.
    bool is_blocked = false;
    int failures = 0;           ///< Each one doubles the wait, from a second up to a minute.
    std::int64_t retry_ms = 0;  ///< This is a time on the steady clock.
  };
  /// The state that survives when the command restarts within the process. It is not saved.
  struct RestartState {
    /// The open files by TrackedFile::source, which stay readable even if they were deleted.
    std::map<std::int32_t, std::shared_ptr<OpenFile>> handles;
    /// The bad atomic files. They are not read again until they change.
    std::map<FileId, FileVersion> rolled_back;
    std::map<std::int32_t, FailedFile> failed;  ///< The key is TrackedFile::source.
    /// With --strict, the load fails at this bad atomic file once the files before it are stored.
    std::optional<std::pair<FileId, Error>> stop;
    /// The messages given so far, by file and kind, so that a restart does not repeat them.
    std::set<std::string> reported;
    /// The code of the last error for which a file was skipped.
    std::optional<Errc> failure;
  };
  /// Everything that these refer to must outlive the loader.
  struct Parts {
    const FileOptions& options;
    FileText::Decoding decoding;
    Framer& framer;
    TextSink& sink;
    Downstream& producer;
    RecordCounters& counters;
    RestartState& restart_state;
    Reporter reporter;
  };
  /// Restores the tracked files from the producer's resume file, if it has one. Fails if a file
  /// argument cannot be read, and with Errc::kConflict if the resume file is not understood.
  [[nodiscard]] static Result<std::unique_ptr<FileLoader>> open(const Parts& parts);

  /// Loads the files until all are read (without -f) or the sink says to stop, and saves a last
  /// checkpoint. `signature` describes this run's options. `numbers` numbers the records so that a
  /// rerun can drop repeats; it is null without --resume.
  /// - Fails with Errc::kConflict if an option has changed that must be the same as in the last
  ///   run.
  /// - Without -f, fails at the end if it has skipped a file.
  /// - To learn whether the producer has failed, call the producer's finish().
  [[nodiscard]] Result<void> run(const OptionSignature& signature, RecordNumbers* numbers);
  /// Returns the TrackedFile::source of the atomic file whose transaction run() has dropped, if
  /// any. The caller must then restart the command.
  [[nodiscard]] std::optional<std::int32_t> dropped_source() const {
    if (atomic_load_ != AtomicLoadState::kRestarting) return std::nullopt;
    return atomic_source_;
  }
  /// Records that the user's program has failed on the file `source`, so that the file is blocked
  /// after the restart. Returns false if this error was already reported for the file.
  [[nodiscard]] bool on_program_failure(std::int32_t source, const Error& why);
  /// Copies the open files into the RestartState. Call it before a restart.
  void remember_handles();

 private:
  /// One reading of the new text of a file.
  struct Reading {
    TrackedFile& file;
    const OpenFile& open;
    FileText text;
    TextChecksum consumed;  ///< It covers all the text that the sink has used, from the start.
    std::string recent;     ///< These are the last bytes of that text.
    std::int64_t guard_at = 0;
    /// It covers the bytes read last, which begin at `guard_at`. They are read again after each
    /// read, because they change if the file is truncated and refilled.
    TextChecksum guard;
  };
  /// What the pass does after a file.
  enum class Next : std::uint8_t {
    kContinue,
    kBacklog,  ///< The file has more text, which waits until the other logs have had their turn.
    kRescan,
    kStop,
  };
  /// A job's first run with --skip-existing goes through all three. Any other starts in kLoading.
  enum class Phase : std::uint8_t {
    kListingExisting,   ///< The first scan is yet to fill `to_skip_`.
    kSkippingExisting,  ///< Only those files are read, and no record or checkpoint is stored.
    kLoading,
  };
  /// A checkpoint may be saved only in kNone.
  enum class AtomicLoadState : std::uint8_t {
    kNone,
    kReading,     ///< It returns to kNone if the file is accepted, or else becomes kAbandoned.
    kAbandoned,   ///< It returns to kNone if the file is rolled back alone; else run() ends.
    kRestarting,  ///< The transaction was dropped for a bad or changed file, and run() ends.
  };
  /// Without -f, an unfinished record that may be complete in a moment gets one more pass, after
  /// kRecordIdleMs.
  enum class LastPass : std::uint8_t { kNotNeeded, kNeeded, kBegun };
  using Progress = TrackedFile::Progress;
  /// The files that were written to since the last pass, or nullopt if all must be scanned.
  using WrittenPaths = std::optional<std::set<std::string>>;

  FileLoader(const Parts& parts, FileCheckpoint::Saved saved);
  [[nodiscard]] bool is_skipping() const { return phase_ != Phase::kLoading; }
  [[nodiscard]] bool in_atomic_load() const { return atomic_load_ != AtomicLoadState::kNone; }
  /// Sets TrackedFile::is_partial for a file that is about to be read, if an option or the topic's
  /// retention.bytes may lose some of its text. Clears an earlier mark if nothing of the file is
  /// stored. Returns true if the mark is new, so that it must be saved before any of the records.
  bool mark_if_partial(TrackedFile& file);
  [[nodiscard]] bool is_lossy() const;
  /// Sets TrackedFile::is_partial for every file of which records may be in the target.
  void mark_begun_files_partial();
  /// Saves the files' positions. Does nothing without --resume, or while --skip-existing skips.
  [[nodiscard]] Result<void> checkpoint(Producer::Save save);
  /// Returns the time until a checkpoint is due. `caught_up` says that -f has read all files to the
  /// end.
  [[nodiscard]] std::int64_t checkpoint_wait_ms(bool caught_up);
  [[nodiscard]] Result<void> checkpoint_if_due(bool caught_up = false);
  /// Makes the next checkpoint rewrite the file's line in the resume file.
  void touch(const TrackedFile& file);
  /// Returns true only the first time that it is asked about this kind of message for the file.
  [[nodiscard]] bool is_first_report(const TrackedFile& file, std::string_view kind);
  void report_once(const TrackedFile& file, std::string_view kind, const Diagnostic& diagnostic);
  /// Warns of an error in one file or folder, so that the others can be loaded. Fails with
  /// --strict.
  [[nodiscard]] Result<void> skip_file(const Error& why, const TrackedFile* file = nullptr);
  [[nodiscard]] Result<std::shared_ptr<OpenFile>> open_file(TrackedFile& file);
  /// Keeps the most recently modified files open, so that -f can finish them wherever they are
  /// moved, and after they are deleted.
  void keep_recent_open();
  /// Flushes the input file to disk before it is read. Only --resume needs that.
  void sync_source(TrackedFile& file);
  /// Returns whether the file's writer has finished, and advises the user if that is a guess.
  [[nodiscard]] SettleStatus settle_status(const TrackedFile& file, const OpenFile& open);
  /// Returns whether the files are tables or JSON lines without FileOptions::settle_ms. A last row
  /// or whole object without a newline then ends once its file has no writer, and has not changed
  /// for kRecordIdleMs.
  [[nodiscard]] bool ends_rows_by_age() const {
    return (reads_tables_ || options_.parses_json_lines) && !options_.settle_ms;
  }
  /// Without -f, waits until the file's last change is kRecordIdleMs ago. Returns false if the load
  /// must stop.
  [[nodiscard]] bool wait_until_idle(const TrackedFile& file);
  /// With -f, makes the file due again after `in_ms`, even if it does not change.
  void check_again(TrackedFile& file, std::int64_t in_ms);
  /// Calls check_again() with the time after which the file may be finished.
  void await_finish(TrackedFile& file, const SettleStatus& finish);

  // file_refusals.cc handles the files that stay unloaded.
  /// Returns whether the file was renamed so that no argument matches it, and not by a rotation.
  [[nodiscard]] static bool is_withdrawn(const TrackedFile& file);
  [[nodiscard]] bool is_blocked(const TrackedFile& file) const;
  /// Returns the path of a file that stays unloaded until the user corrects or removes it.
  [[nodiscard]] std::optional<std::string> find_refused_file();
  [[nodiscard]] Result<void> release_if_due(TrackedFile& file);
  [[nodiscard]] Result<void> remove_blocked_logs(std::vector<TrackedFile*>& files);
  /// Fails if the job has stored nothing yet, and one of the files begins with indented JSON.
  [[nodiscard]] Result<void> refuse_indented_files(const std::vector<TrackedFile*>& files);
  /// Reports each TrackedFile::resaved. Fails if that is the job's only file. It is defined in
  /// resaved_files.cc, as is the next.
  [[nodiscard]] Result<void> refuse_resaved_files();
  /// Returns at least the number of the file's stored records, and usually just that.
  [[nodiscard]] std::int64_t count_stored_rows(const TrackedFile& file);
  /// Returns the error for a file that spool cannot decompress, or nullopt if --pipe gets it whole.
  [[nodiscard]] std::optional<Error> archive_refusal(const TrackedFile& file,
                                                     std::string_view format) const;

  // file_reading.cc reads one file. Its tail is the text after its last complete record.
  [[nodiscard]] Result<TextParser::Purpose> purpose_of(const TrackedFile& file,
                                                       const OpenFile& open);
  /// Computes the checksums by which a file with no stored text is recognized later. Returns true
  /// if they must be saved.
  [[nodiscard]] Result<bool> fingerprint(TrackedFile& file);
  /// Returns the last byte of the file's text, or nullopt unless that text is plain and readable.
  [[nodiscard]] std::optional<char> last_byte(TrackedFile& file, const OpenFile& open);
  /// Decides in advance that the end of a file ends its last record, so that one checkpoint serves
  /// all such files. Returns true if that must be saved.
  [[nodiscard]] bool plan_cut(TrackedFile& file);
  /// Removes the parsed text from the buffer, and moves the file's position to its last boundary.
  void advance(Reading& r, const TextParser::ParseProgress& parsed);
  /// Gives the sink the first `bytes` of the buffer. Returns false if the load must stop.
  [[nodiscard]] Result<bool> parse_buffer(Reading& r, std::size_t bytes, bool eof);
  [[nodiscard]] Result<void> read_more(Reading& r, std::size_t& got);
  /// Handles a compressed file that is cut off, which is an error only if no more of it can come.
  [[nodiscard]] Result<Next> await_compressed_rest(Reading& r, const Error& truncated);
  /// Decides about the tail by the rules of text_ending.h, with the help of the next two.
  [[nodiscard]] Result<Next> finish_text(Reading& r);
  [[nodiscard]] Result<Next> load_tail(Reading& r, const TextEnding& end, TextState state,
                                       const std::optional<SettleStatus>& finish);
  [[nodiscard]] Result<Next> update_progress(Reading& r, TextState state,
                                             const std::optional<SettleStatus>& finish,
                                             bool ends_by_pause);
  [[nodiscard]] bool has_tail(const Reading& r) const {
    return !buffer_.empty() || !framer_.at_record() || r.text.holds_back();
  }
  void report_held_back(Reading& r);
  /// Leaves the tail for a later pass or run. `ends_by_pause` says that kRecordIdleMs without
  /// another line will complete a record in it.
  void hold_back(Reading& r, const std::optional<SettleStatus>& finish, bool ends_by_pause);
  /// Returns whether a file is read only after its writer has finished.
  [[nodiscard]] bool reads_finished() const {
    return in_atomic_load() || (options_.piped && options_.settle_ms && !is_skipping());
  }
  /// Fails with Errc::kConflict if a new --encoding would change the stored part of an unfinished
  /// file.
  [[nodiscard]] Result<void> match_stored_encoding(TrackedFile& f);
  [[nodiscard]] Result<Next> read_text(TrackedFile& file);
  /// Calls read_text(), and with --pipe ends the run of the command.
  [[nodiscard]] Result<Next> read(TrackedFile& file);
  /// Returns whether the error concerns only the file that is being read, and not the target.
  [[nodiscard]] bool is_file_error(const Error& error);
  /// Stores the new text of a file that is not atomic.
  [[nodiscard]] Result<Next> read_growing(TrackedFile& file);
  /// Returns whether a file that must be finished first can be read now.
  [[nodiscard]] Result<bool> is_ready_to_load(TrackedFile& file);

  // atomic_load.cc loads atomic files.
  [[nodiscard]] Result<Next> commit_atomic_file(TrackedFile& file);
  void refuse(const TrackedFile& file, const Error& why);
  void uncount_repeated(const RecordCounters::Totals& counts);
  [[nodiscard]] Result<Next> load_atomically(TrackedFile& file);

  // The rest make up a pass. load() repeats run_pass(), and with -f calls wait() in between.
  [[nodiscard]] Result<std::vector<TrackedFile*>> scan_all();
  /// Returns the files that may need work, in the order to read them.
  [[nodiscard]] Result<std::vector<TrackedFile*>> scan(const WrittenPaths& written);
  // The next two, and follows_unfinished_rotation(), keep a log's records in order across a
  // rotation.
  /// Returns whether `file` is a rotation whose held-back last record is about to be loaded.
  [[nodiscard]] bool is_ending_rotation(const TrackedFile& file) const;
  /// Returns whether `file`, the successor of such a rotation, must still wait for that record.
  [[nodiscard]] bool waits_for_rotation(TrackedFile& file, std::int64_t now_ms);
  [[nodiscard]] Result<void> fingerprint_all(const std::vector<TrackedFile*>& files,
                                             std::int64_t now_ms);
  [[nodiscard]] bool follows_unfinished_rotation(const TrackedFile& file,
                                                 const TrackedFile& previous) const;
  [[nodiscard]] Result<Next> read_files(const std::vector<TrackedFile*>& files,
                                        std::int64_t now_ms);
  [[nodiscard]] Result<Next> run_pass(const WrittenPaths& written);
  // These three carry out --after.
  /// Returns whether the file's writer has finished.
  [[nodiscard]] Result<bool> is_finished(TrackedFile& file);
  /// Returns whether a stored file may be deleted or moved.
  [[nodiscard]] Result<bool> may_dispose(TrackedFile& file);
  [[nodiscard]] Result<void> dispose(const std::vector<TrackedFile*>& files);
  /// Waits for a change, and puts the changed files in `written`. Returns false if the load must
  /// stop.
  [[nodiscard]] bool wait(WrittenPaths& written);
  [[nodiscard]] Result<void> load();
  [[nodiscard]] Result<void> check_signature(const OptionSignature& signature);

  const FileOptions& options_;
  const bool whole_;  ///< Each file is one record (--whole).
  const bool reads_tables_ = options_.framing.mode == FramingOptions::Mode::kCsv;
  const bool decompresses_;
  Framer& framer_;
  // The next five are the interfaces of Parts::sink.
  TextParser& parser_;
  PipeRuns& pipe_runs_;
  AtomicFileSink& atomic_sink_;
  LoadAdvisor& advisor_;
  LoadControl& control_;
  Downstream& producer_;
  RestartState& restart_state_;
  const Reporter reporter_;
  Phase phase_ = Phase::kLoading;
  std::set<std::int32_t> to_skip_;  ///< The existing text of these sources is yet to be skipped.
  TextIndex text_index_;
  FileTracker tracker_;
  FileWatch watch_;
  std::optional<FileDisposal> disposal_;  ///< It is set with --after.
  RemovedFiles removed_;
  // The next three are set only with --resume.
  RecordNumbers* numbers_ = nullptr;
  std::optional<FileCheckpoint> notes_;
  std::optional<UnloadedFiles> unloaded_;
  CommitPolicy policy_ = CommitPolicy::for_checkpoints(options_.follow, options_.commit_linger_ms);

  AtomicLoadState atomic_load_ = AtomicLoadState::kNone;
  std::int32_t atomic_source_ = 0;  ///< Unless that is kNone, this is the source of its file.
  RecordCounters::Totals committed_counts_;  ///< These were the counts at the last checkpoint.

  Buffer buffer_;  ///< It holds the text that was read and is not parsed yet.
  /// The file systems that this pass has synced. It is set only if many files need a sync.
  std::optional<std::set<std::uint64_t>> synced_devices_;
  /// The paths that -f must check again even without a change, by the time when they are due.
  std::multimap<std::int64_t, std::string> timers_;
  LastPass last_pass_ = LastPass::kNotNeeded;
  bool rotating_ = false;  ///< A rotated file is unfinished, so each pass must scan all files.
  /// A file has changed between the scan and its first fingerprint, perhaps by copytruncate.
  bool fingerprinted_late_ = false;
  int late_scans_ = 0;          ///< It counts the consecutive scans for that reason.
  bool dirty_ = false;          ///< Something has changed since the last checkpoint.
  bool is_new_job_ = true;      ///< No run is known to have stored text.
  bool unsaved_start_ = false;  ///< A checkpoint must precede the next record.
  // The next three are times on the steady clock.
  std::int64_t checkpointed_ms_ = 0;
  std::int64_t pass_began_ms_ = 0;
  std::int64_t rest_until_ms_ = 0;  ///< No pass begins before this; see FileOptions::rest_ms.
  // These two are for the progress display.
  std::int64_t bytes_done_ = 0;
  std::int64_t bytes_total_ = 0;
};

}  // namespace spool
