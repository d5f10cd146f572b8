#pragma once
/// How many records the next run of --stream gets.
///
/// A run either flows, or is a trial: one command gets a fixed number of records, and then its
/// input is closed. Only closing the input proves that it answers each record with one line, so the
/// first run of an untagged stream commits nothing before that; under -f it is a short trial. After
/// a failure, trials narrow down to the record that fails alone.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

namespace spool {

class StreamRunLimit {
 public:
  static constexpr std::int64_t kFirstTrial = 16;

  StreamRunLimit(bool tagged, bool follows) : follows_(follows), verified_(tagged) {}

  /// nullopt if the run flows.
  [[nodiscard]] std::optional<std::int64_t> trial() const {
    return verified_ || !follows_ ? trial_ : std::min(trial_.value_or(kFirstTrial), kFirstTrial);
  }
  /// The input of a flowing run is closed after so many records.
  [[nodiscard]] std::int64_t lifetime() const { return lifetime_; }
  [[nodiscard]] bool verified() const { return verified_; }
  [[nodiscard]] bool searching() const { return suspects_ > 0; }

  /// The command has answered its `sent` records, and has ended.
  void passed(std::int64_t sent) {
    verified_ = verified_ || sent > 0;
    suspects_ = sent == 0 ? 0 : std::max<std::int64_t>(suspects_ - sent, 0);
    trial_.reset();
    if (suspects_ > 0) trial_ = is_prefix_ ? 1 : (suspects_ + 1) / 2;
    is_prefix_ = stays_open_ = just_retired_ = false;
    // It may have retired by its age, and live longer next time.
    if (lifetime_ != kEndless && ++lives_ % kLivesPerGrowth == 0)
      lifetime_ = lifetime_ > kEndless / 2 ? kEndless : 2 * lifetime_;
  }
  /// It has failed with several records uncommitted.
  void failed(std::int64_t sent, std::int64_t answered) {
    is_prefix_ = answered > 0 && answered < sent;
    trial_ = is_prefix_ ? answered : answered == 0 && !searching() ? 1 : sent / 2;
    suspects_ = sent;
  }
  /// The failure may be among so many of the next records, or elsewhere.
  void suspect(std::int64_t records) {
    trial_ = suspects_ = records;
    is_prefix_ = false;
  }
  /// It has read its input to the end and succeeded, but owes answers. It has dropped records, or
  /// retired; with its input left open, only the second exits again. False if that was tried.
  [[nodiscard]] bool fell_short(std::int64_t sent) {
    trial_ = sent;
    return !std::exchange(stays_open_, true);
  }
  [[nodiscard]] bool stays_open() const { return stays_open_; }
  [[nodiscard]] bool retires() const { return lifetime_ != kEndless; }
  /// It has left by itself, and owes answers. A trial of as many as it gave proves their count.
  void retired(std::int64_t answered, std::int64_t in_its_life) {
    stop_searching();
    const std::int64_t share = std::exchange(just_retired_, true) ? 2 : 1;
    if (answered > 0) trial_ = (answered + share - 1) / share;
    if (in_its_life == 0) trial_ = 1;
    lifetime_ = std::max<std::int64_t>(in_its_life / share, 1);
    lives_ = 0;
  }
  void limit(std::int64_t records) { trial_ = std::min(trial_.value_or(records), records); }
  void stop_searching() {
    trial_.reset();
    suspects_ = 0;
    stays_open_ = false;
  }
  /// The count was checked in another way.
  void trust() { verified_ = true; }

 private:
  static constexpr std::int64_t kEndless = INT64_MAX;
  static constexpr std::int64_t kLivesPerGrowth = 32;

  const bool follows_;
  bool verified_;
  std::optional<std::int64_t> trial_;
  std::int64_t suspects_ = 0;  ///< the failure is among so many of the next records
  bool is_prefix_ = false;     ///< the trial is of the records that were answered before it
  bool stays_open_ = false;
  bool just_retired_ = false;
  std::int64_t lifetime_ = kEndless;
  std::int64_t lives_ = 0;
};

}  // namespace spool
