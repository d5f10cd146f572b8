#pragma once
/// What the commands of `consume --exec` print, cut into records for the topic that --to names: as
/// produce cuts its input, by the delimiters with which the commands are given their records; with
/// -J it is JSON as consume -J writes it.

#include <cstddef>
#include <functional>
#include <optional>

#include "consume/consume_options.h"
#include "format/framing.h"

namespace spool {

/// `message_bytes_max`: what the topic's max.message.bytes is, where that counts.
[[nodiscard]] FramingOptions framing_of_outputs(const ConsumeOptions& options,
                                                std::optional<std::int64_t> message_bytes_max);

/// The framer is for saying which record does not fit.
using OnPrinted = std::function<Result<void>(const ParsedRecord& record, Framer& framer)>;
/// Gives the records of a whole file that a command has printed to. Errc::kInvalid,
/// Errc::kTooLarge name the one that does not fit.
[[nodiscard]] Result<void> each_printed(int output, const FramingOptions& framing,
                                        const OnPrinted& on_record);

}  // namespace spool
