#include "engine/capture/capture_state.h"

#include <fmt/format.h>

#include "base/text_file.h"
#include "engine/consume/field_notice.h"

namespace spool {
namespace {

std::string note_word(std::string_view text) {
  std::string out = "'";
  append_note_text(text, out);
  return out;
}

/// Parses all the words of a note.
bool read_words(std::string_view note, auto&... fields) {
  const auto read = [&]<class Field>(Field& field) {
    const std::string_view word = take_field(note);
    if constexpr (std::is_same_v<Field, std::string>) {
      return word.starts_with('\'') && (field = unescaped_note(word.substr(1)), true);
    } else {
      return number(word, field);
    }
  };
  return (read(fields) && ...) && note.empty();
}

}  // namespace

Lsn parse_lsn(std::string_view text) {
  Lsn out = 0;
  while (!text.empty()) {
    const std::string_view digits = take_field(text, '/');
    std::uint32_t half = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), half, 16);
    out = out << 32 | half;
  }
  return out;
}

Result<void> CaptureCommits::load() {
  doubts_topics = file_.skipped_doubtful || !file_.shortened.empty();
  for (std::string_view note : file_.input().notes) {
    if (note.starts_with(kResendNote)) {
      doubts_topics = true;
      continue;
    }
    const std::string_view kind = take_field(note);
    LogPosition& at = state.position;
    if (kind == "capture" && read_words(note, state.slot, state.origin, state.history, at.lsn,
                                        at.last_lsn, at.last_time, at.last_changes))
      continue;
    std::string topic;
    SavedTable t;
    if (kind != "table" ||
        !read_words(note, topic, t.name, t.id, t.membership, t.layout, t.shape, t.columns))
      return fail(Errc::kConflict,
                  fmt::format("'{}' belongs to a job without --from-table", file_.options.path),
                  {"give each job a --resume file of its own"});
    state.tables[topic] = std::move(t);
  }
  TRY_ASSIGN(source_, file_.add_source({"table", PartitionId(0)}, std::nullopt, Offset(0)));
  next_ = file_.source(source_).next;
  return {};
}

Result<void> CaptureCommits::send(TopicProducer& topic, PartitionId partition,
                                  ProducerRecord& record) {
  record.origin = {source_, next_};
  next_ += 1;
  held_bytes_ += record.bytes() + kRecordOverhead;
  context_.engine.counters->count_read();
  context_.engine.counters->write();
  if (topic.send(partition, record)) return {};
  TRY(context_.producer.finish());
  return fail(Errc::kCancelled, "cancelled");
}

Result<void> CaptureCommits::commit(Producer::Save save) {
  const LogPosition& at = state.position;
  InputProgress::Notes notes{fmt::format("capture {} {} {} {} {} {} {}", note_word(state.slot),
                                         note_word(state.origin), state.history, at.lsn,
                                         at.last_lsn, at.last_time, at.last_changes)};
  for (const auto& [topic, t] : state.tables)
    notes.push_back(fmt::format("table {} {} {} {} {} {} {}", note_word(topic), note_word(t.name),
                                t.id, t.membership, t.layout, t.shape, note_word(t.columns)));
  file_.input().notes = std::move(notes);
  file_.input().ended = save == Producer::Save::kLast;
  file_.source(source_).next = next_;
  TRY(context_.producer.checkpoint(file_.input(), save));
  saved_position = at;
  if (std::exchange(held_bytes_, 0) == 0) return {};
  ++count;
  last_record_ms_ = steady_ms();
  context_.restarts.on_working();
  return {};
}

bool CaptureCommits::ends_following() {
  context_.restarts.on_working();
  on_caught_up(context_.engine);
  context_.producer.follow_partitions();
  if (context_.producer.must_reopen()) context_.restarts.again();
  context_.timed_out =
      steady_ms() - last_record_ms_ >= context_.engine.timeout_ms.value_or(INT64_MAX);
  return context_.timed_out || context_.restarts.wanted();
}

}  // namespace spool
