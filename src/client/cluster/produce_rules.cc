#include "client/cluster/produce_rules.h"

#include <algorithm>

#include <fmt/format.h>

namespace spool::remote {

using kafka::ErrorCode;

bool means_producer_lost(ErrorCode code) {
  return code == ErrorCode::kOutOfOrderSequenceNumber || code == ErrorCode::kUnknownProducerId ||
         code == ErrorCode::kInvalidProducerIdMapping;
}

std::string lost_producer_warning(const Error& why, bool may_repeat) {
  return fmt::format(
      "{}; continuing as a new producer, but the broker may have lost records that it "
      "had acknowledged{}",
      why.message(), may_repeat ? ", or store some twice" : "");
}

bool refuses_codec(ErrorCode code) {
  return code == ErrorCode::kUnsupportedCompressionType ||
         code == ErrorCode::kUnsupportedForMessageFormat;
}

bool refuses_size(ErrorCode code) {
  return code == ErrorCode::kMessageTooLarge || code == ErrorCode::kRecordListTooLarge;
}

bool refuses_contents(ErrorCode code) {
  return refuses_codec(code) || refuses_size(code) || code == ErrorCode::kInvalidRecord ||
         code == ErrorCode::kInvalidTimestamp;
}

Diagnostic zstd_warning(std::string_view topic) {
  return {
      Level::kWarning,
      fmt::format("topic '{}': a large record fits only with zstd, so it is sent with that codec",
                  topic),
      {"KafkaJS, kafka-python and aiokafka cannot read past it without an extra package",
       "raise max.message.bytes, or choose a codec: -X compression.type=gzip refuses such "
       "records"}};
}

Compressor make_compressor(Codec codec, std::optional<int> level) {
  if (const CodecLevels levels = codec_levels(codec); level && !levels.allows(*level))
    level = std::clamp(*level, levels.min, levels.max);
  return Compressor(codec, level);
}

}  // namespace spool::remote
