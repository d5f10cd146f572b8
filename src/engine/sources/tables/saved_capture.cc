#include "engine/sources/tables/saved_capture.h"

#include <algorithm>

#include <fmt/format.h>
#include <xxhash.h>

#include "backend/resume/checkpoint.h"
#include "base/text_file.h"

namespace spool {
namespace {

std::string capture_word(std::string_view text) {
  std::string out = "'";
  append_note_text(text, out);
  return out;
}

bool read_capture_word(std::string_view word, std::string& out) {
  if (!word.starts_with('\'')) return false;
  out = unescaped_note(word.substr(1));
  return true;
}
bool read_capture_word(std::string_view word, std::integral auto& out) {
  return number(word, out);
}

/// Takes one word off `note` for each field.
bool take_capture_words(std::string_view& note, auto&... fields) {
  return (read_capture_word(take_field(note), fields) && ...);
}

bool read_saved_columns(std::string_view words, std::vector<SavedColumn>& out) {
  while (!words.empty()) {
    std::string_view word = take_field(words);
    SavedColumn& column = out.emplace_back();
    if (!number(take_field(word, ':'), column.number) ||
        !number(take_field(word, ':'), column.name) || !number(word, column.type))
      return false;
  }
  return true;
}

}  // namespace

std::uint32_t hash_of_word(std::string_view word) {
  return static_cast<std::uint32_t>(XXH3_64bits(word.data(), word.size()));
}

const SavedColumn* SavedTable::column_named(std::string_view column) const {
  const auto found = std::ranges::find(columns, hash_of_word(column), &SavedColumn::name);
  return found != columns.end() ? &*found : nullptr;
}

const SavedColumn* SavedTable::column_numbered(int number) const {
  const auto found = std::ranges::find(columns, number, &SavedColumn::number);
  return found != columns.end() ? &*found : nullptr;
}

std::vector<std::string> CaptureState::notes() const {
  std::vector<std::string> out{fmt::format("capture {} {} {} {} {} {} {} {}", capture_word(slot),
                                           capture_word(origin), capture_word(address), history,
                                           position.lsn, position.last_lsn, position.last_time,
                                           position.last_changes)};
  for (const std::string& name : excluded)
    out.push_back("exclude " + capture_word(name));
  for (const auto& [topic, t] : tables) {
    out.push_back(fmt::format("table {} {} {} {} {} {}", capture_word(topic), capture_word(t.name),
                              t.id, t.membership, t.layout, t.shape));
    for (const SavedColumn& column : t.columns)
      out.back() += fmt::format(" {}:{}:{}", column.number, column.name, column.type);
    for (const HiddenColumn& column : t.hidden)
      out.push_back(fmt::format("hidden {} {} {} {}", capture_word(topic), column.number,
                                capture_word(column.given), capture_word(column.name)));
  }
  return out;
}

bool CaptureState::read_note(std::string_view note) {
  const std::string_view kind = take_field(note);
  if (kind == "capture")
    return take_capture_words(note, slot, origin, address, history, position.lsn, position.last_lsn,
                              position.last_time, position.last_changes) &&
           note.empty();
  if (kind == "exclude") return take_capture_words(note, excluded.emplace_back()) && note.empty();
  std::string topic;
  if ((kind != "table" && kind != "hidden") || !take_capture_words(note, topic)) return false;
  SavedTable& t = tables[topic];
  if (kind == "table")
    return take_capture_words(note, t.name, t.id, t.membership, t.layout, t.shape) &&
           read_saved_columns(note, t.columns);
  HiddenColumn& column = t.hidden.emplace_back();
  return take_capture_words(note, column.number, column.given, column.name) && note.empty();
}

}  // namespace spool
