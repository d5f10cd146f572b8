#include "engine/produce/dump_placement.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <numeric>

#include "engine/sources/files/input.h"

namespace spool {
namespace {

constexpr std::size_t kDumpKeysMin = 10;
/// So many keys do not fit a partition count by chance.
constexpr std::size_t kDumpKeysEnough = 32;
constexpr std::int32_t kDumpPartitionsMax = 10'000;
/// A field's name and the start of its value fit into this.
constexpr std::size_t kFieldStartBytes = 64;

/// Calls `visit` with the text after each occurrence of a JSON field's quoted name and its colon.
void each_field_value(std::string_view text, std::string_view name, const auto& visit) {
  while (const void* const found = ::memmem(text.data(), text.size(), name.data(), name.size())) {
    text.remove_prefix(static_cast<std::size_t>(static_cast<const char*>(found) - text.data()) +
                       name.size());
    text.remove_prefix(std::min(text.find_first_not_of(": \t\r\n"), text.size()));
    visit(text);
  }
}

/// What a file may have, by a search that is much faster than parsing. The search also finds the
/// fields of nested objects.
struct DumpMentions {
  std::int32_t highest_partition = -1;
  bool has_key = false;
};

Result<DumpMentions> search_dump(FileText text) {
  DumpMentions out;
  text.set_finished();
  for (Buffer piece;;
       piece.consume_front(piece.size() - std::min(piece.size(), kFieldStartBytes))) {
    TRY_ASSIGN(const std::size_t got, text.read(piece, Input::kReadBytes));
    if (got == 0) return out;
    each_field_value(piece.text(), "\"partition\"", [&](std::string_view value) {
      std::int32_t partition = -1;
      std::from_chars(value.data(), value.data() + value.size(), partition);
      out.highest_partition = std::max(out.highest_partition, partition);
    });
    if (out.has_key) continue;
    each_field_value(piece.text(), "\"key\"", [&](std::string_view value) {
      out.has_key = out.has_key || (!value.empty() && value.front() != 'n');
    });
  }
}

/// Calls `visit` for each good record of the file, until it returns false.
Result<void> each_dumped_record(FileText text, FramingOptions framing, const auto& visit) {
  framing.on_bad = FramingOptions::OnBad::kSkip;
  framing.reporter = {};
  framing.cut_hint = {};
  TRY_ASSIGN(Framer framer, Framer::make(std::move(framing)));
  text.set_finished();
  ParsedRecord record;
  for (Buffer buffer;;) {
    TRY_ASSIGN(const std::size_t got, text.read(buffer, Input::kReadBytes));
    buffer.make_room(JsonRecordParser::kPadding);
    std::size_t used = 0;
    for (Framer::Step step{Framer::Got::kSkipped}; step.got != Framer::Got::kNeedMore;) {
      TRY_ASSIGN(step, framer.next(buffer.text().substr(used), got == 0, record));
      if (step.got == Framer::Got::kEnd || (step.got == Framer::Got::kRecord && !visit(record)))
        return {};
      used += step.consumed;
    }
    if (got == 0) return {};
    buffer.consume_front(used);
  }
}

}  // namespace

void DumpPlacement::Layout::add(PartitionId partition, const std::optional<std::string_view>& key) {
  highest_partition = std::max(highest_partition, partition.value());
  if (!key) return;
  if (keys.empty()) {
    counts.resize(kDumpPartitionsMax);
    std::iota(counts.begin(), counts.end(), 1);
  }
  if (keys.size() < kDumpKeysEnough) keys.insert(murmur2(*key));
  const auto hash = static_cast<std::int32_t>(murmur2(*key) & INT32_MAX);
  std::erase_if(counts, [&](std::int32_t count) { return hash % count != partition.value(); });
}

bool DumpPlacement::Layout::allows(std::int32_t count) const {
  return std::ranges::binary_search(counts, count);
}

void DumpPlacement::begin_file(const std::string& path) {
  path_ = path.empty() ? "/dev/stdin" : path;
  prepared_ = nullptr;
  if (!options_.follow || target_.numbers) layouts_.clear();
}

/// Reads as much of the file as the decision needs. That is all of it if the records name their
/// topics, whose partition counts are not known yet.
Result<DumpPlacement::Layouts> DumpPlacement::read_layouts(FileId id) const {
  TRY_ASSIGN(const auto file, OpenFile::open(path_, id));
  const auto count = static_cast<std::int32_t>(target_.topic().partition_count());
  Layouts out;
  bool may_name_others = true;
  if (options_.topic) {
    TRY_ASSIGN(FileText text, FileText::open(*file, decoding_));
    TRY_ASSIGN(const DumpMentions mentions, search_dump(std::move(text)));
    may_name_others = mentions.highest_partition >= count;
    if (!may_name_others && !mentions.has_key) return out;
  }
  const auto add = [&](const ParsedRecord& record) {
    if (!record.partition) return true;
    const std::string_view name = options_.topic ? *options_.topic : record.topic.value_or("");
    auto known = out.find(name);
    if (known == out.end()) known = out.emplace(name, Layout()).first;
    Layout& layout = known->second;
    layout.add(*record.partition, record.key);
    if (!options_.topic) return true;
    if (may_name_others) return layout.highest_partition < count;
    return layout.keys.size() < kDumpKeysEnough || !(layout.counts.empty() || layout.allows(count));
  };
  TRY_ASSIGN(FileText text, FileText::open(*file, decoding_));
  TRY(each_dumped_record(std::move(text), options_.framing, add));
  return out;
}

/// Applies the rules to the present file, of which `record` is the first for the selected topic.
bool DumpPlacement::needs_hashing(const ParsedRecord& record) {
  const TopicProducer& topic = target_.topic();
  const auto count = static_cast<std::int32_t>(topic.partition_count());
  // Without offsets the file is no dump, and its author has chosen the partitions. They can only be
  // wrong for a topic that is new.
  if (!options_.command.empty() || (!record.offset_given && !topic.folds_partitions()))
    return false;
  const auto version = version_of(path_);
  if (!version) return false;
  if (count == 1) return !topic.folds_partitions();
  const auto [layouts, is_new] = layouts_.try_emplace(version->id);
  // The load itself reports a file that cannot be read.
  if (is_new) layouts->second = read_layouts(version->id).value_or(Layouts());
  const Layout& layout = layouts->second[topic.name()];
  if (layout.highest_partition >= count) return true;
  const bool goes_back =
      record.topic == topic.name() && !target_.producer().has_created(topic.name());
  return record.offset_given && !goes_back && layout.keys.size() >= kDumpKeysMin &&
         !layout.counts.empty() && layout.counts.back() > layout.highest_partition &&
         !layout.allows(count);
}

Result<void> DumpPlacement::prepare_topic(const ParsedRecord& record) {
  TopicProducer& topic = target_.topic();
  prepared_ = &topic;
  if (options_.framing.mode != FramingOptions::Mode::kJson || !topic.obeys_named_partitions() ||
      topic.folds_keys())
    return {};
  if (!target_.numbers) {
    topic.place_by_key(needs_hashing(record));
    return {};
  }
  Producer& producer = target_.producer();
  ResumeFile& file = *producer.resume_file();
  const auto [source, number] = target_.numbers->upcoming();
  const SavedFact fact{SavedFact::Kind::kPlacedByKey, static_cast<std::uint64_t>(source)};
  const bool has_begun = number > Offset(0) || target_.numbers->is_ahead();
  const bool has_changed =
      !has_begun && (needs_hashing(record) ? file.remember(fact) : file.forget(fact));
  topic.place_by_key(file.remembers(fact));
  // In the other cases no record is stored before the next checkpoint has saved the fact.
  if (!has_changed || producer.directory() == nullptr || options_.program.has_program()) return {};
  TRY(producer.await_checkpoint());
  return file.flush();
}

}  // namespace spool
