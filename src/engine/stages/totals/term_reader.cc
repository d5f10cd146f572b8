#include "engine/stages/totals/term_reader.h"

#include <fmt/format.h>

#include "base/job_fault.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "format/jq/query_watch.h"

namespace spool {
namespace {

/// An array of only nulls counts too.
bool is_null_term(const JsonResults& terms, const JsonResults::Entry& entry) {
  const std::string_view text = terms.text_of(entry);
  return entry.is_json && text.contains('n') && text.find_first_not_of("[nul,]") == text.npos;
}

/// An empty cell of a CSV file is no ID, and neither are several of them.
bool is_empty_term(const JsonResults& terms, const JsonResults::Entry& entry) {
  std::string_view text = terms.text_of(entry);
  if (!entry.is_json) return text.empty();
  if (!text.starts_with('[')) return false;
  for (text = text.substr(1, text.size() - 2); !text.empty();)
    if (const std::string_view part = take_field(text, ','); part != "null" && part != R"("")")
      return false;
  return true;
}

/// A field that the source has renamed would freeze the totals, and so would skipping its records.
/// So no hint offers that.
Unexpected missing_measure(const Measure& measure, const JsonInput& input) {
  const std::string_view text = measure.query.text();
  const std::string similar = similar_field(measure.query, input.json);
  const auto with = [&](std::string_view end) {
    return fmt::format("{} {}", measure.option, shell_word(fmt::format("{}{}", text, end)));
  };
  return fail(Error{
      .code = Errc::kInvalid,
      .context = fmt::format("{} {}: the field is missing{}", measure.option, text,
                             similar.empty() ? "" : fmt::format(" (did you mean .{}?)", similar)),
      .subject = std::string(kExpressionFault),
      .hints = {"if it has a new name, write " + with(" // .NAME"),
                "if it is optional, write " + with("?")}});
}

Result<void> read_measure(const Measure& measure, const JsonInput& input, JsonResults& out) {
  const std::size_t before = out.entries.size();
  TRY_ASSIGN(const bool has_fields, measure.query.extract_each(input, out));
  if (!has_fields && !measure.is_optional) return missing_measure(measure, input);
  const std::string_view text = measure.query.text();
  if (out.entries.size() > before + 1)
    return fail(Errc::kInvalid,
                fmt::format("{} {}: there are several results", measure.option, text),
                {"reduce them to one, as in '[.items[].eur] | add'"});
  out.entries.resize(before + 1);
  if (out.entries.back().is_json && out.text_of(out.entries.back()) == "null")
    out.entries.back().size = 0;
  return {};
}

}  // namespace

TermReader::TermReader(const AggregateOptions& options)
    : options_(options),
      key_path_(options.keys.size() == 1 ? jq::only_path(options.keys[0].query.program())
                                         : nullptr),
      addend_(options.reduce ? jq::added_path(options.reduce->program()) : nullptr),
      values_(addend_ != nullptr ? 1 : options.measures.size()) {
  for (const Measure& measure : options.measures)
    measure_paths_.push_back(jq::only_path(measure.query.program()));
  has_only_paths_ = (options.keys.empty() ? !measure_paths_.empty() : key_path_ != nullptr) &&
                    std::ranges::count(measure_paths_, nullptr) == 0;
}

Unexpected TermReader::missing_key(const JsonQuery& query, const JsonInput& input) const {
  const std::string_view option = options_.is_unique ? "--unique" : "--by";
  if (!input.record->value)
    return fail(Errc::kInvalid,
                fmt::format("{}: a tombstone has no value to take its key from", option),
                {fmt::format("use {} '$key', or leave tombstones out with --where '$value != null'",
                             option)});
  // Totals count the records without a key together. Otherwise such records must not share a key,
  // or all but the first would look like duplicates.
  const bool shares = options_.gives_totals();
  const std::string hint =
      fmt::format("to give {}, write {} {}",
                  shares ? "such records a key" : "each such record a key of its own", option,
                  shell_word(fmt::format("{} // {}", query.text(),
                                         shares ? R"("none")" : "[$topic, $partition, $offset]")));
  return fail(Errc::kInvalid,
              fmt::format("{} {}: the field is missing or null", option, query.text()),
              {&query == &*options_.by ? "a key is null if all its parts are" : hint});
}

Unexpected TermReader::empty_id() const {
  const std::string_view text = options_.by->text();
  const std::string own_key =
      fmt::format(R"({} // "" | select(. != "") // [$topic, $partition, $offset])", text);
  return fail(Errc::kInvalid, fmt::format("--unique {}: the value is empty", text),
              {options_.keys.size() > 1 ? "a key is empty if all its parts are"
                                        : "to give each such record a key of its own, write "
                                          "--unique " +
                                              shell_word(own_key)});
}

/// Appends the values of one part, and returns their count. They are JSON if there are other parts.
Result<std::size_t> TermReader::read_part(const KeyPart& part, const JsonInput& input,
                                          JsonResults& out) const {
  const bool is_alone = options_.keys.size() == 1;
  const std::size_t before = out.entries.size();
  if (auto read = part.query.extract_each(input, out, !is_alone); !read) {
    if (!input.record->value) return missing_key(part.query, input);
    if (!part.iterates) return fail(read.error());
    return fail(read.error().with_hint("if a record may lack the array, write [] as []?"));
  }
  const auto values = std::span(out.entries).subspan(before);
  if (values.empty() && !part.iterates) return missing_key(part.query, input);
  if (values.size() != 1 && !options_.gives_totals())
    return fail(Errc::kInvalid,
                fmt::format("the key {} has {} results", part.query.text(), values.size()),
                {"collect them with [...]"});
  for (JsonResults::Entry& value : values) {
    if ((is_alone || options_.gives_rows) && is_null_term(out, value))
      return missing_key(part.query, input);
    if (is_alone && value.is_json && out.text_of(value) == "-0") value = {value.begin + 1, 1};
  }
  return values.size();
}

/// Such a key is an array. One part may have several values, each of which makes a key.
Result<void> TermReader::read_keys_of_parts(const JsonInput& input, JsonResults& out) const {
  thread_local JsonResults parts;
  parts.text.clear();
  parts.entries.clear();
  std::size_t varying = options_.keys.size();
  std::size_t keys = 1;
  for (std::size_t i = 0; i < options_.keys.size(); ++i) {
    TRY_ASSIGN(const std::size_t count, read_part(options_.keys[i], input, parts));
    if (count == 1) continue;
    if (count > 1 && keys > 1)
      return fail(Errc::kInvalid,
                  "two --by have several results, so it is not known which belong together",
                  {"first make a record of each element, with --jq '.items[]' --to TOPIC"});
    varying = i;
    keys *= count;
  }
  for (std::size_t key = 0; key < keys; ++key) {
    const std::size_t begin = out.text.size();
    for (std::size_t i = 0; i < options_.keys.size(); ++i) {
      const std::size_t at = i + (i < varying ? 0 : i == varying ? key : keys - 1);
      out.text.append(1, i == 0 ? '[' : ',').append(parts.text_of(parts.entries[at]));
    }
    out.text += ']';
    out.entries.push_back({begin, out.text.size() - begin});
    if (is_null_term(out, out.entries.back())) return missing_key(*options_.by, input);
  }
  return {};
}

Result<void> TermReader::read(const JsonInput& input, JsonResults& out) const {
  if (!input.record->value && options_.gives_totals())
    return fail(Errc::kInvalid, "a deleted record cannot be taken out of its total",
                {"to count the other records, add --where '$value != null'"});
  out.text.clear();
  out.entries.clear();
  for (const Measure& measure : options_.measures)
    TRY(read_measure(measure, input, out));
  if (options_.keys.empty()) out.entries.push_back({.is_json = false});
  if (options_.keys.size() == 1) TRY(read_part(options_.keys.front(), input, out));
  if (options_.keys.size() > 1) TRY(read_keys_of_parts(input, out));
  if (options_.is_unique && is_empty_term(out, out.entries.back())) return empty_id();
  return {};
}

/// Reads a scanned record without running a program. Returns false if one has to run.
[[gnu::always_inline]] inline bool TermReader::read_paths(jq::Document& document, TotalKey& key) {
  jq::Value value = jq::Value::string("");
  if (key_path_ != nullptr && !jq::read_plain_path(document, *key_path_, true, value)) return false;
  key = {value.text(), value.is(jq::Kind::kNumber)};
  for (std::size_t i = 0; i < measure_paths_.size(); ++i) {
    const bool is_compared = options_.measures[i].kind == Measure::Kind::kValues;
    if (!jq::read_plain_path(document, *measure_paths_[i], is_compared, value)) return false;
    values_[i] = value.text();
  }
  return true;
}

bool TermReader::read_usual(const JsonInput& input, TotalKey& key) {
  jq::Document& document = jq::value_document();
  const bool is_scanned = (has_only_paths_ || addend_ != nullptr) && document.scan(input.json);
  if (!is_scanned || !has_only_paths_ || !read_paths(document, key)) {
    const std::size_t measures = measure_paths_.size();
    if (!read(input, evaluated_) || evaluated_.entries.size() != measures + 1) return false;
    for (std::size_t i = 0; i < measures; ++i)
      values_[i] = evaluated_.text_of(evaluated_.entries[i]);
    key = {evaluated_.text_of(evaluated_.entries.back()), evaluated_.entries.back().is_json};
  }
  if (addend_ == nullptr) return true;
  jq::Value number;
  if (!is_scanned || !jq::read_plain_path(document, *addend_, false, number)) return false;
  values_[0] = number.text();
  return number.is(jq::Kind::kNumber);
}

}  // namespace spool
