#include "consume/exec_job.h"

#include <algorithm>

#include "backend/producer.h"

namespace spool {
namespace {

constexpr std::size_t kJobBytesMax = std::size_t{4} << 20;
constexpr std::size_t kJobOriginalBytesMax = std::size_t{8} << 20;
constexpr std::int64_t kRetryDoublingsMax = 5;

}  // namespace

std::string ExecJob::name() const {
  return at.topic + "-" + std::to_string(at.partition.value());
}

std::string& ExecJob::add(const RecordView& record) {
  entries_.push_back({record.offset, input_.size()});
  if (options_.dead_letter) {
    OriginalRecord& copy = originals_.emplace_back();
    copy.timestamp = record.timestamp;
    copy.key = record.key;
    copy.value = record.value;
    for (const HeaderView& header : *record.headers)
      copy.headers.emplace_back(header.name, header.value);
    original_bytes_ +=
        sizeof copy +
        ProducerRecord{record.timestamp, record.key, record.value, *record.headers}.bytes();
  }
  return input_;
}

bool ExecJob::full() const {
  return remaining() >= options_.batch || input_.size() >= kJobBytesMax ||
         original_bytes_ >= kJobOriginalBytesMax;
}

std::string_view ExecJob::input() const {
  const std::size_t from = entries_[begin_].input_begin;
  const std::size_t to = end() < entries_.size() ? entries_[end()].input_begin : input_.size();
  return std::string_view(input_).substr(from, to - from);
}

ExecJob::Action ExecJob::on_failure(int status) {
  ++failures_;
  if (command_cannot_run(status)) return Action::kStop;
  const std::size_t count = end() - begin_;
  // Retrying at each level of the bisection would only multiply the delays.
  if ((count == 1 || count == entries_.size()) && failures_ <= options_.retries)
    return Action::kRetry;
  if (!options_.dead_letter) return Action::kStop;
  if (count == 1) return Action::kDeadLetter;
  splits_.push_back(begin_ + count / 2);
  failures_ = 0;
  return Action::kRunFirstHalf;
}

std::int64_t ExecJob::retry_delay_ms() const {
  return options_.retry_delay_ms << std::min(failures_ - 1, kRetryDoublingsMax);
}

void ExecJob::advance() {
  begin_ = end();
  if (!splits_.empty()) splits_.pop_back();
  failures_ = 0;
}

}  // namespace spool
