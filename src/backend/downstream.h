#pragma once
/// What a command waits for and saves checkpoints through: a Producer, or a program in front of
/// one.

#include <cstdint>
#include <optional>
#include <utility>

#include "backend/resume/resume_file.h"
#include "record/batch.h"

namespace spool {

struct WaitSet;

/// Where a record comes from.
struct RecordOrigin {
  /// The source of a refusal that only another attempt can trace to its record.
  static constexpr std::int32_t kUntraced = -2;

  std::int32_t source = -1;  ///< as ResumeFile::add_source() numbers it
  Offset offset;
  Codec codec = Codec::kNone;  ///< of its batch, which a copy in a directory keeps
};

/// What the attempts of a command have learnt of a program's result that a broker refuses, and that
/// cannot be traced to one input record.
struct ResultRefusal {
  bool seals_first =
      false;  ///< results must outlive the attempt, so that the next can leave one out
  std::optional<std::pair<Offset, Error>> found;  ///< its number among the sealed results
};

/// For one thread.
class Downstream {
 public:
  virtual ~Downstream() = default;

  /// Null without ProducerOptions::resume.
  [[nodiscard]] virtual ResumeFile* resume_file() const = 0;
  enum class Save : std::uint8_t {
    kBeside,  ///< may complete in the background
    kNow,
    kLast,  ///< no record follows
  };
  /// Saves `input` once all that was sent is durable; it must describe exactly that. The
  /// first one comes after the topics are open, and before the first record. After an error no
  /// other one succeeds. Without a resume file, `input` is not used.
  [[nodiscard]] virtual Result<void> checkpoint(const InputProgress& input, Save save) = 0;
  /// Whether to call it now. `timed`: the caller's interval is over.
  [[nodiscard]] virtual bool checkpoint_due(bool timed) { return timed; }
  /// Whether consumers see a record before its checkpoint.
  [[nodiscard]] virtual bool shows_records_at_once() { return false; }

  /// Adds whatever poll() is due after.
  virtual void prepare_wait(WaitSet& wait) = 0;
  /// Handles delivery reports. Does not block.
  virtual void poll() = 0;
  /// Starts sending partially filled batches. False if it must be called again after a wake-up.
  virtual bool flush() = 0;
  [[nodiscard]] virtual bool failed() = 0;
  /// After the last record: waits until all are acknowledged, or held for the transaction. Returns
  /// the first error. Errc::kTimeout after a signal means that a thread is stuck in a system call,
  /// and the process must exit without running destructors.
  [[nodiscard]] virtual Result<void> finish() = 0;
  /// The record that finish() or checkpoint() has failed for, if a broker has refused one.
  [[nodiscard]] virtual std::optional<RecordOrigin> refused() { return std::nullopt; }
  /// After an error without such a record: whether another attempt may get past a refused result.
  [[nodiscard]] virtual bool retries_refusal() { return false; }
  /// Drops the records that a transaction holds. With a resume file, no later checkpoint is saved.
  virtual void discard() {}
};

}  // namespace spool
