#include "format/registry/client.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <thread>

#include <fmt/format.h>
#include <simdjson.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/percent_encoding.h"
#include "base/printable.h"

namespace spool::registry {
namespace {

constexpr int kReferenceDepthMax = 64;
constexpr std::size_t kReferencesMax = 1000;
constexpr std::size_t kReferencedBytesMax = std::size_t{16} << 20;
constexpr int kRedirectsMax = 3;
constexpr std::size_t kServerMessageBytesMax = 1000;

using Json = simdjson::simdjson_result<simdjson::dom::element>;

std::string text_or(const Json& value, std::string_view fallback) {
  std::string_view text;
  return std::string(value.get(text) == simdjson::SUCCESS ? text : fallback);
}

/// -1 unless it is a 32-bit integer.
std::int32_t integer_of(const Json& value) {
  std::int64_t n = 0;
  const bool valid = value.get(n) == simdjson::SUCCESS && std::in_range<std::int32_t>(n);
  return valid ? static_cast<std::int32_t>(n) : -1;
}

std::string json_string(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') out += '\\';
    if (static_cast<unsigned char>(c) < ' ')
      out += fmt::format("\\u{:04x}", int{c});
    else
      out += c;
  }
  return out + '"';
}

/// Omits default values, because registries that only know Avro reject those fields.
std::string request_body(const Schema& schema) {
  std::string out = R"({"schema":)" + json_string(schema.text);
  if (schema.type != "AVRO") out += R"(,"schemaType":)" + json_string(schema.type);
  std::string list;
  for (const Reference& r : schema.references)
    list += fmt::format(R"(,{{"name":{},"subject":{},"version":{}}})", json_string(r.name),
                        json_string(r.subject), r.version);
  if (!list.empty()) out += fmt::format(R"(,"references":[{}])", list.substr(1));
  return out + '}';
}

std::optional<Schema> parse_response(const std::string& body, std::string_view subject) {
  simdjson::dom::parser parser;
  const Json root = parser.parse(body);
  if (!root["schema"].is_string()) return std::nullopt;
  Schema out;
  out.type = text_or(root["schemaType"], "AVRO");
  out.text = text_or(root["schema"], "");
  out.id = integer_of(root["id"]);
  out.version = integer_of(root["version"]);
  const std::string context = context_of(text_or(root["subject"], subject));
  simdjson::dom::array list;
  if (root["references"].get(list) == simdjson::SUCCESS) {
    for (const simdjson::dom::element r : list) {
      if (!r["name"].is_string() || !r["subject"].is_string() || !r["version"].is_int64())
        return std::nullopt;
      std::string target = text_or(r["subject"], "");
      if (context_of(target).empty()) target.insert(0, context);
      out.references.push_back({text_or(r["name"], ""), target, integer_of(r["version"])});
    }
  }
  for (const char* const phase : {"domainRules", "encodingRules"})
    if (root["ruleSet"][phase].get(list) == simdjson::SUCCESS)
      for (const simdjson::dom::element rule : list)
        out.encrypted = out.encrypted || text_or(rule["type"], "").starts_with("ENCRYPT");
  return out;
}

Error response_error(const net::HttpResponse& response, bool posted) {
  const auto error = [&](Errc code, std::string_view text) {
    return Error{code, 0, fmt::format("{} (HTTP {})", text, response.status)};
  };
  // The body or the redirect target could contain credentials.
  if (response.status == 401)
    return error(Errc::kUnreachable,
                 "authentication failed: check basic.auth.user.info or bearer.auth.token");
  if (response.status == 403) return error(Errc::kUnreachable, "access denied");
  if (!response.redirect.empty())
    return error(Errc::kUnreachable,
                 "redirected to another server or in a loop: use the final URL");
  simdjson::dom::parser parser;
  const Json root = parser.parse(response.body);
  std::string message = text_or(root["message"], "request failed");
  // Confluent's registry repeats the whole schema and gives the reason last.
  if (message.size() > kServerMessageBytesMax)
    message.replace(kServerMessageBytesMax / 4, message.size() - kServerMessageBytesMax, " ... ");
  message = printable(message);
  // A wrong URL also gives 404, but without a five-digit code. It must not cause skipped records.
  if (response.status == 404)
    return integer_of(root["error_code"]) / 100 == 404
               ? error(Errc::kNotFound, message)
               : error(Errc::kUnreachable, message + ": check the path of the URL");
  if (posted && response.status == 409) return error(Errc::kConflict, message);
  return error(posted && response.status == 422 ? Errc::kUsage : Errc::kUnreachable, message);
}

bool is_transient(const Result<net::HttpResponse>& response) {
  if (!response) return response.error().code == Errc::kUnreachable;
  return response->status >= 500 || response->status == 408 || response->status == 429;
}

std::optional<std::string> without_whitespace(const std::string& json) {
  simdjson::dom::parser parser;
  simdjson::dom::element root;
  if (parser.parse(json).get(root) != simdjson::SUCCESS) return std::nullopt;
  return simdjson::minify(root);
}

std::string subject_path(const std::string& subject) {
  return "/subjects/" + percent_encode(subject);
}

}  // namespace

