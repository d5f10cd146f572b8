#include "engine/stages/core/program_state.h"

#include <cerrno>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/admin.h"
#include "base/shell_words.h"
#include "engine/rebuild/fresh_start.h"
#include "engine/sources/topics/compaction_race_check.h"
#include "engine/sources/topics/last_per_key.h"
#include "format/escapes.h"
#include "format/json_record.h"
#include "format/values.h"
#include "io/nameless_file.h"
#include "runtime/state_hint.h"
#include "runtime/write_all.h"

namespace spool {
namespace {

constexpr std::size_t kStatePieceBytes = std::size_t{256} << 10;
constexpr std::size_t kChangeBytesMax = std::size_t{4} << 20;
constexpr std::size_t kChangeOverheadBytes = 100;
/// So many keys take about 4 MB. A program that groups by the wrong field splits most keys, so a
/// sample shows it.
constexpr std::size_t kTrackedKeysMax = 100'000;
/// So many offsets hold the last record of a transaction and the markers after it.
constexpr std::int64_t kTailOffsets = 16;
/// This text cannot occur in a key, whose quotes are escaped.
constexpr std::string_view kValueField = R"(,"value":)";

void append_line_start(PartitionId partition, std::string_view key, std::string& out) {
  out += R"({"partition":)";
  out += fmt::format_int(partition.value()).c_str();
  out += R"(,"key":)";
  append_json_bytes(key, out);
}

void append_line_rest(std::string_view value, std::string& out) {
  out += kValueField;
  append_json_bytes(value, out);
  out += "}\n";
}

}  // namespace

/// Writes a new state file. The caller appends to `text` and calls flush(), which creates the file
/// when it first writes. The file has no name, so that a kill leaves nothing behind.
class ProgramState::Writer {
 public:
  explicit Writer(std::string dir) : dir_(std::move(dir)) {}
  ~Writer() {
    if (fd >= 0) ::close(fd);
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  Result<void> flush(std::size_t at_least = 0) {
    if (text.size() < at_least) return {};
    if (fd < 0) {
      TRY_ASSIGN(fd, open_nameless(dir_));
    }
    if (!write_all(fd, text))
      return fail(system_error(errno, fmt::format("cannot write the state in '{}'", dir_)));
    text.clear();
    return {};
  }

  std::string text;
  int fd = -1;

 private:
  const std::string dir_;
};

ProgramState::~ProgramState() {
  if (fd_ >= 0) ::close(fd_);
}

Result<void> ProgramState::open(Producer& producer, std::span<const TopicInfo> sources) {
  TRY_ASSIGN(TopicSpec spec, topic_like(sources, {.partitions = !group_.aggregate}));
  // Each start reads the active segment, which compaction leaves alone.
  if (group_.aggregate) TRY(spec.config.set("segment.bytes", "67108864"));
  TRY(spec.config.set("cleanup.policy", "compact"));
  spec.is_state = true;
  TRY_ASSIGN(const TopicInfo info, producer.find_or_create(topic_name_, std::move(spec)));
  if (info.config_known && info.config.deletes() &&
      (info.config.retention_ms() >= 0 || info.config.retention_bytes() >= 0))
    return fail(Errc::kConflict,
                fmt::format("{}retention would delete the state in '{}'", prefix_, topic_name_),
                {"to keep it, run: " +
                 spool_command(fmt::format("topics alter {} -c cleanup.policy=compact -y",
                                           shell_word(topic_name_)))});
  TRY_ASSIGN(topic_, producer.open_topic(info));
  return {};
}

Result<void> ProgramState::check_update(PartitionId partition, ProducerRecord record) {
  if (!record.key) return fail(Errc::kInvalid, "an update of the state needs a key");
  record.headers = {&owner_, 1};
  TRY(topic_->assign(record, partition, {}));
  return {};
}

void ProgramState::add_update(PartitionId partition, const ProducerRecord& record) {
  Updates& updates = updates_[partition];
  auto known = updates.find(*record.key);
  if (known == updates.end()) known = updates.try_emplace(std::string(*record.key)).first;
  known->second = record.value;
}

bool ProgramState::send_updates() {
  if (std::exchange(updates_sent_, true)) return true;
  const TimestampMs now = SystemClock().now();
  for (const auto& [partition, updates] : updates_)
    for (const auto& [key, update] : updates)
      if (!topic_->send(partition, {now, key, update, {&owner_, 1}})) return false;
  return true;
}

std::optional<PartitionId> ProgramState::track_key(std::string_view key, PartitionId partition,
                                                   bool present) {
  if (warned_of_split_key_ || topic_->partition_count() == 1) return std::nullopt;
  const std::size_t hash = KeyHash()(key);
  const auto known = key_partitions_.find(hash);
  if (known == key_partitions_.end()) {
    if (present && key_partitions_.size() < kTrackedKeysMax) key_partitions_[hash] = partition;
  } else if (known->second == partition) {
    if (!present) key_partitions_.erase(known);
  } else if (present) {
    return std::exchange(known->second, std::nullopt);
  }
  return std::nullopt;
}

void ProgramState::warn_of_split_key() {
  for (const auto& [partition, updates] : updates_)
    for (const auto& [key, update] : updates)
      if (const auto first = track_key(key, partition, update.has_value())) {
        warned_of_split_key_ = true;
        context_.reporter().warning(
            fmt::format("--state: the key {} now has separate values in partitions {} and {} of "
                        "'{}', because each input partition has its own state",
                        in_quotes(key), first->value(), partition.value(), topic_name_),
            {"for one value per key, first write the input to a topic with that key, and run this "
             "job on that topic"});
      }
}

void ProgramState::on_commit() {
  warn_of_split_key();
  for (const auto& [partition, updates] : updates_)
    for (auto update = updates.begin(); update != updates.end() && changes_; ++update) {
      std::string start;
      append_line_start(partition, update->first, start);
      const auto [change, added] = changes_->try_emplace(std::move(start));
      change_bytes_ +=
          (added ? kChangeOverheadBytes + change->first.size() : 0) - change->second.size();
      change->second.clear();
      if (update->second) append_line_rest(*update->second, change->second);
      change_bytes_ += change->second.size();
      if (change_bytes_ > kChangeBytesMax) changes_.reset();
    }
  discard_updates();
}

void ProgramState::discard_updates() {
  updates_.clear();
  updates_sent_ = false;
}

std::vector<int> ProgramState::assignment() const {
  std::vector<int> out;
  for (const ConsumedPartition& p : context_.subscription.partitions())
    if (p.owned()) out.push_back(p.id);
  return out;
}

Result<void> ProgramState::check_owner(const RecordView& record) {
  for (const HeaderView& header : *record.headers)
    if (header.name == owner_.name && header.value != owner_.value)
      TRY(check_former_owner(std::string(header.value.value_or(""))));
  return {};
}

Error ProgramState::changed_while_read(const PartitionReader& reader) const {
  return {
      Errc::kConflict, 0,
      fmt::format("{}another process has changed {} while it was read", prefix_, reader.name())};
}

Result<void> ProgramState::each_last_per_key(PartitionReader& reader, const EachRecord& call) {
  RecordCounters unused(context_.reporter());
  TRY_ASSIGN(const RecordFilter all, RecordFilter::make({}));
  LastPerKey last(unused);
  reader.start = reader.fetcher->log_start;
  reader.end = reader.fetcher->last_stable;
  TRY(last.scan({&reader}, all, false));
  TRY(reader.open(reader.start, Access::kScan, 1));
  for (Offset counted;;) {
    TRY_ASSIGN(const bool got, reader.next());
    if (!got) break;
    TRY_ASSIGN(const bool current, last.selects(reader, true, counted));
    if (!current) continue;
    TRY(check_owner(reader.record()));
    TRY(call(reader.record()));
  }
  reader.close();
  if (last.missed() == 0) return {};
  return fail(changed_while_read(reader));
}

Result<void> ProgramState::each_update(PartitionReader& reader, Rows rows, const EachRecord& call) {
  const std::int64_t began_ms = steady_ms();
  reader.start = reader.fetcher->log_start;
  reader.end = reader.fetcher->last_stable;
  if (rows == Rows::kTail) reader.start = std::max(reader.start, reader.end - kTailOffsets);
  TRY(reader.open(reader.start, Access::kScan, 1));
  for (;;) {
    TRY_ASSIGN(const bool got, reader.next());
    if (!got) break;
    if (reader.between_batches() && pending_signal() != 0)
      return fail(Errc::kCancelled, "cancelled");
    if (!reader.record().key) continue;
    TRY(check_owner(reader.record()));
    TRY(call(reader.record()));
  }
  reader.close();
  if (rows == Rows::kTail) return {};
  // Compaction may have removed an unread tombstone, or a row whose update is beyond the end.
  if (steady_ms() - began_ms < topic_->info().config.delete_retention_ms() &&
      compacted_meanwhile(backend_, *consumer_, {{reader.at(), reader.end}}, began_ms).empty())
    return {};
  return fail(changed_while_read(reader));
}

Result<void> ProgramState::check_former_owner(const std::string& group) {
  if (former_owners_.contains(group)) return {};
  TRY_ASSIGN(const auto admin, backend_.admin());
  const auto record = admin->offsets_or_none(group);
  if (!record && record.error().code != Errc::kDenied) return fail(record.error());
  if (!record || std::ranges::any_of(record->offsets, [&](const auto& commit) {
        const CommitNote note = CommitNote::parse(commit.second.metadata);
        return !note.time || note.state == topic_name_;
      }))
    return fail(Errc::kConflict,
                fmt::format("{}topic '{}' has the state of group {}", prefix_, topic_name_,
                            in_quotes(group)),
                {"each group needs its own, so give --state another topic",
                 "to rename the stage, delete that group"});
  former_owners_.insert(group);
  return {};
}

std::string ProgramState::fresh_start() const {
  const auto admin = backend_.admin();
  if (!admin) return std::string(kNewJobHint);
  return fresh_start_hint(**admin, std::string(*owner_.value),
                          {.targets = group_.targets(), .state = topic_name_});
}

Result<TopicInfo> ProgramState::find_topic() {
  if (!consumer_) {
    ConsumerOptions reading;
    reading.on_loss = [this](const std::string& partition, Offset, Offset, const std::string&) {
      return fail(Errc::kOutOfRange,
                  fmt::format("{}records of {} were deleted", prefix_, partition));
    };
    TRY_ASSIGN(consumer_, backend_.consumer(reading));
  }
  return consumer_->find_topic(topic_name_);
}

Result<void> ProgramState::check_without_offsets(const std::vector<TopicPartition>& partitions) {
  if (context_.engine.dry_run || partitions.empty()) return {};
  TRY_ASSIGN(const TopicInfo topic, find_topic());
  std::int64_t seeded = 0;
  for (const TopicPartition& at : partitions) {
    if (!std::ranges::binary_search(topic.partitions, at.partition)) continue;
    PartitionReader reader(*consumer_, topic, at.partition);
    TRY(consumer_->load_offsets({reader.fetcher.get()}, {.last_stable = true}));
    TRY(each_last_per_key(reader, [&](const RecordView& record) -> Result<void> {
      ++seeded;
      if (std::ranges::count(*record.headers, owner_.name, &HeaderView::name) == 0) return {};
      return fail(Errc::kConflict,
                  fmt::format("--state: group '{}' has state in '{}' but no offset for {}-{}, so "
                              "records would be counted twice",
                              *owner_.value, topic_name_, at.topic, at.partition.value()),
                  {"to continue, with the offset that the job had reached as N, run: " +
                       spool_command(
                           fmt::format("reset-offsets -g {} -t {}:{} --to-offset N --execute",
                                       shell_word(*owner_.value), at.topic, at.partition.value())),
                   fresh_start()});
    }));
  }
  if (seeded > 0)
    context_.reporter().event(fmt::format("--state: group '{}' starts with {} key{} seeded in '{}'",
                                          *owner_.value, seeded, seeded == 1 ? "" : "s",
                                          topic_name_));
  return {};
}

Result<bool> ProgramState::restore(Rows rows, const EachRow& each) {
  TRY_ASSIGN(const TopicInfo topic, find_topic());
  std::list<PartitionReader> readers;
  std::vector<Fetcher*> fetchers;
  // $state is in one partition, whatever the input has.
  if (group_.aggregate)
    fetchers.push_back(readers.emplace_back(*consumer_, topic, PartitionId(0)).fetcher.get());
  for (const ConsumedPartition& p : context_.subscription.partitions()) {
    if (!p.owned() || group_.aggregate) continue;
    if (!std::ranges::binary_search(topic.partitions, p.at().partition) ||
        !std::ranges::binary_search(topic_->info().partitions, p.at().partition))
      return fail(Errc::kConflict,
                  fmt::format("--state: topic '{}' has no partition for {}", topic_name_, p.name()),
                  {"if the input has grown, its keys have moved away from their state",
                   "to continue anyway, run: " +
                       spool_command(fmt::format("topics alter {} -p {} -y",
                                                 shell_word(topic_name_), p.topic_partitions))});
    fetchers.push_back(readers.emplace_back(*consumer_, topic, p.at().partition).fetcher.get());
  }
  TRY(consumer_->load_offsets(fetchers, {.last_stable = true}));
  bool stable = true;
  for (const Fetcher* f : fetchers)
    stable = f->last_stable >= awaited_ends_.try_emplace(f->at, f->high_watermark).first->second &&
             stable;
  if (!stable) {
    if (!waiting_)
      waiting_.emplace(
          fmt::format("an open transaction in the state topic '{}' to end", topic_name_));
    return false;
  }
  awaited_ends_.clear();
  waiting_.reset();
  key_partitions_.clear();
  for (PartitionReader& reader : readers) {
    const auto give = [&](const RecordView& record) {
      if (!group_.aggregate) track_key(*record.key, reader.at().partition, true);
      return each(reader.at().partition, record);
    };
    TRY(rows == Rows::kCurrent ? each_last_per_key(reader, give) : each_update(reader, rows, give));
  }
  return true;
}

Result<bool> ProgramState::load(Rows rows, const EachRow& each) {
  if (std::exchange(awaited_assignment_, assignment()) != assignment()) awaited_ends_.clear();
  const auto restored = restore(rows, each);
  if (!restored && context_.engine.dry_run && restored.error().code == Errc::kNotFound) return true;
  return !restored && context_.subscription.outlasts(restored.error()) ? false : restored;
}

Result<bool> ProgramState::has_records(const std::string& name) {
  const auto topic = consumer_->find_topic(name);
  if (!topic && topic.error().code == Errc::kNotFound) return false;
  if (!topic) return fail(topic.error());
  for (const PartitionId partition : topic->partitions) {
    PartitionReader reader(*consumer_, *topic, partition);
    TRY(consumer_->load_offsets({reader.fetcher.get()}, {.last_stable = true}));
    reader.start = reader.fetcher->log_start;
    reader.end = reader.fetcher->last_stable;
    TRY(reader.open(reader.start, Access::kScan, 1));
    TRY_ASSIGN(const bool got, reader.next());
    reader.close();
    if (got) return true;
  }
  return false;
}

Result<void> ProgramState::merge(Writer& out) {
  Buffer text;
  for (off_t at = 0;;) {
    text.make_room(kStatePieceBytes);
    const ssize_t n = ::pread(fd_, text.end(), kStatePieceBytes, at);
    if (n < 0) return fail(system_error(errno, "cannot read the state"));
    if (n == 0) break;
    at += n;
    text.set_end(text.end() + n);
    const std::size_t whole = text.text().rfind('\n') + 1;
    for (const std::string_view line : split(text.text().substr(0, whole), '\n'))
      if (!changes_->contains(line.substr(0, line.find(kValueField))))
        out.text.append(line) += '\n';
    text.consume_front(whole);
    TRY(out.flush(kStatePieceBytes));
  }
  for (const auto& [start, rest] : *changes_)
    if (!rest.empty()) out.text.append(start) += rest;
  return {};
}

Result<bool> ProgramState::prepare_file() {
  Writer out(context_.engine.scratch_dir.value_or(backend_.scratch_dir()));
  if (has_owned_file() && changes_) {
    if (changes_->empty()) return true;
    TRY(merge(out));
  } else {
    const auto restored =
        load(Rows::kCurrent, [&](PartitionId partition, const RecordView& record) {
          append_line_start(partition, *record.key, out.text);
          append_line_rest(*record.value, out.text);
          return out.flush(kStatePieceBytes);
        });
    if (!restored || !*restored) return restored;
  }
  TRY(out.flush());
  ::fchmod(out.fd, S_IRUSR);  // the next file is made from it
  std::swap(fd_, out.fd);
  path_ = fmt::format("/proc/{}/fd/{}", ::getpid(), fd_);
  file_assignment_ = assignment();
  changes_.emplace();
  change_bytes_ = 0;
  return true;
}

}  // namespace spool
