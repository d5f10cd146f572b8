#pragma once
/// The processes that write a load's files, one system call at a time. What they have written is
/// the oracle: each line has one word in angle brackets, and words and beginnings repeat.

#include <deque>
#include <memory>

#include "input_folder.h"

namespace spool::sim {

using WordCounts = std::map<std::string, int>;
void count_words(std::string_view text, WordCounts& counts);

class Sender {
 public:
  /// The names of its files begin with `name`.
  Sender(World& world, InputFolder& folder, std::string name);
  virtual ~Sender() = default;

  /// Makes one system call, if it has any to make.
  virtual void step();
  /// Completes what it has begun.
  virtual void finish();
  /// Its latest file may lose lines that the command has not synced. They count as never written.
  virtual void lose_power() {}
  /// For the command, relative to the folder.
  [[nodiscard]] virtual std::vector<std::string> arguments() const = 0;
  /// Whether it has left a file of that name that is no delivery.
  [[nodiscard]] virtual bool has_abandoned(const std::string& /*name*/) const { return false; }

  /// A run that began at that time has loaded everything, so older files may be purged.
  void note_loaded(TimestampMs began) { loaded_ = began; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const WordCounts& written() const { return written_; }

 protected:
  using File = InputFolder::File;
  using Call = std::function<void()>;

  /// Queues the calls of its next piece of work.
  virtual void plan() = 0;
  void then(Call call) { calls_.push_back(std::move(call)); }
  [[nodiscard]] bool is_idle() const { return calls_.empty(); }
  /// Queues the calls that create a file and write it, and leave it open as made().
  void then_write(const std::string& name, const std::function<std::string()>& text);
  void then_close();
  /// For lose_power(). `unwritten` is the text that was to follow, and is lost with those lines.
  /// Returns whether any were lost.
  bool lose_unsynced_lines(File& file, const std::string& unwritten);
  [[nodiscard]] File& made() const { return *made_; }
  [[nodiscard]] bool is_loaded(TimestampMs complete) const { return complete < loaded_; }
  [[nodiscard]] std::string next_word();
  /// The lines with which each of its files begins.
  [[nodiscard]] std::string banner() const;

  World& world_;
  InputFolder& folder_;
  const std::string name_;
  WordCounts written_;

 private:
  const int repeat_percent_;
  const int banner_lines_;
  std::deque<Call> calls_;
  File* made_ = nullptr;
  int words_ = 0;
  TimestampMs loaded_ = TimestampMs(0);
};

/// A log that is rotated by renaming or by copytruncate, also into another folder, packed and
/// purged.
[[nodiscard]] std::unique_ptr<Sender> make_log(World& world, InputFolder& folder, std::string name);
/// Daily exports that mostly repeat the one before, with a purge of old ones.
[[nodiscard]] std::unique_ptr<Sender> make_exports(World& world, InputFolder& folder,
                                                   std::string name);

/// What the job does with a bad element of a JSON file.
enum class BadJson : std::uint8_t { kNoJson, kDeadLetter, kRejected };
/// Uploads that break off, reuse names and keep old times. The words of one that are first and last
/// are `<first ID>` and `<last ID>`, if it has such. A rejected one is corrected.
/// `deliveries` may also leave temporary files that are named like rotations.
[[nodiscard]] std::unique_ptr<Sender> make_uploads(World& world, InputFolder& folder,
                                                   std::string name, BadJson bad, bool deliveries);

}  // namespace spool::sim
