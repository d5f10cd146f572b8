#include "engine/produce/counted_bad_records.h"

namespace spool {
namespace {

bool is_saved(const CountedBadRecords::Number& record, const InputProgress& saved) {
  return record.first < std::ssize(saved.sources) &&
         record.second < saved.source(record.first).next;
}

}  // namespace

void CountedBadRecords::begin_attempt(const InputProgress& saved) {
  earlier_ = last_;
  std::erase_if(refused_, [&](const Number& record) {
    return record.first >= std::ssize(saved.sources) || is_saved(record, saved);
  });
}

bool CountedBadRecords::add_malformed(std::int32_t source, Position position) {
  if (const auto earlier = earlier_.find(source); earlier != earlier_.end()) {
    if (position <= earlier->second) return false;
    earlier_.erase(earlier);
  }
  last_[source] = position;
  return true;
}

bool CountedBadRecords::add_refused(Number record, const InputProgress& saved) {
  if (const std::int32_t source = record.first; source < std::ssize(saved.sources))
    refused_.erase(refused_.lower_bound({source, Offset(0)}),
                   refused_.lower_bound({source, saved.source(source).next}));
  return refused_.insert(record).second;
}

std::int64_t CountedBadRecords::unsaved_dead_letters(const InputProgress& saved) {
  while (!unsaved_dead_letters_.empty() && is_saved(unsaved_dead_letters_.front(), saved))
    unsaved_dead_letters_.pop_front();
  return std::ssize(unsaved_dead_letters_);
}

std::int64_t CountedBadRecords::forget_source(std::int32_t source) {
  const auto is_of_source = [&](const Number& record) { return record.first == source; };
  last_.erase(source);
  std::erase_if(refused_, is_of_source);
  return static_cast<std::int64_t>(std::erase_if(unsaved_dead_letters_, is_of_source));
}

void CountedBadRecords::forget_positions() {
  last_.clear();
  earlier_.clear();
}

}  // namespace spool
