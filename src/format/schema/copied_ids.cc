#include "format/schema/copied_ids.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <simdjson.h>

#include "backend/signals.h"
#include "base/job_fault.h"
#include "format/confluent_frame.h"
#include "format/registry/client.h"

namespace spool::schema {
namespace {

// For the keys or the values of one topic. Binary data can look like ever new ids.
constexpr std::size_t kComparedIdsMax = 10'000;
constexpr int kUnmatchedIdsMax = 20;

std::string with_sorted_members(simdjson::dom::element json) {
  std::vector<std::string> parts;
  if (simdjson::dom::object object; json.get(object) == simdjson::SUCCESS) {
    for (const auto member : object)
      parts.push_back(fmt::format("{}:{}", member.key, with_sorted_members(member.value)));
    std::ranges::sort(parts);
    return fmt::format("{{{}}}", fmt::join(parts, ","));
  }
  simdjson::dom::array array;
  if (json.get(array) != simdjson::SUCCESS) return simdjson::minify(json);
  for (const auto item : array)
    parts.push_back(with_sorted_members(item));
  return fmt::format("[{}]", fmt::join(parts, ","));
}

/// Registries differ in how they lay out a schema.
std::string comparable_schema(std::string text) {
  simdjson::dom::parser parser;
  if (simdjson::dom::element json; parser.parse(text).get(json) == simdjson::SUCCESS)
    return with_sorted_members(json);
  std::erase_if(text, [](unsigned char c) { return std::isspace(c) != 0; });
  return text;
}

class ComparedRegistry {
 public:
  explicit ComparedRegistry(Result<registry::Config> config) : config_(std::move(config)) {}

  /// The schema with its type and references; empty if the registry does not have the id.
  Result<std::set<std::string>> meaning(const ConfluentFrame& frame, const std::string& subject) {
    if (!config_) return fail(config_.error());
    config_->http.cancelled = [] { return pending_signal() != 0; };
    if (!client_) client_.emplace(*config_);
    const auto id = frame.number();
    const auto schema = id ? client_->by_id(*id, subject) : client_->by_guid(frame.name());
    if (!schema && schema.error().code == Errc::kNotFound) return std::set<std::string>();
    if (!schema) return fail(schema.error());
    std::set<std::string> out{schema->type + ' ' + comparable_schema(schema->text)};
    TRY_ASSIGN(const auto dependencies, client_->dependencies(*schema));
    for (const auto& [name, text] : dependencies)
      out.insert(name + '=' + comparable_schema(text));
    return out;
  }

 private:
  Result<registry::Config> config_;
  std::optional<registry::Client> client_;
};

class RegistryComparison final : public CopiedIds {
 public:
  RegistryComparison(Result<registry::Config> source, Result<registry::Config> target,
                     Reporter reporter)
      : source_(std::move(source)), target_(std::move(target)), reporter_(std::move(reporter)) {}

  void note_read(const std::string& from, const std::string& to, const Record& record) override {
    for (Part& part : parts_) {
      const auto frame = part.frame_of(record);
      if (!frame || frame->number() == 0U) continue;  // small big-endian numbers start like that
      Topic& topic = part.topics[from];
      if (topic.ids.contains(frame->id) || topic.ids.size() == kComparedIdsMax) continue;
      topic.to = to;
      topic.ids.emplace(frame->id);
      part.pending.emplace(frame->id, from);
    }
  }

  Result<void> check_written(const Record& record) override {
    for (Part& part : parts_) {
      const auto frame = part.pending.empty() ? std::nullopt : part.frame_of(record);
      if (!frame) continue;
      for (auto [at, end] = part.pending.equal_range(frame->id); at != end;
           at = part.pending.erase(at))
        TRY(compare(part, at->second, *frame));
    }
    return {};
  }

 private:
  struct Topic {
    std::string to;
    std::set<std::string, std::less<>> ids;
    int unmatched = 0;  ///< ids that the source's registry lacks
    int warnings = 0;
  };
  struct Part {
    std::string_view name;
    std::string_view header;
    std::optional<std::string_view> Record::* data;
    std::map<std::string, Topic> topics = {};
    std::multimap<std::string, std::string, std::less<>> pending = {};  ///< ids, and their topics

    [[nodiscard]] std::optional<ConfluentFrame> frame_of(const Record& record) const {
      const auto& bytes = record.*data;
      return bytes ? confluent_frame(last_header(record.headers, header), *bytes) : std::nullopt;
    }
  };

  Result<void> compare(Part& part, const std::string& from, const ConfluentFrame& frame) {
    Topic& topic = part.topics.at(from);
    if (failed_ || topic.unmatched == kUnmatchedIdsMax) return {};
    const std::string what =
        fmt::format("{}s copied to '{}' keep schema id {}", part.name, topic.to, frame.name());
    const auto before = source_.meaning(frame, fmt::format("{}-{}", from, part.name));
    const auto after =
        before ? target_.meaning(frame, fmt::format("{}-{}", topic.to, part.name)) : before;
    if (!after) {
      failed_ = true;  // each further attempt would hold up the copy
      if (after.error().code != Errc::kCancelled)
        reporter_.warning(what + ", which may be another schema in the target's registry",
                          {"this run cannot compare the registries: " + after.error().message()});
      return {};
    }
    if (before->empty()) ++topic.unmatched;
    if (*before == *after) return {};  // if neither has the id, the data is not framed
    const std::string text = fmt::format("{}, which is {} in the target's registry", what,
                                         after->empty() ? "unknown" : "another schema");
    const Hints hints{
        part.data == &Record::key
            ? "to encode them again, pipe consume -J into produce -J, both with --key-schema "
              "registry"
            : "to encode them again, use -J --pipe cat --value-schema registry --to-value-schema "
              "registry"};
    if (!before->empty() && !after->empty()) return fail(job_fault(text, hints));
    if (++topic.warnings <= kUnmatchedIdsMax) reporter_.warning(text, hints);
    return {};
  }

  ComparedRegistry source_;
  ComparedRegistry target_;
  const Reporter reporter_;
  std::array<Part, 2> parts_{
      {{"key", kKeySchemaIdHeader, &Record::key}, {"value", kValueSchemaIdHeader, &Record::value}}};
  bool failed_ = false;
};

}  // namespace

std::unique_ptr<CopiedIds> CopiedIds::between(const Registry& source, const Registry& target,
                                              const Reporter& reporter) {
  const auto config_of = [](const Registry& end) -> Result<registry::Config> {
    if (!end) return fail(end.error());
    return registry::read_config(end->registry_url, end->properties);
  };
  auto from = config_of(source);
  auto to = config_of(target);
  if ((from && from->servers.empty()) || (to && to->servers.empty())) return nullptr;
  // On Confluent Cloud, a request header can select among the registries of one URL.
  if (from && to && from->headers == to->headers)
    for (const registry::Server& server : from->servers)
      if (std::ranges::count(to->servers, server.url, &registry::Server::url) > 0) return nullptr;
  return std::make_unique<RegistryComparison>(std::move(from), std::move(to), reporter);
}

}  // namespace spool::schema
