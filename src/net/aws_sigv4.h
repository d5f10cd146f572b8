#pragma once
/// AWS Signature Version 4. OpenSSL is loaded by the first signature.

#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"

namespace spool::net {

struct Sigv4Request {
  std::string method;
  std::string path;                            ///< percent-encoded, as it is sent
  std::map<std::string, std::string> query;    ///< not encoded
  std::map<std::string, std::string> headers;  ///< the signed ones, by lower-case name
  /// In hex; by default that of an empty body.
  std::string payload_sha256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

  /// The canonical query, which is also the one to send.
  [[nodiscard]] std::string query_string() const;
  /// The value of SignedHeaders.
  [[nodiscard]] std::string header_names() const;
};

/// The caller first adds date() and any session token to the request: as headers for
/// authorization(), or with the other X-Amz-* parameters to the query of a presigned URL.
struct Sigv4Signer {
  std::string access_key_id;
  std::string secret_access_key;
  std::string region;
  std::string service;
  TimestampMs time;

  /// The value of X-Amz-Date.
  [[nodiscard]] std::string date() const;
  /// The value of X-Amz-Credential.
  [[nodiscard]] std::string credential() const;
  /// The value of X-Amz-Signature.
  [[nodiscard]] Result<std::string> signature(const Sigv4Request& request) const;
  /// The value of the Authorization header.
  [[nodiscard]] Result<std::string> authorization(const Sigv4Request& request) const;
};

}  // namespace spool::net
