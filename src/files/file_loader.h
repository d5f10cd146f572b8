#pragma once
/// The input of produce with --resume or -f: reads what the tracked files have gained, and saves
/// checkpoints.

#include <memory>
#include <string>

#include "backend/producer.h"
#include "files/file_options.h"
#include "files/file_tracker.h"
#include "files/file_watch.h"
#include "files/record_numbers.h"

namespace spool {

/// With --record-start, a record is complete after so long without another line.
inline constexpr std::int64_t kRecordIdleMs = 1000;

/// What makes records of the text, and stores them.
class TextTaker {
 public:
  struct Taken {
    std::size_t used = 0;
    std::size_t settled = 0;  ///< the part of that which ends between records
    bool partial = false;     ///< more records may follow `used`; a checkpoint may be due first
    Framer::Mark mark;        ///< at `settled`, unless that is 0
  };
  virtual ~TextTaker() = default;

  /// `path` is for messages, and `name` for --source-header. With `skips`, no record is stored.
  virtual void begin_file(const std::string& path, const std::string& name, bool skips) = 0;
  /// Whether a record was not stored whole since the last call.
  [[nodiscard]] virtual bool take_lacking() = 0;
  /// Looks for mistakes in the first bytes of a file.
  virtual void inspect(const std::string& path, std::string_view start) = 0;
  /// False to stop. `taken` is valid even after an error.
  [[nodiscard]] virtual Result<bool> take(std::string_view text, bool eof, Taken& taken) = 0;
  /// Waits until that time of the steady clock, or until `fd` is readable. False to stop.
  [[nodiscard]] virtual bool pause(std::int64_t until_ms, int fd) = 0;
  virtual void show_progress(std::int64_t done, std::int64_t total) = 0;
  /// A checkpoint has new records, or there are none to store.
  virtual void note_working() = 0;
};

class FileLoader {
 public:
  /// The open files by TrackedFile::source. They outlast a restart, in case they were deleted.
  using Handles = std::map<std::int32_t, std::shared_ptr<OpenFile>>;
  /// Fails if a named file cannot be read.
  [[nodiscard]] static Result<std::unique_ptr<FileLoader>> open(const FileOptions& options,
                                                                FileTracker::Options tracking,
                                                                Framer& framer, TextTaker& taker,
                                                                Producer& producer,
                                                                const Handles& handles);
  [[nodiscard]] Handles handles();

  /// Options in any spelling that is the same for each run.
  struct Settings {
    std::string framing;   ///< must never change, because positions depend on them
    std::string records;   ///< must not change after a kill: which records, and their partitions
    std::string contents;  ///< a change is probably a mistake
  };
  /// `numbers` is null without --resume.
  [[nodiscard]] Result<void> run(const Settings& settings, RecordNumbers* numbers);

 private:
  /// One pass over the new text of a file.
  struct Reading {
    TrackedFile& file;
    const OpenFile& open;
    FileText text;
    Sample used;         ///< all that the framer has consumed
    std::string recent;  ///< the end of that
    std::int64_t guard_at = 0;
    Sample guard;  ///< of the bytes read last, which change if the file is truncated and refilled
  };
  enum class Next : std::uint8_t {
    kOn,
    kBacklog,  ///< a file has more, after the others have had their turn
    kLookAgain,
    kStop,
  };
  using Written = std::optional<std::set<std::string>>;  ///< as FileWatch::take_written()

  FileLoader(const FileOptions& options, FileTracker::Options tracking,
             std::vector<TrackedFile> files, Framer& framer, TextTaker& taker, Producer& producer);
  [[nodiscard]] Result<void> checkpoint(Producer::Save save);
  [[nodiscard]] Result<void> checkpoint_if_due();
  [[nodiscard]] Result<std::shared_ptr<OpenFile>> open_file(TrackedFile& file);
  [[nodiscard]] Result<bool> fingerprint(TrackedFile& file);
  [[nodiscard]] bool plan_cut(TrackedFile& file);
  void keep_recent_open();
  [[nodiscard]] Result<void> set_aside(const Error& why);
  [[nodiscard]] bool is_finished(const TrackedFile& file, const OpenFile& open);
  void advance(Reading& r, const TextTaker::Taken& taken);
  [[nodiscard]] Result<bool> take(Reading& r, std::size_t bytes, bool eof);
  [[nodiscard]] Result<void> read_more(Reading& r, std::size_t& got);
  [[nodiscard]] Result<Next> finish_text(Reading& r);
  [[nodiscard]] Result<Next> read(TrackedFile& file);
  [[nodiscard]] Result<std::vector<TrackedFile*>> look_at_all();
  [[nodiscard]] Result<std::vector<TrackedFile*>> look(const Written& written);
  [[nodiscard]] bool is_its_own(const Error& error);
  [[nodiscard]] Result<Next> read_all(const Written& written);
  [[nodiscard]] Result<void> dispose();
  [[nodiscard]] bool wait(Written& written, std::int64_t began_ms);
  [[nodiscard]] Result<void> load();
  void notice(TrackedFile& file, const std::string& text) const;

  const FileOptions& options_;
  const bool quiet_;
  const Notice say_;
  FileTracker tracker_;
  Framer& framer_;
  TextTaker& taker_;
  Producer& producer_;
  RecordNumbers* numbers_ = nullptr;  ///< with --resume
  FileWatch watch_;
  Buffer buffer_;
  std::string settings_note_;
  /// The files whose notes may be out of date; nullopt for all.
  std::optional<std::set<const TrackedFile*>> touched_;
  /// The files in which a record will be complete after a while, without any change to them.
  std::set<std::string> timed_;
  std::set<std::string> told_;  ///< by set_aside()
  bool rotating_ = false;       ///< a rotated file is still open
  bool skipping_ = false;       ///< for --skip-existing, before the first checkpoint
  bool dirty_ = false;
  bool unsaved_start_ = false;  ///< a checkpoint must precede the next record
  bool last_pass_ = false;
  bool told_of_writers_ = false;
  std::optional<Errc> set_aside_;  ///< the error of a file or folder that did not stop the others
  std::int64_t checkpointed_ms_ = 0;
  std::int64_t checkpoint_ms_ = 0;
  std::int64_t bytes_done_ = 0;
  std::int64_t bytes_total_ = 0;
};

}  // namespace spool
