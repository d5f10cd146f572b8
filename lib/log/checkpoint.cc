#include "log/checkpoint.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {

namespace {

constexpr std::string_view kBlanks = " \t\r";

/// The next line of `text`, without its end; cut off.
std::string_view next_field(std::string_view& line) {
  const std::size_t from = line.find_first_not_of(kBlanks);
  if (from == std::string_view::npos) {
    line = {};
    return {};
  }
  const std::size_t to = std::min(line.find_first_of(kBlanks, from), line.size());
  const std::string_view field = line.substr(from, to - from);
  line = line.substr(to);
  return field;
}

bool ended(std::string_view line) {
  return line.find_first_not_of(kBlanks) == std::string_view::npos;
}

/// Calls `visit(topic, partition, offset)` for each line that can be read; whether all could.
template <class Visit>
Result<bool> parse(std::string_view text, const std::string& path, const Visit& visit) {
  if (text.empty()) return true;
  std::string_view line = next_line(text);
  std::int32_t version = 0;
  bool whole = number(next_field(line), version) && ended(line);
  if (whole && version != 0)
    return fail(Errc::kUnsupported, fmt::format("'{}' has unsupported version {}", path, version));
  line = next_line(text);
  std::size_t count = 0;
  whole = number(next_field(line), count) && ended(line) && whole;
  std::size_t seen = 0;
  while (!text.empty()) {
    line = next_line(text);
    const std::string_view topic = next_field(line);
    std::int32_t partition = -1;
    std::int64_t offset = -1;
    if (topic.empty() || !number(next_field(line), partition) ||
        !number(next_field(line), offset) || !ended(line) || partition < 0 || offset < 0) {
      whole = false;
      continue;
    }
    ++seen;
    visit(topic, PartitionId(partition), Offset(offset));
  }
  return whole && seen == count;
}

/// The text of a checkpoint file; empty where there is none.
Result<std::string> read_text(Fs& fs, const std::string& path) {
  auto text = read_file(fs, path);
  if (!text && text.error().code == Errc::kNotFound) return std::string();
  return text;
}

}  // namespace

Result<Checkpoint> read_checkpoint(Fs& fs, const std::string& path) {
  TRY_ASSIGN(const std::string text, read_text(fs, path));
  return parse_checkpoint(text, path);
}

Result<Checkpoint> parse_checkpoint(std::string_view text, const std::string& path) {
  Checkpoint out;
  TRY_ASSIGN(const bool whole,
             parse(text, path, [&](std::string_view topic, PartitionId partition, Offset offset) {
               out.entries.push_back({std::string(topic), partition, offset});
             }));
  out.damaged = !whole;
  return out;
}

std::string format_checkpoint(const std::vector<CheckpointEntry>& entries) {
  std::string out = fmt::format("0\n{}\n", entries.size());
  for (const CheckpointEntry& e : entries)
    out += fmt::format("{} {} {}\n", e.topic, e.partition.value(), e.offset.value());
  return out;
}

Result<std::optional<Offset>> checkpoint_offset(const LogEnv& env, const char* name,
                                                const PartitionPlace& place) {
  using Offsets = std::map<std::pair<std::string, PartitionId>, Offset>;
  const std::string path = join_path(env.root, name);
  const auto read = [&]() -> Result<Offsets> {
    TRY_ASSIGN(Checkpoint checkpoint, read_checkpoint(env.fs, path));
    Offsets out;
    for (CheckpointEntry& e : checkpoint.entries)
      out[{std::move(e.topic), e.partition}] = e.offset;
    return out;
  };
  TRY_ASSIGN(const auto offsets, env.parsed->get<Offsets>(env.fs, path, read));
  const auto found = offsets->find({place.topic, place.partition});
  return found == offsets->end() ? std::nullopt : std::optional(found->second);
}

Result<void> set_log_start(const LogEnv& env, const std::string& topic, PartitionId partition,
                           std::optional<Offset> start) {
  return set_checkpoint(env, kLogStartCheckpoint, topic, partition, start);
}

Result<void> set_checkpoint(const LogEnv& env, const char* name, const std::string& topic,
                            PartitionId partition, std::optional<Offset> offset) {
  const std::string path = join_path(env.root, name);
  TRY_ASSIGN(Checkpoint checkpoint, read_checkpoint(env.fs, path));
  auto& entries = checkpoint.entries;
  const auto at = std::find_if(entries.begin(), entries.end(), [&](const CheckpointEntry& e) {
    return e.partition == partition && e.topic == topic;
  });
  if (at == entries.end()) {
    if (!offset) return {};
    entries.push_back({topic, partition, *offset});
  } else if (offset) {
    if (at->offset == *offset) return {};
    at->offset = *offset;
  } else {
    entries.erase(at);
  }
  return replace_file(env.fs, path, format_checkpoint(entries), env.file_mode, Durability::kNamed);
}

Result<void> forget_topics(const LogEnv& env, const std::set<std::string>& topics) {
  for (const char* name : kCheckpoints) {
    const std::string path = join_path(env.root, name);
    TRY_ASSIGN(Checkpoint checkpoint, read_checkpoint(env.fs, path));
    auto& entries = checkpoint.entries;
    const auto gone = std::remove_if(entries.begin(), entries.end(), [&](const CheckpointEntry& e) {
      return topics.contains(e.topic);
    });
    if (gone == entries.end()) continue;
    entries.erase(gone, entries.end());
    TRY(replace_file(env.fs, path, format_checkpoint(entries), env.file_mode, Durability::kNamed));
  }
  return {};
}

}  // namespace spool
