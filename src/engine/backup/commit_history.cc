#include "engine/backup/commit_history.h"

#include <set>

#include <fmt/format.h>

#include "group/commit_witness.h"

namespace spool::backup {
namespace {

class CommitHistory {
 public:
  CommitHistory(const std::vector<TopicInfo>& topics, std::optional<TimestampMs> until)
      : until_(until) {
    for (const TopicInfo& topic : topics)
      scopes_[topic.name] = fmt::format("{}{}", kWitnessPrefix, topic.id ? topic.id->text() : "");
  }

  void read(const LogEnv& env, const PartitionPlace& place) {
    std::map<std::int64_t, std::vector<std::pair<std::string, std::string>>> open;  // by producer
    RecordStream stream(env, place, Offset(0), {.read_committed = false, .control = true});
    while (stream.next() == RecordStream::Step::kRecord && env.go_on()) {
      const RecordView& record = stream.record();
      const BatchHeader& batch = stream.batch();
      if (until_ && record.timestamp > *until_) break;
      if (!record.key) continue;
      if (batch.control()) {
        if (record.key->ends_with('\1'))  // a commit marker
          for (const auto& [key, value] : open[batch.producer_id])
            take(key, value, true);
        open.erase(batch.producer_id);
      } else if (!record.value) {
        deleted_.emplace(*record.key);
      } else if (batch.transactional()) {
        open[batch.producer_id].emplace_back(*record.key, *record.value);
      } else {
        take(std::string(*record.key), *record.value, false);
      }
    }
  }

  PastCommits commits;

 private:
  void take(const std::string& key_bytes, std::string_view value_bytes, bool transactional) {
    const auto key = decode_offsets_key(key_bytes);
    if (!key || key->kind != OffsetsKeyKind::kOffset) return;
    const auto scope = scopes_.find(key->topic);
    const auto value = decode_offset_value(value_bytes);
    if (scope == scopes_.end() || !value) return;
    // After a deletion, only a witness shows that this is not another topic of the same name.
    const std::string_view witness = witness_in(value->metadata);
    if (witness.empty() ? deleted_.contains(key_bytes) : !witness.starts_with(scope->second))
      return;
    const bool by_restore = deleted_.erase(key_bytes) > 0 && !transactional;
    PastCommit& last = commits[std::string(key->group)][{scope->first, key->partition}];
    if (by_restore && !until_ && value->offset < last.offset) return;
    last = {value->offset, std::string(witness), transactional || last.transactional};
  }

  const std::optional<TimestampMs> until_;
  std::map<std::string, std::string, std::less<>> scopes_;  ///< how a topic's witnesses begin
  std::set<std::string> deleted_;
};

}  // namespace

PastCommits last_commits(Store& store, const std::vector<TopicInfo>& topics,
                         std::optional<TimestampMs> until) {
  CommitHistory history(topics, until);
  if (const auto log = store.find_topic(std::string(kOffsetsTopic)))
    for (const PartitionId partition : log->partitions)
      history.read(store.env(), store.place(*log, partition));
  return std::move(history.commits);
}

}  // namespace spool::backup
