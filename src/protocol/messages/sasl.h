#pragma once
/// Who somebody is: SaslHandshake, SaslAuthenticate, and the SCRAM credentials of users.

#include "protocol/message.h"

namespace spool::kafka {

/// SCRAM mechanisms.
inline constexpr std::int8_t kScramSha256 = 1;
inline constexpr std::int8_t kScramSha512 = 2;

struct SaslHandshakeRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kSaslHandshake);
  std::string_view mechanism;

  static void fields(auto& io, auto& m) { io("mechanism", m.mechanism); }
};

struct SaslHandshakeResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kSaslHandshake);
  ErrorCode error_code = ErrorCode::kNone;
  std::vector<std::string_view> mechanisms;

  static void fields(auto& io, auto& m) {
    io("error_code", m.error_code);
    io("mechanisms", m.mechanisms);
  }
};

struct SaslAuthenticateRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kSaslAuthenticate);
  Bytes auth_bytes;

  static void fields(auto& io, auto& m) { io("auth_bytes", m.auth_bytes); }
};

struct SaslAuthenticateResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kSaslAuthenticate);
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  Bytes auth_bytes;
  std::int64_t session_lifetime_ms = 0;  ///< 0: for ever

  static void fields(auto& io, auto& m) {
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("auth_bytes", m.auth_bytes);
    io("session_lifetime_ms", m.session_lifetime_ms, since(1));
  }
};

struct DescribeUserScramCredentialsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeUserScramCredentials);
  struct User {
    std::string_view name;
    static void fields(auto& io, auto& m) { io("name", m.name); }
  };
  std::optional<std::vector<User>> users = std::vector<User>{};  ///< null: all

  static void fields(auto& io, auto& m) { io("users", m.users); }
};

struct DescribeUserScramCredentialsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kDescribeUserScramCredentials);
  struct Credential {
    std::int8_t mechanism = 0;
    std::int32_t iterations = 0;
    static void fields(auto& io, auto& m) {
      io("mechanism", m.mechanism);
      io("iterations", m.iterations);
    }
  };
  struct Result {
    std::string_view user;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    std::vector<Credential> credential_infos;
    static void fields(auto& io, auto& m) {
      io("user", m.user);
      io("error_code", m.error_code);
      io("error_message", m.error_message);
      io("credential_infos", m.credential_infos);
    }
  };
  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::kNone;
  std::optional<std::string_view> error_message = std::string_view{};
  std::vector<Result> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("error_code", m.error_code);
    io("error_message", m.error_message);
    io("results", m.results);
  }
};

struct AlterUserScramCredentialsRequest {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterUserScramCredentials);
  struct Deletion {
    std::string_view name;
    std::int8_t mechanism = 0;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("mechanism", m.mechanism);
    }
  };
  struct Upsertion {
    std::string_view name;
    std::int8_t mechanism = 0;
    std::int32_t iterations = 0;
    Bytes salt;
    Bytes salted_password;
    static void fields(auto& io, auto& m) {
      io("name", m.name);
      io("mechanism", m.mechanism);
      io("iterations", m.iterations);
      io("salt", m.salt);
      io("salted_password", m.salted_password);
    }
  };
  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;

  static void fields(auto& io, auto& m) {
    io("deletions", m.deletions);
    io("upsertions", m.upsertions);
  }
};

struct AlterUserScramCredentialsResponse {
  static constexpr wire::Api kApi = api_of(ApiKey::kAlterUserScramCredentials);
  struct Result {
    std::string_view user;
    ErrorCode error_code = ErrorCode::kNone;
    std::optional<std::string_view> error_message = std::string_view{};
    static void fields(auto& io, auto& m) {
      io("user", m.user);
      io("error_code", m.error_code);
      io("error_message", m.error_message);
    }
  };
  std::int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void fields(auto& io, auto& m) {
    io("throttle_time_ms", m.throttle_time_ms);
    io("results", m.results);
  }
};

}  // namespace spool::kafka
