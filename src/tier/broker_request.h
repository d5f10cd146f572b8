#pragma once
/// What local commands ask of the broker that has their directory. Requests travel over
/// `spool.sock` as the name of a private IncrementalAlterConfigs resource, and the status comes
/// back as its message. Nodes use the same text to pass a request on to a partition's leader.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/uuid.h"

namespace spool::tier {

struct BrokerRequest {
  enum class Kind : std::uint8_t {
    kSetStore = 0,
    kPurge = 1,    ///< delete the objects of deleted topics
    kCleanUp = 2,  ///< offload without uploading
    kOffload = 3,
    kRollAndOffload = 4,
  };
  Kind kind = Kind::kOffload;
  /// The first request with this ID starts the job, and later ones get its status.
  Uuid id = Uuid::random();
  Uuid topic = {};
  std::int32_t partition = 0;
  std::string url = {};
};

struct JobStatus {
  enum class State : std::uint8_t {
    kRunning = 0,
    kDone = 1,
    kBlocked = 2,  ///< done, but a closed segment is not yet below the last stable offset
  };
  State state = State::kDone;
  std::int64_t done = 0;  ///< bytes
  std::int64_t total = 0;
};

[[nodiscard]] std::string format_request(const BrokerRequest& request);
[[nodiscard]] std::optional<BrokerRequest> parse_request(std::string_view text);
[[nodiscard]] std::string format_status(const Result<JobStatus>& status);
[[nodiscard]] Result<JobStatus> parse_status(std::string_view text);

}  // namespace spool::tier
