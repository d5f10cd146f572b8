#include "ledger.h"

#include <charconv>
#include <set>

#include <climits>

namespace spool::sim {

Record Ledger::add(int stream, bool aborted) {
  const bool selected = !plan_.filtered || world_.chance(60);
  const std::string padding(world_.chance(90) ? 0 : world_.pick<std::size_t>(100, 700), '.');
  const Record record{plan_.keyed ? random_key() : "",
                      fmt::format("{} {}{}", size(), selected ? kSelected : "other", padding)};
  const int copies = selected && !aborted ? 1 : 0;
  entries_.push_back({record, stream, copies, copies});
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

void Ledger::repeat(std::span<const Record> records) {
  for (const Record& record : records) {
    Entry& entry = entries_[index_of(record)];
    if (entry.most < INT_MAX) ++entry.most;
    entry.loose = true;
  }
}

void Ledger::allow_duplicates() {
  for (Entry& entry : entries_)
    if (entry.most > 0) entry = {entry.record, entry.stream, entry.least, INT_MAX, true};
}

void Ledger::allow_losses() {
  for (Entry& entry : entries_)
    entry.least = 0;
}

std::optional<std::string> Ledger::check(Topic& target, std::size_t count) {
  std::vector<int> copies(size());
  std::map<std::pair<int, std::string>, int> partition_of_key;
  for (int partition = 0; partition < plan_.target_partitions; ++partition) {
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
      const auto key = partition_of_key.try_emplace({entry.stream, record.key}, partition).first;
      if (plan_.keyed && key->second != partition)
        throw broken("in another partition than its key");
    }
  }
  for (std::size_t i = 0; i < count; ++i)
    if (copies[i] < entries_[i].least) return fmt::format("record {} is missing", i);
  return std::nullopt;
}

}  // namespace spool::sim