std::string context_of(std::string_view subject) {
  const std::size_t end = subject.starts_with(":.") ? subject.find(':', 2) : std::string::npos;
  return std::string(end == std::string::npos ? "" : subject.substr(0, end + 1));
}

Unexpected Client::failure(Errc code, const std::string& cause) const {
  return fail(code, fmt::format("schema registry {}: {}", config_.servers[current_].url, cause));
}

Result<net::HttpResponse> Client::send(const std::string& path, const std::string& body) {
  const Server& server = config_.servers[current_];
  net::HttpRequest request{"GET", server.url + path, config_.headers,
                           {},    server.user,       server.password};
  request.headers.emplace_back("Accept: application/vnd.schemaregistry.v1+json, application/json");
  if (config_.bearer) {
    TRY_ASSIGN(const std::string token, config_.bearer->token(config_.http.cancelled));
    request.headers.push_back("Authorization: Bearer " + token);
  }
  if (!body.empty()) {
    request.method = "POST";
    request.body = body;
    request.headers.emplace_back("Content-Type: application/vnd.schemaregistry.v1+json");
  }
  const std::string origin =
      request.url.substr(0, request.url.find('/', request.url.find("://") + 3) + 1);
  for (int redirects = 0;; ++redirects) {
    auto response = http_.send(request);
    if (!response || !response->redirect.starts_with(origin) || redirects == kRedirectsMax)
      return response;
    request.url = response->redirect;
  }
}

Result<std::string> Client::call(const std::string& path, const std::string& body) {
  const std::size_t servers = config_.servers.size();
  const std::size_t attempts_max = servers * static_cast<std::size_t>(config_.retries + 1);
  auto response = send(path, body);
  std::size_t attempts = 1;
  const Backoff backoff(config_.retry_wait_ms, config_.retry_wait_max_ms);
  for (int rounds = 0; is_transient(response) && attempts < attempts_max;) {
    if (attempts++ % servers == 0) {
      for (const std::int64_t until = steady_ms() + backoff.after(rounds++); steady_ms() < until;) {
        if (config_.http.cancelled()) return failure(Errc::kCancelled, "interrupted");
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
      }
    }
    current_ = (current_ + 1) % servers;
    response = send(path, body);
  }
  // A node may lag behind the one that registered the schema. A full round ends at the same node.
  for (std::size_t i = 1; i <= servers && response && response->status == 404; ++i) {
    current_ = (current_ + 1) % servers;
    if (i == servers) break;
    if (auto other = send(path, body); other && other->status / 100 == 2)
      response = std::move(other);
  }
  if (response && response->status / 100 == 2) return std::move(response->body);
  Error error = response ? response_error(*response, !body.empty()) : response.error();
  if (error.code == Errc::kDenied)
    error.hints.emplace_back("check the host name and schema.registry.ssl.ca.location");
  if (error.code == Errc::kDenied || error.code == Errc::kTooLarge) error.code = Errc::kUnreachable;
  if (attempts > 1 && is_transient(response))
    error.context += fmt::format("; gave up after {} attempts", attempts);
  Result<> failed = failure(error.code, error.context);
  failed.error().hints = std::move(error.hints);
  return fail(failed.error());
}

Result<Schema> Client::fetch(const std::string& path, std::string_view subject,
                             const std::string& body) {
  TRY_ASSIGN(const std::string response, call(path, body));
  auto schema = parse_response(response, subject);
  if (!schema || (path.starts_with("/subjects/") && schema->id < 0))
    return failure(Errc::kUnreachable, fmt::format("the response to {} is not a schema", path));
  return std::move(*schema);
}

Result<Schema> Client::by_id(std::uint32_t id, const std::string& subject) {
  auto schema =
      fetch(fmt::format("/schemas/ids/{}?subject={}", id, percent_encode(subject)), subject);
  if (schema) schema->id = static_cast<std::int32_t>(id);
  return schema;
}

