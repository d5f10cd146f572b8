#pragma once
/// What FileLoader needs of the command: the making and storing of records.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/files/tracked_file.h"
#include "runtime/last_event_times.h"

namespace spool {

class TextSink {
 public:
  struct ParseProgress {
    std::size_t used = 0;
    std::size_t settled = 0;           ///< the part of that which ends between records
    std::optional<Framer::Mark> mark;  ///< at `settled`; nullopt if no such place was reached
    bool partial = false;  ///< more records may follow `used`; a checkpoint may be due first
    /// The last record is one that a broker has refused. A checkpoint must follow, or the next
    /// refusal would abort the records before it once more.
    bool passed_refusal = false;

    // The proof for --after. Text that is not counted here is not known to be stored.
    /// The bytes up to `settled` that are in a record, in a whole dead letter, or framing.
    std::size_t accounted = 0;
    bool has_header = false;
    bool has_record = false;
    KeepReason doubt = KeepReason::kNone;

    void settle(const Framer& framer) {
      settled = used;
      mark = framer.mark();
    }
  };
  virtual ~TextSink() = default;

  enum class Purpose : std::uint8_t {
    kLoad,
    kSkip,     ///< no record is stored
    kArchive,  ///< for FileOptions::pipes_archives
    kCatchUp,  ///< take() fails with Errc::kCancelled at the first record that is not processed yet
  };
  virtual void begin_file(const TrackedFile& file, Purpose purpose) = 0;
  /// The loader sets them from the checkpoint, and saves them.
  [[nodiscard]] virtual LastEventTimes& log_times() = 0;
  /// Looks for mistakes in the first bytes of a file.
  virtual void inspect(const std::string& path, std::string_view start) = 0;
  /// False to stop. `taken` is valid even after an error.
  [[nodiscard]] virtual Result<bool> take(std::string_view text, bool eof,
                                          ParseProgress& taken) = 0;
  /// With FileOptions::piped, after begin_file(). `dialect` is that of the command's earlier output
  /// for this file, or else for the one that was rotated away.
  virtual void begin_run(const std::string& dialect) = 0;
  /// The command has had all its text, unless reading has failed. Updates `dialect`. False to stop.
  [[nodiscard]] virtual bool end_run(const Result<void>& read, std::string& dialect) = 0;

  /// Before begin_file(). `defers`: try to make roll_back() possible.
  virtual void begin_delivery(const TrackedFile& file, bool defers) = 0;
  /// What has become of the text of a delivery.
  struct LoadStats {
    std::int64_t records = 0;
    std::int64_t oldest_ms = -1;  ///< of the records that are older than the retention, if any
    std::int64_t deleted = -1;    ///< records that the topic can lose before any at risk, if known
    std::int64_t bytes = -1;      ///< of its fullest partition, if the topic limits them
    std::int64_t bytes_max = -1;  ///< retention.bytes
    std::optional<Diagnostic> expiry = {};  ///< if retention would remove all of them at once
  };
  /// After all of its text. Waits for the results of a program.
  [[nodiscard]] virtual Result<LoadStats> end_delivery() = 0;
  /// Forgets the records of the delivery. False if that takes a restart of the command.
  [[nodiscard]] virtual bool roll_back(const TrackedFile& file) = 0;
  struct Risk {
    KeepReason doubt = KeepReason::kNone;
    Hints remedies = {};
  };
  /// For an earlier LoadStats: no doubt if those records are still in the topic, and now stay
  /// there.
  [[nodiscard]] virtual Risk retention_risk(const LoadStats& stored) = 0;
  /// A long option without its dashes, and its value, if any; or nullopt to leave the option out.
  using OptionChanges = std::map<std::string_view, std::optional<std::string>>;
  /// The end of a hint: "run: ", and this command for only that file.
  [[nodiscard]] virtual std::string rerun_hint(const TrackedFile& file, OptionChanges changes) = 0;

  /// What a FieldEvidence of the job starts with.
  struct Expressions {
    std::uint64_t needed = 0;
    bool lacks_variable = false;
    bool are_new = false;  ///< no earlier run has read records with them
  };
  [[nodiscard]] virtual Expressions expressions() = 0;
  /// Whether the FieldEvidence of each file has all the records that were taken. With `waits`,
  /// makes it so if it can.
  [[nodiscard]] virtual bool has_all_evidence(bool waits) = 0;
  /// Why the program of --exec has failed, if it has and the target has not.
  [[nodiscard]] virtual std::optional<Error> program_failure() = 0;
  /// Waits until that time of the steady clock, or until `fd` is readable. False to stop.
  [[nodiscard]] virtual bool pause(std::int64_t until_ms, int fd) = 0;
  virtual void show_progress(std::int64_t done, std::int64_t total) = 0;
  /// A checkpoint has new records, or there are none to store.
  virtual void note_working() = 0;
  /// With -f: all the text that there is has been taken.
  virtual void note_caught_up() = 0;
};

}  // namespace spool
