#pragma once
/// The choice between spool's native client and librdkafka. It is made once for sending and once
/// for fetching, and only KafkaBackend acts on it.

#include <cstdint>
#include <string>

#include "client/config/settings.h"

namespace spool {

/// SPOOL_NATIVE_CLIENT.
enum class NativeClient : std::uint8_t {
  kAuto,
  kMinimal,  ///< only for what librdkafka cannot do
  kOff,
};

enum class ClientRole : std::uint8_t { kSend, kFetch };
enum class ClientKind : std::uint8_t { kNative, kLibrdkafka };

/// What a command needs of its sender, besides the properties.
struct SendNeeds {
  bool no_acknowledgements = false;  ///< --acks 0
  /// An earlier attempt could not tell which record of a transaction a broker had refused.
  bool traces_refusal = false;
};

struct ClientChoice {
  ClientKind client = ClientKind::kNative;
  std::string reason = {};   ///< why it is librdkafka
  std::string ignored = {};  ///< the properties that the native client must do without
};

/// Why the native client may not connect at all; empty if it may.
[[nodiscard]] std::string native_obstacle(const remote::Settings& settings, NativeClient mode);

/// Depends on nothing but its arguments.
[[nodiscard]] ClientChoice choose_client(ClientRole role, const remote::Settings& settings,
                                         NativeClient mode, const SendNeeds& needs = {});

}  // namespace spool
