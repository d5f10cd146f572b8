#pragma once
/// A client of the Confluent Schema Registry API.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "format/registry/config.h"
#include "net/http_client.h"

namespace spool::registry {

struct Reference {
  std::string name;     ///< an Avro type name or a Protobuf import path
  std::string subject;  ///< in a response, qualified by the context of the referring schema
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

/// The prefix `:.CONTEXT:` of a qualified subject, or empty.
[[nodiscard]] std::string context_of(std::string_view subject);

/// The name and text of each.
using Dependencies = std::vector<std::pair<std::string, std::string>>;

/// Not thread-safe. Errc::kNotFound only if a registry says that the subject or schema does not
/// exist. Failed connections, denied access and unexpected responses are Errc::kUnreachable.
class Client {
 public:
  explicit Client(Config config) : config_(std::move(config)), http_(config_.http) {}

  /// Ids are unique only within a context, which the registry derives from `subject`.
  [[nodiscard]] Result<Schema> by_id(std::uint32_t id, const std::string& subject);
  [[nodiscard]] Result<Schema> by_guid(const std::string& guid);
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
  /// The newest version that differs from an Avro `schema` only in whitespace.
  std::optional<Schema> search_versions(const std::string& subject, const Schema& schema);
  /// A GET, or a POST if there is a body, with retries and failover.
  Result<std::string> call(const std::string& path, const std::string& body);
  Result<net::HttpResponse> send(const std::string& path, const std::string& body);
  Result<Schema> fetch(const std::string& path, std::string_view subject,
                       const std::string& body = {});
  [[nodiscard]] Unexpected failure(Errc code, const std::string& cause) const;

  Config config_;
  net::HttpClient http_;
  std::size_t current_ = 0;                   ///< index into config_.servers
  std::map<std::string, Schema> referenced_;  ///< by request path
};

}  // namespace spool::registry
