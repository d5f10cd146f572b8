#pragma once
/// A client of the Confluent Schema Registry API.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "net/http_client.h"
#include "registry/config.h"

namespace spool::registry {

struct Reference {
  std::string name;  ///< an Avro type name or a Protobuf import path
  std::string subject;
  std::int32_t version = 0;
};

struct Schema {
  std::string type = "AVRO";  ///< or PROTOBUF or JSON
  std::string text;
  std::vector<Reference> references;
  /// -1 where the registry does not report them.
  std::int32_t id = -1;
  std::int32_t version = -1;
  bool encrypted = false;  ///< its rules require client-side encryption
};

/// The name and text of each.
using Dependencies = std::vector<std::pair<std::string, std::string>>;

/// Not thread-safe. Errc::kNotFound only if a registry says that the subject or schema does not
/// exist. Failed connections, denied access and unexpected responses are Errc::kUnreachable.
class Client {
 public:
  explicit Client(Config config) : config_(std::move(config)), http_(config_.http) {}

  [[nodiscard]] Result<Schema> by_id(std::uint32_t id);
  [[nodiscard]] Result<Schema> latest(const std::string& subject);
  /// The version of `subject` that equals `schema`.
  [[nodiscard]] Result<Schema> look_up(const std::string& subject, const Schema& schema);
  /// Registers `schema` unless `subject` has it. Errc::kConflict if it is incompatible.
  [[nodiscard]] Result<Schema> add(const std::string& subject, const Schema& schema);
  /// All that `schema` refers to, each after its own dependencies. Errc::kInvalid for a cycle or
  /// an exceeded limit.
  [[nodiscard]] Result<Dependencies> dependencies(const Schema& schema);

 private:
  struct Traversal;
  Result<> collect(const Schema& schema, int depth, Traversal& traversal);
  /// A GET, or a POST if there is a body, with retries and failover.
  Result<std::string> call(const std::string& path, const std::string& body);
  Result<net::HttpResponse> send(const std::string& path, const std::string& body);
  Result<Schema> fetch(const std::string& path, const std::string& body = {});
  [[nodiscard]] tl::unexpected<Error> failure(Errc code, const std::string& cause) const;

  Config config_;
  net::HttpClient http_;
  std::size_t current_ = 0;                           ///< index into config_.servers
  std::map<std::string, Result<Schema>> referenced_;  ///< by request path
};

}  // namespace spool::registry
