#include "api/reader.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

#include "api/settings.h"
#include "backend/directory/server_options.h"
#include "backend/group_start.h"
#include "backend/producer.h"

namespace spool::api {
namespace {

/// With more partitions, each releases its file and buffer between its turns.
constexpr std::size_t kOpenPartitionsMax = 32;
constexpr int kCommitRetryMs = 20;

spool_bytes bytes_of(const std::optional<std::string_view>& text) {
  if (!text) return {nullptr, 0};
  return {text->empty() ? "" : text->data(), text->size()};
}

Error not_read(const TopicInfo& topic, std::int32_t partition) {
  return {Errc::kNotFound, 0,
          fmt::format("the reader of '{}' has no partition {}", topic.name, partition)};
}

}  // namespace

Result<void> check_has_partition(const TopicInfo& topic, std::int32_t partition) {
  if (std::ranges::binary_search(topic.partitions, PartitionId(partition))) return {};
  return fail(Errc::kNotFound,
              fmt::format("topic '{}' has no partition {}", topic.name, partition));
}

Result<void> check_reached(const TopicPartition& at, Offset offset, Offset end) {
  if (offset >= Offset(0) && offset <= end) return {};
  return fail(Errc::kNotFound,
              fmt::format("{}-{}: offset {} is outside the log, which ends at {}", at.topic,
                          at.partition.value(), offset.value(), end.value()));
}

Result<void> Reader::open(const std::string& topic, std::int32_t partition,
                          const char* const* settings) {
  TRY_ASSIGN(const Settings given,
             Settings::parse(settings, {{"group"},
                                        {"reset", {"earliest", "latest"}},
                                        {"isolation", {"read_committed", "read_uncommitted"}}}));
  whole_topic_ = partition == SPOOL_ALL_PARTITIONS;
  reset_to_end_ = given["reset"] == "latest";
  ConsumerOptions options;
  options.group = given["group"];
  options.commits = options.resumable = grouped_ = options.group.has_value();
  options.static_assignment = !whole_topic_;
  options.read_committed = given["isolation"] != "read_uncommitted";
  options.follow = true;
  options.reporter = directory_->reporter();
  if (grouped_)
    options.on_loss = [this](const std::string& /*partition*/, Offset /*from*/, Offset /*to*/,
                             const std::string& message) {
      directory_->reporter().warning(message);
      if (!loss_) loss_ = Error{Errc::kOutOfRange, 0, message};
      return Result<void>();
    };
  TRY(check_topic_name(topic));
  TRY_ASSIGN(backend_, directory_->backend(grouped_));
  TRY_ASSIGN(consumer_, backend_->consumer(options));
  TRY_ASSIGN(topic_, consumer_->find_topic(topic));
  if (grouped_) TRY(consumer_->committed({}, false));  // checks the name before joining
  if (whole_topic_) return add_partitions(topic_.partitions, reset_to_end_);
  TRY(check_has_partition(topic_, partition));
  return add_partitions({PartitionId(partition)}, reset_to_end_);
}

Result<void> Reader::add_partitions(const std::vector<PartitionId>& ids, bool at_end) {
  for (const PartitionId id : ids) {
    const auto [entry, added] = partitions_.try_emplace(id, *consumer_, topic_, id);
    if (!added) continue;
    Partition& p = entry->second;
    p.owned = !grouped_;
    unstarted_ = true;
    if (!at_end) continue;
    TRY(consumer_->load_offsets({p.fetcher.get()}, {.last_stable = true}));
    p.start = p.fetcher->last_stable;
  }
  TRY(consumer_->subscribe(topic_, ids));
  return {};
}

/// Reading reports a topic that was deleted.
Result<void> Reader::find_new_partitions() {
  const auto now = consumer_->find_topic(topic_.name);
  if (!now || now->id != topic_.id || now->partitions.size() <= partitions_.size()) return {};
  topic_ = *now;
  return add_partitions(topic_.partitions, false);
}

Result<void> Reader::move(std::int32_t partition, const Locate& locate) {
  std::vector<std::pair<Partition*, Offset>> targets;
  if (whole_topic_) TRY(find_new_partitions());
  for (auto& [id, p] : partitions_) {
    if (partition != SPOOL_ALL_PARTITIONS && partition != id.value()) continue;
    TRY(consumer_->load_offsets({p.fetcher.get()}, {.last_stable = true}));
    TRY_ASSIGN(const Offset offset, locate(*p.fetcher));
    targets.emplace_back(&p, offset);
  }
  if (targets.empty()) return fail(not_read(topic_, partition));
  leave_batch();
  for (const auto& [p, offset] : targets) {
    p->close();
    p->sought = offset;
    p->end_when_sought = p->fetcher->high_watermark;
  }
  unstarted_ = true;
  return {};
}

Result<void> Reader::seek(std::int32_t partition, std::int64_t offset) {
  return move(partition, [&](const Fetcher& log) -> Result<Offset> {
    if (offset == SPOOL_OFFSET_START) return log.log_start;
    if (offset == SPOOL_OFFSET_END) return log.last_stable;
    if (Offset(offset) >= log.log_start && Offset(offset) <= log.high_watermark)
      return Offset(offset);
    return fail(Errc::kNotFound,
                fmt::format("{}: offset {} is outside the log, which starts at {} and ends at {}",
                            log.name(), offset, log.log_start.value(), log.high_watermark.value()));
  });
}

Result<void> Reader::seek_time(std::int32_t partition, TimestampMs time) {
  if (time.value() < 0)
    return fail(Errc::kUsage, fmt::format("timestamp {} is before 1970", time.value()));
  return move(partition, [&](Fetcher& log) -> Result<Offset> {
    TRY_ASSIGN(const auto found, consumer_->offsets_for_time({&log}, time));
    return found.at(log.at);
  });
}

Result<void> Reader::follow_group() {
  TRY_ASSIGN(const auto change, consumer_->poll_group());
  if (!change) return {};
  for (const TopicPartition& at : change->lost)
    if (partitions_.contains(at.partition)) release(partitions_.at(at.partition));
  for (const TopicPartition& at : change->assigned) {
    if (!partitions_.contains(at.partition)) {  // the group has seen a new partition first
      while (topic_.partitions.back() < at.partition)
        topic_.partitions.push_back(topic_.partitions.back() + 1);
      TRY(add_partitions(topic_.partitions, false));
    }
    partitions_.at(at.partition).owned = unstarted_ = true;
  }
  for (auto& [id, p] : partitions_)
    p.revoking = std::ranges::count(change->revoking, p.at()) > 0;
  revoking_ = !change->revoking.empty();
  return {};
}

/// False if the caller is to get a chance to commit first.
bool Reader::release_revoked() {
  const bool uncommitted = std::ranges::any_of(
      partitions_, [](const auto& p) { return p.second.revoking && p.second.uncommitted; });
  revoke_told_ = uncommitted && !revoke_told_;
  if (revoke_told_) return false;
  for (auto& [id, p] : partitions_)
    if (p.revoking) release(p);
  revoking_ = false;
  return true;
}

void Reader::release(Partition& p) {
  if (current_ == &p) current_ = nullptr;
  p.close();
  lost_records_ = lost_records_ || p.uncommitted;
  if (p.owned) p.sought.reset();
  p.owned = p.revoking = p.uncommitted = false;
  consumer_->release({p.at()});
}

Result<void> Reader::start_partitions() {
  if (!unstarted_) return {};
  std::vector<Partition*> closed;
  std::vector<TopicPartition> names;
  for (auto& [id, p] : partitions_) {
    if (!p.owned || p.is_open()) continue;
    closed.push_back(&p);
    names.push_back(p.at());
  }
  PartitionOffsets committed;
  if (grouped_ && !names.empty()) {
    TRY_ASSIGN(committed, consumer_->committed(names, true));
  }
  TRY(consumer_->load_offsets(fetchers_of(closed), {.last_stable = true}));
  PartitionOffsets starts;
  for (Partition* p : closed) {
    const auto found = committed.find(p->at());
    p->committed = found == committed.end() ? std::nullopt : std::optional(found->second);
    StartQuery query{std::exchange(p->sought, std::nullopt), p->end_when_sought, p->committed,
                     reset_to_end_ ? ResetPolicy::kLatest : ResetPolicy::kEarliest};
    if (!p->committed) query.latest = p->start;
    if (!p->committed && !query.chosen && p->begun) query = {p->start, kNoLimit, std::nullopt};
    TRY_ASSIGN(const Start start, choose_start(*consumer_, *p->fetcher, query));
    TRY(p->open(start.offset, Access::kInterleaved, partitions_.size()));
    if (!std::exchange(p->begun, true)) p->start = start.offset;
    const bool skipped_loss =
        start.reason == Start::Reason::kCommitted && start.offset != p->committed;
    if (grouped_ && (skipped_loss || start.reason == Start::Reason::kLatest ||
                     (reset_to_end_ && !p->committed)))
      starts[p->at()] = start.offset;
  }
  unstarted_ = false;
  if (starts.empty()) return {};
  // Otherwise the next owner would start at a later end, and skip the records between, or it would
  // report the same loss again.
  const auto done = consumer_->commit(starts, {});
  for (const auto& [at, offset] : starts) {
    if (done) partitions_.at(at.partition).committed = offset;
    partitions_.at(at.partition).uncommitted = !done;
  }
  return done || done.error().code == Errc::kRebalancing ? Result<void>() : done;
}

/// Takes the next record from the partitions in turn, one batch at a time.
Result<bool> Reader::next_batch() {
  if (current_ != nullptr && current_->between_batches()) {
    if (partitions_.size() > kOpenPartitionsMax) current_->park();
    current_ = nullptr;
  }
  auto next =
      current_ != nullptr ? partitions_.find(last_turn_) : partitions_.upper_bound(last_turn_);
  current_ = nullptr;
  for (std::size_t i = 0; i < partitions_.size(); ++i, ++next) {
    if (next == partitions_.end()) next = partitions_.begin();
    Partition& p = next->second;
    if (!p.is_open() || (!p.fetcher->ready && p.between_batches())) continue;
    last_turn_ = next->first;  // also after an error, so that the others get their turns
    TRY_ASSIGN(const bool found, p.next());
    if (found) {
      current_ = &p;
      return true;
    }
    if (partitions_.size() > kOpenPartitionsMax) p.park();
  }
  return false;
}

[[gnu::noinline]] Result<int> Reader::wait_for_record(int timeout_ms) {
  const std::int64_t deadline = steady_ms() + timeout_ms;
  // poll() skips its work if it ran a moment ago, unless prepare_wait() was called since.
  for (bool looked = false;; looked = true) {
    TRY_ASSIGN(const bool changed, consumer_->poll());
    if (changed && whole_topic_) TRY(find_new_partitions());
    TRY(follow_group());
    if (grouped_ && !release_revoked()) {
      if (wake_) wake_->wake();
      return SPOOL_AGAIN;
    }
    TRY(start_partitions());
    TRY_ASSIGN(const bool found, loss_ ? Result<bool>(false) : next_batch());
    if (loss_) {
      if (found) unread_record();
      leave_batch();
      return fail(*std::exchange(loss_, std::nullopt));
    }
    if (found) {
      if (wake_) wake_->wake();
      return SPOOL_OK;
    }
    WaitSet wait;
    consumer_->prepare_wait(wait);
    if (!looked) continue;
    if (timeout_ms >= 0 && steady_ms() >= deadline) {
      if (wake_) TRY(wake_->follow(wait));
      return consumer_->fully_assigned() ? SPOOL_END : SPOOL_AGAIN;
    }
    if (timeout_ms >= 0) wait.at_most(deadline - steady_ms());
    if (::poll(wait.fds.data(), wait.fds.size(), wait.timeout_ms) >= 0) continue;
    if (errno != EINTR) return fail(system_error(errno, "cannot wait for records"));
    if (wake_) wake_->wake();
    return SPOOL_AGAIN;
  }
}

/// Flattened, because it runs for each record.
[[gnu::flatten]] Result<int> Reader::read(int timeout_ms) {
  bool found = false;
  if (current_ != nullptr && !current_->between_batches() &&
      !(grouped_ && (revoking_ || consumer_->rebalance_due()))) {
    TRY_ASSIGN(found, current_->next());
  }
  if (!found) {
    const auto status = wait_for_record(timeout_ms);
    if (!status || *status != SPOOL_OK) return status;
  }
  show_record();
  return SPOOL_OK;
}

/// Makes the current record the next one to be read, so that no commit passes it.
void Reader::unread_record() {
  current_->sought = current_->record().offset;
  current_->end_when_sought = kNoLimit;
  current_->close();
  unstarted_ = true;
}

void Reader::show_record() {
  const RecordView& record = current_->record();
  current_->uncommitted = true;
  headers_.clear();
  for (const HeaderView& header : *record.headers)
    headers_.push_back({bytes_of(header.name), bytes_of(header.value)});
  record_ = {bytes_of(record.key), bytes_of(record.value),   headers_.data(),
             headers_.size(),      record.timestamp.value(), topic_.name.c_str(),
             last_turn_.value(),   record.offset.value()};
}

/// After a change that read() must look at.
void Reader::leave_batch() {
  current_ = nullptr;
  if (wake_) wake_->wake();
}

Result<int> Reader::fd() {
  if (!wake_) {
    TRY_ASSIGN(wake_, WakeFd::create());
    wake_->wake();
  }
  return wake_->fd();
}

Result<void> Reader::check_group() const {
  if (grouped_) return {};
  return fail(Errc::kUsage, "the reader was opened without group=NAME");
}

Result<bool> Reader::retry_in_rebalance(const std::function<Result<bool>()>& attempt) {
  TRY(check_group());
  for (const std::int64_t deadline = steady_ms() + kServerSilenceMs;;) {
    TRY(follow_group());
    if (wake_ && (unstarted_ || revoking_)) wake_->wake();
    auto done = attempt();
    if (done || done.error().code != Errc::kRebalancing || steady_ms() > deadline) return done;
    (void)::poll(nullptr, 0, kCommitRetryMs);
  }
}

Result<bool> Reader::commit_positions(Producer* transaction) {
  const bool seek_waits = std::ranges::any_of(
      partitions_, [](const auto& p) { return p.second.sought && !p.second.owned; });
  // Another member may keep such a partition for ever, which must not abort every transaction.
  if (transaction != nullptr && (lost_records_ || (seek_waits && !consumer_->fully_assigned())))
    return false;
  TRY(start_partitions());
  PartitionOffsets offsets;
  for (const auto& [id, p] : partitions_)
    if (p.owned && p.position() != p.committed) offsets[p.at()] = p.position();
  if (!offsets.empty()) {
    TRY(consumer_->commit(offsets, {transaction}));
  } else if (transaction != nullptr) {
    TRY(transaction->commit_transaction());
  }
  for (auto& [id, p] : partitions_) {
    if (offsets.contains(p.at())) p.committed = offsets.at(p.at());
    p.uncommitted = false;
  }
  return !std::exchange(lost_records_, false) && (!seek_waits || transaction != nullptr);
}

Result<bool> Reader::commit(Producer* transaction) {
  return retry_in_rebalance([&] { return commit_positions(transaction); });
}

Result<bool> Reader::commit_offset(std::int32_t partition, Offset offset) {
  return retry_in_rebalance([&]() -> Result<bool> {
    if (!partitions_.contains(PartitionId(partition))) return fail(not_read(topic_, partition));
    Partition& p = partitions_.at(PartitionId(partition));
    if (!p.owned) return false;
    TRY(start_partitions());
    if (offset < Offset(0) || offset > p.position()) {
      TRY(consumer_->load_offsets({p.fetcher.get()}, {.last_stable = true}));
      TRY(check_reached(p.at(), offset, p.fetcher->high_watermark));
    }
    TRY(consumer_->commit({{p.at(), offset}}, {}));
    p.committed = offset;
    p.uncommitted = offset < p.position();
    return true;
  });
}

void Reader::rewind() {
  leave_batch();
  for (auto& [id, p] : partitions_) {
    p.close();
    p.uncommitted = false;
    if (p.begun) p.sought.reset();
  }
  unstarted_ = true;
  lost_records_ = false;
}

}  // namespace spool::api
