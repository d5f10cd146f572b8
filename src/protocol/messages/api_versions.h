#pragma once
/// ApiVersions: what the other side speaks. A request in a version that a broker lacks is answered
/// with error 35 and a response of version 0, whose api_keys has the versions of ApiVersions, so
/// that the client knows what to ask in.

#include "protocol/message.h"

namespace spool::kafka {

struct ApiVersionsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kApiVersions);
  std::string_view client_software_name;
  std::string_view client_software_version;

  static void fields(auto& io, auto& m) {
    io("client_software_name", m.client_software_name, since(3));
    io("client_software_version", m.client_software_version, since(3));
  }
};

struct ApiVersionsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kApiVersions);
  struct ApiVersion {
    std::int16_t api_key = 0;
    std::int16_t min_version = 0;
    std::int16_t max_version = 0;
    static void fields(auto& io, auto& m) {
      io("api_key", m.api_key);
      io("min_version", m.min_version);
      io("max_version", m.max_version);
    }
  };
  struct SupportedFeature {
    std::string_view name;
    std::int16_t min_version = 0;
    std::int16_t max_version = 0;
    static void fields(auto& io, auto& m) {
      io("name", m.name, since(3));
      io("min_version", m.min_version, since(3));
      io("max_version", m.max_version, since(3));
    }
  };
  struct FinalizedFeature {
    std::string_view name;
    std::int16_t max_version_level = 0;
    std::int16_t min_version_level = 0;
    static void fields(auto& io, auto& m) {
      io("name", m.name, since(3));
      io("max_version_level", m.max_version_level, since(3));
      io("min_version_level", m.min_version_level, since(3));
    }
  };
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<ApiVersion> api_keys;
  std::int32_t throttle_time_ms = 0;
  std::vector<SupportedFeature> supported_features;
  std::int64_t finalized_features_epoch = -1;
  std::vector<FinalizedFeature> finalized_features;
  bool zk_migration_ready = false;

  static void fields(auto& io, auto& m) {
    io("error_code", m.error_code);
    io("api_keys", m.api_keys);
    io("throttle_time_ms", m.throttle_time_ms, since(1));
    io.tagged(0, "supported_features", m.supported_features, since(3));
    io.tagged(1, "finalized_features_epoch", m.finalized_features_epoch, since(3), -1);
    io.tagged(2, "finalized_features", m.finalized_features, since(3));
    io.tagged(3, "zk_migration_ready", m.zk_migration_ready, since(3));
  }
};

}  // namespace spool::kafka
