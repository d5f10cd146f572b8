#include "engine/sources/topics/offsets_file.h"

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "base/decode_text.h"
#include "base/text_file.h"
#include "group/commit_witness.h"
#include "io/atomic_file.h"
#include "io/umask.h"
#include "store/store.h"

namespace spool {

namespace {

constexpr std::uint32_t kMode = 0644;

std::string_view next_word(std::string_view& line) {
  const std::size_t begin = std::min(line.find_first_not_of(" \t"), line.size());
  const std::size_t end = std::min(line.find_first_of(" \t", begin), line.size());
  const std::string_view word = line.substr(begin, end - begin);
  line.remove_prefix(end);
  return word;
}

/// Takes a witness or a note.
void read_comment(std::string_view comment, OffsetsFile& out) {
  const std::string topic(next_word(comment));
  if (const CommitNote note = CommitNote::parse(comment); !note.text().empty())
    out.notes[topic] = note;
  std::int32_t partition = 0;
  if (!spool::number(next_word(comment), partition)) return;
  if (const std::string_view word = next_word(comment); word.starts_with(kWitnessPrefix))
    out.witnesses[{topic, PartitionId(partition)}] = word;
}

Result<OffsetsFile> read_content(Fs& fs, const std::string& path) {
  OffsetsFile out;
  TRY(check_replaceable(path));
  const auto text = read_file(fs, path);
  if (!text && text.error().code == Errc::kNotFound) {
    const std::string real = behind_links(path);
    const std::size_t slash = real.rfind('/');
    const std::string folder = slash == std::string::npos ? "." : real.substr(0, slash + 1);
    if (!fs.stat(folder))  // better now than at the first write
      return fail(
          Errc::kIo,
          fmt::format("cannot store offsets in '{}': directory '{}' does not exist", path, folder));
    return out;
  }
  if (!text) return fail(text.error());
  TRY_ASSIGN(const std::string decoded, decode_text(*text, path));
  std::map<TopicPartition, int> offset_lines;
  std::map<std::string, int> id_lines;
  std::string_view left = decoded;
  for (int number_of_line = 1; !left.empty(); ++number_of_line) {
    const std::string_view line = left.substr(0, left.find('\n'));
    left.remove_prefix(std::min(left.size(), line.size() + 1));
    const std::size_t first = line.find_first_not_of(" \t");
    if (first == std::string_view::npos) continue;
    if (line[first] == '#') {
      read_comment(line.substr(first + 1), out);
      const auto id = parse_topic_id_line(line);
      if (!id) continue;
      const int earlier = id_lines.try_emplace(id->first, number_of_line).first->second;
      if (out.ids.insert(*id).first->second != id->second)
        return fail(
            Errc::kInvalid,
            fmt::format("'{}', line {}: the ID of topic '{}' conflicts with the ID at line {}",
                        path, number_of_line, id->first, earlier),
            {"keep the lines of only one"});
      continue;
    }
    const auto parsed = parse_offset_line(line);
    if (!parsed)
      return fail(Errc::kInvalid, fmt::format("'{}', line {}: expected TOPIC PARTITION OFFSET",
                                              path, number_of_line));
    const auto& [at, offset] = *parsed;
    const int earlier = offset_lines.try_emplace(at, number_of_line).first->second;
    if (const Offset known = out.offsets.insert(*parsed).first->second; known != offset)
      return fail(
          Errc::kInvalid,
          fmt::format("'{}', line {}: offset {} for {}-{} conflicts with offset {} at line {}",
                      path, number_of_line, offset.value(), at.topic, at.partition.value(),
                      known.value(), earlier),
          {"keep one line per partition"});
  }
  return out;
}

void leave_out_deleted(const TopicIds& there, OffsetsFile& content) {
  std::erase_if(content.offsets, [&](const auto& entry) {
    const auto was = content.ids.find(entry.first.topic);
    const auto is = there.find(entry.first.topic);
    return was != content.ids.end() && is != there.end() && was->second != is->second;
  });
}

}  // namespace

std::optional<std::pair<std::string, Uuid>> parse_topic_id_line(std::string_view line) {
  if (next_word(line) != "#") return std::nullopt;
  const std::string topic(next_word(line));
  const auto id = Uuid::parse(next_word(line));
  if (!id || !next_word(line).empty()) return std::nullopt;
  return std::pair(topic, *id);
}

std::optional<std::pair<TopicPartition, Offset>> parse_offset_line(std::string_view line) {
  const std::string topic(next_word(line));
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  if (!check_topic_name(topic) || !number(next_word(line), partition) ||
      !number(next_word(line), offset) || partition < 0 || offset < 0 || !next_word(line).empty())
    return std::nullopt;
  return std::pair(TopicPartition{topic, PartitionId(partition)}, Offset(offset));
}

Result<OffsetsFile> read_offsets_file(Fs& fs, const std::string& path, const TopicIds& ids) {
  TRY_ASSIGN(OffsetsFile content, read_content(fs, path));
  leave_out_deleted(ids, content);
  return content;
}

Result<void> update_offsets_file(Fs& fs, const std::string& path,
                                 const std::map<TopicPartition, Offset>& changes,
                                 const TopicIds& ids, const OffsetWitnesses& witnesses,
                                 const CommitNote& note) {
  TRY_ASSIGN(OffsetsFile content, read_offsets_file(fs, path, ids));
  for (const auto& [at, offset] : changes) {
    content.offsets[at] = offset;
    content.witnesses[at] = witnesses.at(at);
    content.notes[at.topic] = {.job = note.job};
    const auto id = ids.find(at.topic);
    if (id == ids.end()) {
      content.ids.erase(at.topic);
    } else {
      content.ids.insert_or_assign(at.topic, id->second);
    }
  }
  std::string text;
  const std::string* topic = nullptr;
  for (const auto& [at, offset] : content.offsets) {
    if (topic == nullptr || *topic != at.topic) {
      if (const auto id = content.ids.find(at.topic); id != content.ids.end())
        text += fmt::format("# {} {}\n", at.topic, id->second.text());
      if (const std::string words = content.notes[at.topic].text(); !words.empty())
        text += fmt::format("# {} {}\n", at.topic, words);
    }
    topic = &at.topic;
    if (const std::string& witness = content.witnesses[at]; !witness.empty())
      text += fmt::format("# {} {} {}\n", at.topic, at.partition.value(), witness);
    text += fmt::format("{} {} {}\n", at.topic, at.partition.value(), offset.value());
  }
  const auto there = fs.stat(path);
  return replace_file(fs, behind_links(path), text, there ? there->mode : under_umask(kMode),
                      Durability::kNamed);
}

}  // namespace spool
