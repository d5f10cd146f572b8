#pragma once
/// What the two producers of a cluster share: the meaning of a refusal, and their compression.
///
/// Unless the user chooses a codec, batches are gzip, which every client reads as it is installed,
/// or uncompressed if the cluster refuses that. zstd is only for a record that fits no other way.

#include <optional>
#include <string>

#include "base/reporter.h"
#include "protocol/errors.h"
#include "record/compress.h"

namespace spool::remote {

/// Nothing of a batch with this error is stored, and it would be refused again.
[[nodiscard]] bool refuses_contents(kafka::ErrorCode code);
// Two of the reasons for that.
[[nodiscard]] bool refuses_codec(kafka::ErrorCode code);
[[nodiscard]] bool refuses_size(kafka::ErrorCode code);

/// The broker's state of the producer does not fit the batch, which is not stored.
[[nodiscard]] bool means_producer_lost(kafka::ErrorCode code);
/// For a follower that goes on under a new producer id. `may_repeat`: an earlier attempt may have
/// stored the batch.
[[nodiscard]] std::string lost_producer_warning(const Error& why, bool may_repeat);

inline constexpr Codec kDefaultCodec = Codec::kGzip;
/// For the first record of a topic that needs zstd.
[[nodiscard]] Diagnostic zstd_warning(std::string_view topic);
/// Takes the nearest level that the codec has; nullopt is its default.
[[nodiscard]] Compressor make_compressor(Codec codec, std::optional<int> level);

}  // namespace spool::remote
