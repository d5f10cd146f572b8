#include "topics/reassign_file.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <memory>
#include <optional>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "format/json_value.h"
#include "store/store.h"

namespace spool::reassign {
namespace {

constexpr std::size_t kPlanBytesMax = std::size_t{64} << 20;
using JsonField = simdjson::simdjson_result<JsonElement>;

Result<std::string> read_plan_text(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(
      path == "-" ? nullptr : std::fopen(path.c_str(), "re"), std::fclose);
  std::FILE* const file = path == "-" ? stdin : opened.get();
  std::string text;
  std::array<char, 65536> block{};
  while (file != nullptr && std::ferror(file) == 0) {
    if (text.size() > kPlanBytesMax)
      return fail(Errc::kTooLarge, "the plan exceeds the limit of 64 MiB");
    if (std::feof(file) != 0) return text;
    text.append(block.data(), std::fread(block.data(), 1, block.size(), file));
  }
  return fail(Error{Errc::kIo, errno, "cannot read the plan"});
}

std::optional<std::int32_t> json_id(const auto& field) {
  std::int64_t n = 0;
  if (field.get(n) != simdjson::SUCCESS || n < 0 || n > INT32_MAX) return std::nullopt;
  return static_cast<std::int32_t>(n);
}

bool is_any_log_dir(const JsonField& field) {
  simdjson::dom::array dirs;
  if (field.get(dirs) != simdjson::SUCCESS) return field.error() == simdjson::NO_SUCH_FIELD;
  bool any = true;
  for (const JsonElement dir : dirs) {
    std::string_view name;
    any = any && dir.get(name) == simdjson::SUCCESS && name == "any";
  }
  return any;
}

/// Returns what is wrong with the entry, or nothing.
std::string add_plan_entry(JsonElement entry, Assignment& out) {
  std::string_view topic;
  if (entry["topic"].get(topic) != simdjson::SUCCESS) return "'topic' must be a string";
  const auto partition = json_id(entry["partition"]);
  if (!partition) return "'partition' must be a partition number";
  simdjson::dom::array nodes;
  if (entry["replicas"].get(nodes) != simdjson::SUCCESS || nodes.size() == 0 ||
      nodes.size() > INT16_MAX)
    return "'replicas' must be a list of 1 to 32767 node IDs";
  if (!is_any_log_dir(entry["log_dirs"])) return "'log_dirs' other than \"any\" are not supported";
  const TopicPartition at{std::string(topic), PartitionId(*partition)};
  if (out.contains(at)) return label(at) + " is listed twice";
  std::set<Node> seen;
  for (const JsonElement item : nodes) {
    const auto node = json_id(item);
    if (!node) return "'replicas' must contain only node IDs";
    if (!seen.insert(*node).second) return fmt::format("node {} is listed twice", *node);
    out[at].push_back(*node);
  }
  return {};
}

Result<Assignment> parse_plan_file(const std::string& path) {
  TRY_ASSIGN(const std::string text, read_plan_text(path));
  JsonDocument document;
  const JsonElement* const root = document.parse(text);
  if (root == nullptr) return fail(Errc::kInvalid, "the plan is not valid JSON");
  simdjson::dom::array entries;
  if ((*root)["partitions"].get(entries) != simdjson::SUCCESS)
    return fail(Errc::kInvalid, "expected an object with a list 'partitions', as --export prints");
  const JsonField version = (*root)["version"];
  if (version.error() != simdjson::NO_SUCH_FIELD && json_id(version) != 1)
    return fail(Errc::kInvalid, "'version' must be 1");
  Assignment out;
  for (const JsonElement entry : entries) {
    const std::size_t index = out.size();
    if (const std::string flaw = add_plan_entry(entry, out); !flaw.empty())
      return fail(Errc::kInvalid, fmt::format("partitions[{}]: {}", index, flaw));
  }
  return out;
}

}  // namespace

Result<Assignment> read_assignment(const std::string& path) {
  auto out = parse_plan_file(path);
  if (!out) out.error().context.insert(0, path == "-" ? "stdin: " : fmt::format("'{}': ", path));
  return out;
}

Result<std::string> assignment_json(const Assignment& assignment) {
  std::string entries;
  for (const auto& [at, replicas] : assignment) {
    TRY(check_topic_name(at.topic));  // a valid name needs no escaping
    entries += entries.empty() ? "\n" : ",\n";
    entries += fmt::format(R"(  {{"topic":"{}","partition":{},"replicas":[{}]}})", at.topic,
                           at.partition.value(), fmt::join(replicas, ","));
  }
  return R"({"version":1,"partitions":[)" + entries + "\n]}\n";
}

}  // namespace spool::reassign
