#include "format/jq/lookup.h"

#include <fmt/format.h>

#include "format/escapes.h"
#include "format/jq/field_watch.h"
#include "format/jq/json_text.h"
#include "format/jq/lookup_table.h"
#include "format/jq/run_program.h"

namespace spool::jq {
namespace {

Value missing_row(const Call& c, std::optional<std::string_view> key) {
  const std::string_view written = c.node.watched->text;
  // The record that a tombstone deletes may have had a row, so no default applies.
  if (const RecordView* const record = c.run.input->record; record != nullptr && !record->value) {
    c.run.tombstone_lacks_row = c.run.used_value = true;
    return c.run.raise(fmt::format("{}: no row has the key", written));
  }
  if (c.node.optional) return {};
  const auto other = c.node.table->some_key();
  const std::string why = !key    ? "the key is null"
                          : other ? fmt::format("no row has the key {} (one has {})",
                                                in_quotes(*key), in_quotes(*other))
                                  : "the table is empty";
  return c.run.raise_quoting(
      c.run.string(fmt::format("{0}: {1}; for null write {0}?, and for a default ({0} // VALUE)",
                               written, why)),
      fmt::format("{}: no row has the key", written));
}

/// A row is JSON, or else plain text, as --jq stores a string.
Value parsed_row(const Call& c, const LookupTable::Found& row) {
  if (auto value = parse_json(row.value, c.run.arena)) {
    value->type = row.type;
    return *value;
  }
  if (is_text_row(row.value) && !row.value.starts_with('{')) return c.run.string(row.value);
  return c.run.raise(fmt::format("{}: the row is not JSON", c.node.watched->text));
}

/// Returns the text of a key, or nullopt for null. A key that is no string counts by its JSON text,
/// as with --key-from, so 7 finds the key `7`. The result may borrow `spelling`.
std::optional<std::string_view> key_text(Run& run, const Value& key, std::string& spelling) {
  if (key.is(Kind::kNull)) return std::nullopt;
  if (key.is(Kind::kString)) return key.text();
  append_json(run, key, Spelling::kInexactNumbers, spelling);
  return spelling;
}

}  // namespace

bool scan_row_field(Run& run, const Node& index, const Value& key, Value& out) {
  const Node& lookup = *index.operands[0];
  std::string spelling;
  const auto text = key_text(run, key, spelling);
  const auto row = text ? lookup.table->find(*text) : std::nullopt;
  if (!row || row->type != nullptr || !row->value.starts_with('{')) return false;
  // A scalar borrows this copy, so it outlasts the next look-up. Any other value would not.
  const std::string_view copy = padded_copy(row->value, run.arena);
  Document& document = thread_state().row;
  document.borrow(copy);
  const bool is_found = document.scan(copy) && document.find(index, out) && !out.is_absent() &&
                        !out.is_container() && out.form != Form::kEscaped;
  if (!is_found) return false;
  note_presence(run, *lookup.watched, true);
  note_presence(run, *index.watched, true);
  return true;
}

bool eval_lookup(const Call& c) {
  return c.values(0, [&](const Value& given) {
    std::string spelling;
    const auto key = key_text(c.run, given, spelling);
    auto row = key ? c.node.table->find(*key) : std::nullopt;
    if (!row && given.is(Kind::kNumber)) {
      // --key-from keeps a spelling such as 7.0.
      std::string as_written;
      append_json(c.run, given, Spelling::kNumbers, as_written);
      row = c.node.table->find(as_written);
    }
    note_presence(c.run, *c.node.watched, row.has_value());
    return c.give(row ? parsed_row(c, *row) : missing_row(c, key));
  });
}

}  // namespace spool::jq
