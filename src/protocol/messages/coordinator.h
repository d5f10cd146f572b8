#pragma once
/// FindCoordinator: which broker keeps a group or a transactional id.

#include "protocol/message.h"

namespace spool::kafka {

/// Kinds of keys.
inline constexpr std::int8_t kGroupKey = 0;
inline constexpr std::int8_t kTransactionKey = 1;
inline constexpr std::int8_t kShareKey = 2;

struct FindCoordinatorRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kFindCoordinator);
  std::string_view key;  ///< until version 3; later any number of coordinator_keys
  std::int8_t key_type = kGroupKey;
  std::vector<std::string_view> coordinator_keys;

  static void fields(auto& io, auto& m) {
    io("key", m.key, until(3));
    io("key_type", m.key_type, since(1));
    io("coordinator_keys", m.coordinator_keys, since(4));
  }
};

struct FindCoordinatorResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kFindCoordinator);
  struct Coordinator {
    std::string_view key;
    std::int32_t node_id = 0;
    std::string_view host;
    std::int32_t port = 0;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("key", m.key, since(4));
      io("node_id", m.node_id, since(4));
      io("host", m.host, since(4));
      io("port", m.port, since(4));
      io("error_code", m.error_code, since(4));
      io("error_message", m.error_message, since(4));
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;  ///< this and what follows: until version 3
  std::optional<std::string_view> error_message = std::string_view{};
  std::int32_t node_id = 0;
  std::string_view host;
  std::int32_t port = 0;
  std::vector<Coordinator> coordinators;  ///< since version 4, one for each key

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io("error_code", m.error_code, until(3));
    io("error_message", m.error_message, since(1).until(3));
    io("node_id", m.node_id, until(3));
    io("host", m.host, until(3));
    io("port", m.port, until(3));
    io("coordinators", m.coordinators, since(4));
  }
};

}  // namespace spool::kafka
