#pragma once
/// Where a consumer with committed offsets starts a partition: one rule for commands and libspool.

#include <optional>
#include <string>

#include "backend/consumer.h"

namespace spool {

enum class ResetPolicy : std::uint8_t { kEarliest, kLatest, kError };

struct StartQuery {
  std::optional<Offset> chosen = {};  ///< by the user; it overrides the committed offset
  Offset chosen_at_end = kNoLimit;    ///< the log end when it was chosen, if it depends on that
  std::optional<Offset> committed;
  ResetPolicy reset = ResetPolicy::kEarliest;
  std::optional<Offset> latest = {};  ///< what kLatest means, if not the last stable offset
  std::string holder = {};            ///< of the offsets, for the error of kError
  std::string witness = {};           ///< of `committed`, if an offsets file has one
};

struct Start {
  enum class Reason : std::uint8_t {
    kChosen,
    kCommitted,
    kEarliest,
    kLatest,  ///< commit it at once, or the next run starts at a later end and skips records
  };
  Offset offset;
  Reason reason = Reason::kChosen;
};

/// Reports an offset that is no longer in the log. Errc::kOutOfRange under ResetPolicy::kError.
[[nodiscard]] Result<Start> choose_start(Consumer& consumer, const Fetcher& log,
                                         const StartQuery& query);

/// `offset`, unless retention has removed it: then reports the loss below `until`, and returns the
/// log start.
[[nodiscard]] Result<Offset> retained_from(Consumer& consumer, const Fetcher& log, Offset offset,
                                           Offset until = kNoLimit);

}  // namespace spool
