/// What a replay remembers for --groups: where the copy of each partition begins. It does so even
/// without that option, which is often added only for the last run of a migration.

#include <fmt/format.h>

#include "base/text_file.h"
#include "replay/replayer.h"

namespace spool {
namespace {

std::string origin_prefix(const TopicPartition& at) {
  return fmt::format("origin {} {} ", at.topic, at.partition.value());
}

/// From a note `origin TOPIC PARTITION SOURCE-OFFSET TARGET-OFFSET`.
std::optional<OffsetPair> noted_origin(const std::set<std::string>& notes,
                                       const TopicPartition& at) {
  const std::string prefix = origin_prefix(at);
  const auto note = notes.lower_bound(prefix);
  if (note == notes.end() || !note->starts_with(prefix)) return std::nullopt;
  const auto fields = split(std::string_view(*note).substr(prefix.size()), ' ');
  std::int64_t source = 0;
  std::int64_t target = 0;
  if (fields.size() != 2 || !number(fields[0], source) || !number(fields[1], target))
    return std::nullopt;
  return OffsetPair{Offset(source), Offset(target)};
}

}  // namespace

Result<void> Replayer::note_origins() {
  std::set<std::string> notes(book_->progress().notes.begin(), book_->progress().notes.end());
  std::map<std::size_t, PerPartition<LogRange>> logs;
  for (ReplaySource& s : sources_) {
    const std::string prefix = origin_prefix(s.at());
    const auto noted = s.resumed ? noted_origin(notes, s.at()) : std::nullopt;
    if (const auto old = notes.lower_bound(prefix); old != notes.end() && old->starts_with(prefix))
      notes.erase(old);
    if (!s.rule->keep) continue;
    const TopicInfo& to = target_->topic(s.target);
    // Offset 0 is a safe bound, also if an interrupted run stored records and noted no origin.
    s.origin = noted.value_or(OffsetPair{s.start, Offset(0)});
    if (!noted && !created_.contains(to.name) && !book_->found(s.number)) {
      const auto [all, is_new] = logs.try_emplace(s.target);
      if (is_new) all->second = admin_->log_ranges(to, to.partitions).value_or(all->second);
      const auto log = all->second.find(s.at().partition);
      if (log != all->second.end() && log->second) s.origin.target = log->second->end;
    }
    notes.insert(fmt::format("{}{} {}", prefix, s.origin.source.value(), s.origin.target.value()));
  }
  book_->set_notes({notes.begin(), notes.end()});
  return {};
}

/// Everything below ReplaySource::done must be durable, and in the book.
Result<void> Replayer::move_groups() {
  PartitionOffsets target_ends;
  if (book_)
    for (const ReplayProgress::End& end : book_->progress().ends)
      target_ends[{end.topic, end.partition}] = end.offset;
  std::vector<CopiedRange> ranges;
  for (const ReplaySource& s : sources_) {
    if (refused_.contains(s.at().topic)) continue;
    const TopicInfo& to = target_->topic(s.target);
    const Offset end = std::max(s.origin.target, target_ends[{to.name, s.at().partition}]);
    ranges.push_back(
        {s.info, &to, s.at().partition, s.origin, {s.done, end}, !s.resumed && !options_.verbatim});
  }
  return groups_->move(ranges);
}

}  // namespace spool
