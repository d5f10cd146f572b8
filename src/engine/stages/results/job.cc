#include "engine/stages/results/job.h"

#include <algorithm>

namespace spool {
namespace {

constexpr std::size_t kJobBytesMax = std::size_t{4} << 20;
constexpr std::size_t kJobOriginalBytesMax = std::size_t{8} << 20;
/// A block of InputLines has less text than this before its last line.
constexpr std::size_t kJobBlockBytesMax = std::size_t{512} << 10;

}  // namespace

std::string ExecJob::name() const {
  return at.topic + "-" + std::to_string(at.partition.value());
}

void ExecJob::add(const InputRecord& record, bool traces_key) {
  const RecordView& stored = record.stored;
  if (entries_.empty()) partition_ = record.partition;
  entries_.push_back({stored.offset, stored.timestamp, input_.size(),
                      std::optional<std::string>(record.decoded_key)});
  copied_bytes_ += record.decoded_key.value_or("").size();
  if (options_.dead_letter || options_.keeps_metadata())
    copied_bytes_ += originals_.emplace_back(stored, options_.dead_letter.has_value()).bytes();
  if (input_.empty()) input_.reserve(record.text.size() + record.ending.size());
  input_.append(record.text).append(record.ending);
  traced_.add(record.partition, traces_key ? record.decoded_key : std::nullopt);
  has_keys_ = has_keys_ || stored.key;
}

void ExecJob::add_lines(const InputLines& lines, char delimiter) {
  if (entries_.empty()) partition_ = lines.partition;
  std::size_t begin = 0;
  for (std::int64_t i = 0; i < lines.count; ++i) {
    entries_.push_back({lines.first + i, lines.timestamp, input_.size() + begin, std::nullopt});
    begin = lines.text.find(delimiter, begin) + 1;
  }
  input_.append(lines.text);
  traced_.add(lines.partition);
}

std::int64_t ExecJob::lines_wanted() const {
  return input_.size() + kJobBlockBytesMax < kJobBytesMax ? options_.batch - remaining() : 0;
}

ExecJob::Buffers ExecJob::release_buffers() {
  if (input_.capacity() > 3 * input_.size() || entries_.capacity() > 3 * entries_.size()) return {};
  input_.clear();
  entries_.clear();
  return {std::move(input_), std::move(entries_)};
}

void ExecJob::reuse(Buffers buffers) {
  input_ = std::move(buffers.input);
  entries_ = std::move(buffers.entries);
}

bool ExecJob::fills_memory() const {
  return input_.size() >= kJobBytesMax || copied_bytes_ >= kJobOriginalBytesMax;
}

bool ExecJob::full() const {
  return closed_ || remaining() >= options_.batch || fills_memory();
}

const std::vector<std::size_t>& ExecJob::keys() {
  if (hashed_ == entries_.size()) return keys_;
  for (; hashed_ < entries_.size(); ++hashed_)
    if (const auto& key = entries_[hashed_].key) keys_.push_back(std::hash<std::string>()(*key));
  std::ranges::sort(keys_);
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  return keys_;
}

ResultOrigin ExecJob::origin(int id) const {
  return {.id = id,
          .offset = first(),
          .original = options_.keeps_metadata() ? &original() : nullptr,
          .partition = partition_,
          .keys = &traced_,
          .had_keys = has_keys_};
}

std::string_view ExecJob::input() const {
  const std::size_t from = entries_[begin_].input_begin;
  const std::size_t to = is_last() ? input_.size() : entries_[end()].input_begin;
  return std::string_view(input_).substr(from, to - from);
}

JobVariables ExecJob::variables() const {
  const Entry& first = entries_[begin_];
  JobVariables out{attempts_.failures + 1, &at, first.offset, first.timestamp};
  out.waits = attempts_.waits;
  out.last_offset = next() - 1;
  if (count() == 1) out.key = first.key;
  return out;
}

void ExecJob::limit(std::int64_t records) {
  if (records < count()) splits_.push_back(begin_ + static_cast<std::size_t>(records));
}

std::pair<std::int64_t, bool> ExecJob::records_within(std::size_t bytes) const {
  if (bytes >= input().size()) return {count(), true};
  const std::size_t position = entries_[begin_].input_begin + bytes;
  const auto after = std::ranges::upper_bound(entries_, position, {}, &Entry::input_begin);
  return {after - 1 - entries_.begin() - static_cast<std::int64_t>(begin_),
          after[-1].input_begin == position};
}

ExecJob::Action ExecJob::on_failure(Outcome outcome) {
  // Retrying at each level of the bisection would only multiply the delays.
  const bool part = options_.dead_letter && count() > 1 && count() < std::ssize(entries_);
  if (part && outcome == Outcome::kBadRecord) outcome = Outcome::kRejected;
  const Attempts::Action action = attempts_.count(outcome, options_);
  if (action == Attempts::Action::kRetry) return Action::kRetry;
  if (action == Attempts::Action::kStop) return Action::kStop;
  if (count() == 1) return Action::kDeadLetter;
  limit(count() / 2);
  attempts_ = {};
  return Action::kRunFirstHalf;
}

void ExecJob::advance() {
  begin_ = end();
  if (!splits_.empty()) splits_.pop_back();
  attempts_ = {};
}

}  // namespace spool