Result<Schema> Client::by_guid(const std::string& guid) {
  return fetch("/schemas/guids/" + guid, {});
}

Result<Schema> Client::latest(const std::string& subject) {
  return fetch(subject_path(subject) + "/versions/latest", subject);
}

Result<Schema> Client::look_up(const std::string& subject, const Schema& schema) {
  const std::string body = request_body(schema);
  if (!config_.normalize) {
    auto exact = fetch(subject_path(subject), subject, body);
    if (exact || exact.error().code != Errc::kNotFound) return exact;
  }
  // Without this, Apicurio finds no match if only the whitespace differs.
  auto found = fetch(subject_path(subject) + "?normalize=true", subject, body);
  // Apicurio 2.3 ignores that parameter.
  if (!found && found.error().code == Errc::kNotFound && schema.type == "AVRO")
    if (auto same = search_versions(subject, schema)) return std::move(*same);
  return found;
}

std::optional<Schema> Client::search_versions(const std::string& subject, const Schema& schema) {
  const std::string path = subject_path(subject) + "/versions";
  const auto wanted = without_whitespace(schema.text);
  const std::string listing = call(path, {}).value_or("");
  simdjson::dom::parser parser;
  simdjson::dom::array list;
  if (!wanted || parser.parse(listing).get(list) != simdjson::SUCCESS) return std::nullopt;
  std::set<std::int32_t, std::greater<>> versions;
  for (const simdjson::dom::element version : list)
    versions.insert(integer_of(simdjson::dom::element(version)));
  for (const std::int32_t version : versions) {
    auto found = fetch(fmt::format("{}/{}", path, version), subject);
    if (!found) break;
    if (found->type == schema.type && without_whitespace(found->text) == wanted)
      return std::move(*found);
  }
  return std::nullopt;
}

Result<Schema> Client::add(const std::string& subject, const Schema& schema) {
  TRY(call(subject_path(subject) + "/versions" + (config_.normalize ? "?normalize=true" : ""),
           request_body(schema)));
  // Only a lookup reports the version. A secondary node may take a moment to learn of it.
  auto found = look_up(subject, schema);
  for (int i = 0; i < config_.retries && !found && found.error().code == Errc::kNotFound; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    found = look_up(subject, schema);
  }
  return found;
}

struct Client::Traversal {
  std::set<std::string> ancestors;  ///< request paths
  std::set<std::string> names;
  std::size_t bytes = 0;
  Dependencies found;
};

Result<> Client::collect(const Schema& schema, int depth, Traversal& traversal) {
  for (const Reference& r : schema.references) {
    const auto unusable = [&](Errc code, const std::string& cause) {
      return fail(code, fmt::format("reference to version {} of subject '{}': {}", r.version,
                                    printable(r.subject), cause));
    };
    // Old records may depend on a version that has been soft-deleted since.
    const std::string path =
        fmt::format("{}/versions/{}?deleted=true", subject_path(r.subject), r.version);
    if (traversal.ancestors.contains(path))
      return unusable(Errc::kInvalid, "the references form a cycle");
    if (!traversal.names.insert(r.name).second) continue;
    if (depth == kReferenceDepthMax)
      return unusable(Errc::kInvalid,
                      fmt::format("references are nested more than {} deep", depth));
    if (!referenced_.contains(path)) {
      auto fetched = fetch(path, r.subject);
      if (!fetched && fetched.error().code != Errc::kNotFound) return fail(fetched.error());
      if (!fetched) return unusable(Errc::kNotFound, fetched.error().context);
      referenced_.emplace(path, std::move(*fetched));
    }
    const Schema& target = referenced_.at(path);
    traversal.bytes += target.text.size();
    if (traversal.names.size() > kReferencesMax || traversal.bytes > kReferencedBytesMax)
      return unusable(Errc::kInvalid, fmt::format("the references exceed {} schemas or {} bytes",
                                                  kReferencesMax, kReferencedBytesMax));
    traversal.ancestors.insert(path);
    TRY(collect(target, depth + 1, traversal));
    traversal.ancestors.erase(path);
    traversal.found.emplace_back(r.name, target.text);
  }
  return {};
}

Result<Dependencies> Client::dependencies(const Schema& schema) {
  Traversal traversal;
  TRY(collect(schema, 0, traversal));
  return std::move(traversal.found);
}

}  // namespace spool::registry
