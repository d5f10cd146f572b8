#include "engine/sinks/stores/dead_letter_list.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/commit_note.h"
#include "backend/deletion/broker_defaults.h"
#include "backend/store_mark.h"
#include "base/text_file.h"

namespace spool {
namespace {

constexpr std::string_view kDeadLettersWord = "spool.dead=";
/// A word with one offset fits into so many bytes. As many are left for the other words to grow.
constexpr std::size_t kDeadLettersWordBytes = 32;

}  // namespace

bool DeadLetterWord::add(Offset offset, std::size_t bytes_max) {
  const std::string more =
      fmt::format("{}{}", text_.empty() ? kDeadLettersWord : ",", offset - last_);
  if (text_.size() + more.size() > bytes_max) return false;
  text_ += more;
  last_ = offset;
  return true;
}

std::set<Offset> DeadLetterWord::parse(std::string_view metadata) {
  std::set<Offset> out;
  std::int64_t offset = 0;
  for (std::string_view rest = metadata_value(metadata, kDeadLettersWord); !rest.empty();) {
    std::int64_t distance = 0;
    if (!number(take_field(rest, ','), distance) || distance < 0 || distance > INT64_MAX - offset)
      return {};
    out.emplace(offset += distance);
  }
  return out;
}

DeadLetterList::DeadLetterList(SinkContext& sink, Backend& backend)
    : sink_(sink), backend_(backend), next_(*sink.subscription.observer) {
  sink.subscription.observer = this;
}

Result<void> DeadLetterList::assigned(const std::vector<ConsumedPartition*>& partitions) {
  for (const ConsumedPartition* p : partitions) {
    const std::string metadata = sink_.subscription.assigned_metadata(*p);
    // After a reset or an undo, the records are to be tried again.
    const bool is_reset = metadata_value(metadata, kStoreWord).empty();
    const std::lock_guard guard(mutex_);
    partitions_[p->at()] = {is_reset ? std::set<Offset>() : DeadLetterWord::parse(metadata), {}};
  }
  TRY(next_.assigned(partitions));
  for (const ConsumedPartition* p : partitions)
    advance(p->at(), p->start);
  return {};
}

std::set<Offset> DeadLetterList::stored(const TopicPartition& at) {
  const std::lock_guard guard(mutex_);
  return partitions_[at].stored;
}

void DeadLetterList::add(const TopicPartition& at, Offset offset) {
  const std::lock_guard guard(mutex_);
  partitions_[at].added.insert(offset);
}

void DeadLetterList::advance(const TopicPartition& at, Offset next) {
  const std::lock_guard guard(mutex_);
  auto& [stored, added] = partitions_[at];
  stored.merge(std::exchange(added, {}));
  stored.erase(stored.begin(), stored.lower_bound(next));
}

std::optional<std::size_t> DeadLetterList::room() {
  const auto config = std::exchange(has_asked_broker_, true)
                          ? std::nullopt
                          : broker_config(backend_, "offset.metadata.max.bytes");
  const std::lock_guard guard(mutex_);
  if (std::size_t limit = 0; config && number(*config, limit)) limit_ = std::min(limit_, limit);
  const std::size_t taken = used_bytes_ + kDeadLettersWordBytes;
  if (limit_ >= taken + kDeadLettersWordBytes) return limit_ - taken;
  if (!std::exchange(has_warned_, true))
    sink_.reporter().warning(
        fmt::format("commit metadata of {} bytes has no room to list dead letters, so a stop or a "
                    "kill can repeat them",
                    limit_),
        {"raise the broker's offset.metadata.max.bytes to its default of 4096"});
  return std::nullopt;
}

std::string DeadLetterList::partition_word(const TopicPartition& at, std::size_t used_bytes,
                                           bool in_transaction) {
  const std::lock_guard guard(mutex_);
  used_bytes_ = std::max(used_bytes_, used_bytes + 2);  // Spaces precede the partition's words.
  std::set<Offset> offsets = partitions_[at].stored;
  if (in_transaction) offsets.insert_range(partitions_[at].added);
  DeadLetterWord word;
  for (const Offset offset : offsets)
    if (!word.add(offset, limit_ - std::min(limit_, used_bytes_))) break;
  return word.text();
}

}  // namespace spool
