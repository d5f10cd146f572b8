#include "history.h"

#include <set>

namespace spool::sim {

namespace {

std::size_t index_of(Offset offset) {
  return static_cast<std::size_t>(offset.value());
}

/// How Kafka's consumer applies the aborted transactions of one fetch response.
class AbortedFilter {
 public:
  explicit AbortedFilter(std::vector<AbortedEntry> entries) : entries_(std::move(entries)) {}

  bool drops(const BatchView& batch) {
    const BatchHeader& header = batch.header;
    std::erase_if(entries_, [&](const AbortedEntry& entry) {
      if (entry.first > header.last_offset()) return false;
      aborting_.insert(entry.producer_id);
      return true;
    });
    if (header.control() && header.count > 0 && control_type(batch) == kControlAbort)
      aborting_.erase(header.producer_id);
    return header.transactional() && aborting_.contains(header.producer_id);
  }

 private:
  std::vector<AbortedEntry> entries_;
  std::set<std::int64_t> aborting_;
};

}  // namespace

void History::elected(NodeId leader, const cluster::LogTold& log) {
  const auto [at, first] = epochs_.try_emplace(Epoch(log.leader_epoch), Leadership{leader, {}});
  world_.must(at->second.leader == leader, "epoch {} has two leaders", log.leader_epoch);
  if (!first) return;
  world_.count("leader elections");
  // The epoch of its last record identifies a log. verify() checks that against the records.
  const auto writer = epochs_.find(log.last);
  const bool known = writer != epochs_.end() && writer->second.log.size() >= index_of(log.end);
  const std::vector<Record>& source = known && log.end > trimmed_ ? writer->second.log : committed_;
  world_.must(source.size() >= index_of(log.end), "node {} leads with records that nobody wrote",
              leader);
  at->second.log.assign(source.begin(), source.begin() + log.end.value());
}

void History::appended(Epoch epoch, Offset base, const std::vector<Record>& records) {
  std::vector<Record>& log = epochs_.at(epoch).log;
  world_.must(index_of(base) == log.size(), "epoch {} appends at offset {} instead of {}",
              epoch.value(), base.value(), log.size());
  log.insert(log.end(), records.begin(), records.end());
}

void History::acknowledged(Offset base, const std::vector<Record>& records) {
  world_.count("acknowledged batches");
  for (std::size_t at = index_of(base); const Record& record : records) {
    world_.must(at < committed_.size() && committed_[at].id == record.id,
                "record {} is acknowledged at offset {}, but not committed there", record.id, at);
    ++at;
  }
}

void History::commit(const Record& record) {
  const Offset offset(std::ssize(committed_));
  const auto [earlier, first] = offsets_.emplace(record.id, offset);
  // A producer may be forgotten with its last batch.
  world_.must(first || record.kind == Record::Kind::kMarker || earlier->second < trimmed_,
              "offset {} duplicates offset {}", offset.value(), earlier->second.value());
  committed_.push_back(record);
}

void History::commit_below(Epoch epoch, Offset high_watermark) {
  const std::size_t high = index_of(high_watermark);
  auto& [node, log, at] = epochs_.at(epoch);
  world_.must(high <= log.size(), "node {} commits records that nobody wrote", node);
  for (; at < high; ++at) {
    if (at == committed_.size()) commit(log[at]);
    world_.must(committed_[at].id == log[at].id, "node {} replaces committed offset {}", node, at);
  }
}

void History::observe(NodeId node, broker::Partition& replica) {
  using Standing = broker::Partition::Standing;
  if (const auto holds = replica.check_invariants(); !holds)
    world_.fail(fmt::format("node {}: {}", node, holds.error().message()));
  const Standing standing = replica.standing();
  if (standing == Standing::kElsewhere) return;
  const broker::Bounds bounds = replica.bounds();
  const std::size_t high = index_of(bounds.end);
  commit_below(bounds.epoch, bounds.end);
  if (standing == Standing::kLeads && bounds.epoch == epochs_.rbegin()->first)
    world_.must(high == committed_.size(), "node {} leads with {} of {} committed records", node,
                high, committed_.size());
}

Result<void> History::verify(NodeId node, broker::Partition& replica, bool read_committed) {
  const broker::Bounds bounds = replica.bounds();
  const Offset end = read_committed ? bounds.stable : bounds.end;
  world_.must(bounds.start <= trimmed_, "node {} starts at offset {}, but only {} were trimmed",
              node, bounds.start.value(), trimmed_.value());
  world_.must(index_of(end) <= committed_.size(), "node {} shows uncommitted records", node);
  std::vector<bool> present(index_of(end));
  std::string bytes;
  Decompressor decompressor;
  Buffer scratch;
  for (Offset next = bounds.start; next < end;) {
    const auto slice = replica.read(next, world_.pick(1, 4000), true, read_committed);
    if (slice && slice->bytes == 0) {
      // Consumers wait for a repair if damage hides where an open transaction starts.
      if (end < bounds.end) present.resize(index_of(next));
      break;
    }
    const auto intact =
        slice ? read_intact(*slice, slice->checked_end - 1, {}, bytes) : fail(slice.error());
    if (!intact && broker::is_damage(intact.error())) replica.report_damage(next, intact.error());
    TRY(intact);
    AbortedFilter aborted(replica.aborted(next, intact->end));
    for (Bytes rest = as_bytes(bytes); !rest.empty();) {
      const BatchHeader header = BatchHeader::decode(rest.data());
      const BatchView batch{header, rest.first(static_cast<std::size_t>(header.size()))};
      rest = rest.subspan(batch.bytes.size());
      const Outcome outcome = aborted.drops(batch) ? Outcome::kAbort : Outcome::kCommit;
      TRY_ASSIGN(auto records, open_records(batch, decompressor, bytes.size(), scratch));
      while (const RecordView* record = records.next()) {
        const std::size_t at = index_of(record->offset);
        if (record->offset < next) continue;
        world_.must(record->offset < end, "node {} serves offset {} too early", node, at);
        verify_record(node, header, *record);
        present[at] = true;
        world_.must(!read_committed || header.control() || committed_[at].outcome() == outcome,
                    "node {} wrongly serves offset {} as {}", node, at,
                    outcome == Outcome::kAbort ? "aborted" : "committed");
      }
    }
    next = intact->end;
  }
  verify_gaps(node, bounds.start, present);
  world_.count("logs read and compared");
  return {};
}

void History::verify_record(NodeId node, const BatchHeader& batch, const RecordView& found) {
  const Record& record = committed_[index_of(found.offset)];
  const bool same_value =
      record.kind == Record::Kind::kValue ? found.value == std::to_string(record.id) : !found.value;
  world_.must(record.kind == Record::Kind::kMarker
                  ? batch.control()
                  : same_value && found.key == std::to_string(record.key),
              "node {} has another record at committed offset {}", node, found.offset.value());
}

void History::verify_gaps(NodeId node, Offset start, const std::vector<bool>& present) {
  std::map<std::int64_t, std::size_t> newest;  // offsets by key
  for (std::size_t at = 0; compacted_ && at < committed_.size(); ++at)
    if (committed_[at].outcome() == Outcome::kCommit) newest[committed_[at].key] = at;
  std::map<std::int64_t, bool> has_value;
  for (std::size_t at = index_of(std::max(start, trimmed_)); at < present.size(); ++at) {
    const Record& record = committed_[at];
    world_.must(present[at] || compacted_, "node {} has lost offset {}", node, at);
    if (record.kind == Record::Kind::kMarker || record.outcome() == Outcome::kAbort) continue;
    if (present[at]) has_value[record.key] = record.kind == Record::Kind::kValue;
    if (present[at] || newest[record.key] > at) continue;
    world_.must(record.kind == Record::Kind::kTombstone,
                "node {} has lost offset {}, the newest of its key", node, at);
    world_.must(!has_value[record.key], "node {} has a record that offset {} deleted", node, at);
  }
}

}  // namespace spool::sim
