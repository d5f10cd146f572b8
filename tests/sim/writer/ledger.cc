#include "ledger.h"

#include <charconv>
#include <set>

#include <climits>

#include "store/partitioner.h"

namespace spool::sim {

Record Ledger::add(int stream, bool aborted) {
  const bool selected = !plan_.filtered || world_.chance(60);
  const std::string padding(world_.chance(90) ? 0 : world_.pick<std::size_t>(100, 700), '.');
  const Record record{plan_.keyed ? random_key() : "",
                      fmt::format("{} {}{}", size(), selected ? kSelected : "other", padding)};
  const int copies = selected && !aborted ? 1 : 0;
  entries_.push_back(
      {record, stream, plan_.refuses_results && !padding.empty() ? 0 : copies, copies});
  return record;
}

std::size_t Ledger::index_of(const Record& record) const {
  std::size_t index = SIZE_MAX;
  std::from_chars(record.value.data(), record.value.data() + record.value.size(), index);
  if (index >= size() ||
      entries_[index].record.value != record.value.substr(0, record.value.find(kNonce)) ||
      entries_[index].record.key != record.key)
    throw Broken{fmt::format("the source never had '{}:{:.40}'", record.key, record.value)};
  return index;
}

void Ledger::keep_only(int stream, std::span<const Record> records) {
  std::set<std::size_t> kept;
  for (const Record& record : records)
    kept.insert(index_of(record));
  for (std::size_t i = 0; i < size(); ++i)
    if (entries_[i].stream == stream && !kept.contains(i)) entries_[i].least = 0;
}

void Ledger::withdraw_from(std::size_t first) {
  for (Entry& entry : std::span(entries_).subspan(first))
    entry.least = entry.most = 0;
}

void Ledger::expect_report(std::span<const Record> records) {
  for (const Record& record : records) {
    Entry& entry = entries_[index_of(record)];
    entry.unreported = entry.least > 0;
  }
}

void Ledger::note_report(int stream) {
  for (Entry& entry : entries_)
    if (entry.stream == stream) entry.unreported = false;
}

void Ledger::repeat(std::span<const Record> records) {
  for (const Record& record : records) {
    Entry& entry = entries_[index_of(record)];
    if (entry.most < INT_MAX) ++entry.most;
    entry.loose = true;
  }
}

void Ledger::note_rival_commit(const Record& record) {
  if (++entries_[index_of(record)].by_rival > 1)
    throw Broken{fmt::format("the group was rewound to record {}", index_of(record))};
}

void Ledger::allow_duplicates() {
  for (Entry& entry : entries_)
    if (entry.most > 0) entry = {entry.record, entry.stream, entry.least, INT_MAX, true};
}

void Ledger::allow_losses() {
  for (Entry& entry : entries_) {
    entry.least = 0;
    entry.unreported = false;
  }
}

std::optional<std::string> Ledger::check(Topic& target, std::size_t count) {
  std::vector<int> copies(size());
  std::ranges::transform(entries_, copies.begin(), &Entry::by_rival);
  std::map<std::pair<int, std::string>, std::set<int>> partitions_of_key;
  const int partition_counts = 1 + target.size() - plan_.target_partitions;  // that the target had
  for (int partition = 0; partition < target.size(); ++partition) {
    std::map<int, std::size_t> last;  // by stream
    for (const Record& record : target.history(partition)) {
      if (record.value == kForeign) continue;
      const std::size_t index = index_of(record);
      const Entry& entry = entries_[index];
      const auto broken = [&](std::string_view how) {
        return Broken{fmt::format("record {} at out-{} offset {} is {}", index, partition,
                                  record.offset.value(), how)};
      };
      if ((record.value.find(kNonce) == std::string::npos) !=
          (plan_.program == Plan::Program::kNone))
        throw broken("not the program's result");
      if (++copies[index] > entry.most) throw broken(entry.most > 0 ? "a duplicate" : "unwanted");
      if (!entry.loose && std::exchange(last[entry.stream], index) > index)
        throw broken("out of order");
      std::set<int>& of_key = partitions_of_key[{entry.stream, record.key}];
      of_key.insert(partition);
      if (plan_.keyed && std::ssize(of_key) > partition_counts)
        throw broken("in another partition than its key");
    }
  }
  std::set<int> begun;  // streams
  for (std::size_t i = 0; i < count; ++i) {
    const Entry& entry = entries_[i];
    if (copies[i] < entry.least) return fmt::format("record {} is missing", i);
    if (copies[i] == 0 && entry.unreported && begun.contains(entry.stream))
      return fmt::format("record {} was deleted, and its loss is not reported", i);
    if (copies[i] > 0) begun.insert(entry.stream);
  }
  return std::nullopt;
}

void Ledger::check_dead_letters(Topic& target, Topic& dead) const {
  std::vector<int> copies(size());
  for (Record record : dead.history(0)) {
    if (const std::size_t colon = record.value.find(':'); colon != std::string::npos)
      record = {record.value.substr(0, colon), record.value.substr(colon + 1)};  // a line of a file
    const std::size_t index = index_of(record);
    if (entries_[index].least > 0) throw Broken{fmt::format("record {} is a dead letter", index)};
    copies[index] = plan_.job == Job::kReplay ? 1 : copies[index] + 1;
  }
  for (int partition = 0; partition < target.size(); ++partition)
    for (const Record& record : target.history(partition))
      if (record.value != kForeign) ++copies[index_of(record)];
  for (std::size_t i = 0; i < size(); ++i)
    if (copies[i] != entries_[i].most)
      throw Broken{fmt::format("record {} is stored or set aside {} times", i, copies[i])};
}

void Ledger::check_hashed(Topic& target, std::size_t first) const {
  for (int partition = 0; partition < target.size(); ++partition)
    for (const Record& record : target.history(partition))
      if (record.value != kForeign && index_of(record) >= first &&
          static_cast<int>(murmur2(record.key) & INT32_MAX) % target.size() != partition)
        throw Broken{fmt::format("record {} ignores the added partitions", index_of(record))};
}

}  // namespace spool::sim
