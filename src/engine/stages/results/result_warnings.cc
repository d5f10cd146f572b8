#include "engine/stages/results/result_warnings.h"

#include <fmt/format.h>

#include "format/escapes.h"

namespace spool {

void ResultWarnings::check_input(const InputRecord& record, bool among_others) {
  if (!rules_.options.to || rules_.json) return;
  if (rules_.key_delimiter && (!record.stored.key || !record.stored.value) &&
      !rules_.framing.null_marker)
    warn_of_nulls(record);
  const bool key_has_delimiter =
      rules_.key_delimiter && !rules_.key_delimiter->empty() && record.decoded_key &&
      record.decoded_key->find(*rules_.key_delimiter) != std::string_view::npos;
  if (key_has_delimiter && is_first(Warning::kSplit))
    context_.reporter().warning(
        fmt::format("{}: the key contains its delimiter, so results may be split there",
                    context_.place(record.at, record.stored.offset)),
        {"choose a -K that no key contains, or rewrite the command for -J"});
  if (!among_others || rules_.delimiter.empty()) return;
  const std::size_t end = record.text.find(rules_.delimiter);
  if (end != std::string_view::npos &&
      end + rules_.delimiter.size() < record.text.size() + record.ending.size())
    warn_of_split(record.at, record.stored.offset);
}

void ResultWarnings::warn_of_nulls(const InputRecord& record) {
  const auto report = [&](Level level, std::string_view what) {
    context_.reporter().report(
        {level,
         fmt::format("{}: -K turns {}", context_.place(record.at, record.stored.offset), what),
         {"with --null-marker NULL, the command reads a null as that word, and must print it so"}});
  };
  if (!record.stored.value && (!rules_.options.keeps_metadata() || rules_.options.streams()) &&
      is_first(Warning::kTombstone))
    report(Level::kWarning, "a tombstone into an empty value, which does not delete its key");
  if (!record.stored.key && is_first(Warning::kNullKey))
    report(Level::kAdvice, "a null key into an empty key");
}

void ResultWarnings::check_output(const ParsedRecord& parsed, const Framer& framer) {
  const JsonRecordParser* const json = framer.json();
  if (rules_.decodes_keys && parsed.key)
    warn_of_text_key(rules_.options.pipes() || rules_.options.batch > 1
                         ? "to keep the original key, leave out --key-schema, and let "
                           "the command pass on the field \"key\" of -J"
                         : "to keep the original key, leave it out of the result");
  if (json == nullptr && (parsed.value == "{" || parsed.value == "[") &&
      !rules_.framing.lines_given && is_first(Warning::kFragments))
    context_.reporter().warning(
        "the command seems to print indented JSON, and each line of it becomes a record",
        {"make it print one line for each value, as with jq -c"});
  if (json != nullptr && !json->warning().empty())
    context_.reporter().report(json->diagnostic(framer.place()));
}

void ResultWarnings::check_named_partition(const TopicProducer& topic,
                                           const PartitioningFacts& facts, bool is_rekeyed,
                                           const InputKeys* keys) {
  if (is_rekeyed && is_first(Warning::kSpreadKey))
    advise_of_named_partitions(topic, context_.late_advice);
  // Among several partitions, a changed partition looks like a change to another record's key.
  const bool has_several_inputs = keys != nullptr && keys->has_several_partitions();
  if (facts.same_key && has_several_inputs && is_first(Warning::kSpreadKey))
    context_.reporter().advice(
        fmt::format(
            "a result goes to partition {}, which it names, although its key was in partition {}",
            facts.named->value(), facts.input->value()),
        {"if the command changes keys, remove the field, as with jq's del(.partition)"});
}

void ResultWarnings::warn_of_split(const TopicPartition& at, Offset offset) {
  if (rules_.framing.record_start) return;  // it joins the lines again
  if (is_first(Warning::kSplit))
    context_.reporter().warning(
        fmt::format("{}: the value contains its delimiter, so results may be split there",
                    context_.place(at, offset)),
        {std::string(rules_.framing_advice)});
}

void ResultWarnings::warn_of_lost_key() {
  if (!is_first(Warning::kLostKey)) return;
  Hints hints{"to keep them, print the field \"key\" too"};
  if (!rules_.json)
    hints = {
        "to keep them, rewrite the command for the whole records of -J: in jq, select(TEST) "
        "becomes select(.value | fromjson | TEST)"};
  if (!rules_.json && !rules_.key_delimiter)
    hints.emplace_back(
        R"(or add -K '\t', if the command can pass on a key and a tab before each value)");
  context_.reporter().advice("the input has keys, but results are stored without them",
                             std::move(hints));
}

void ResultWarnings::warn_of_text_key(std::string_view hint) {
  if (is_first(Warning::kKeySchema))
    context_.reporter().warning("the key of a result is stored as text, without --key-schema",
                                {std::string(hint)});
}

void ResultWarnings::warn_of_state_key(std::string_view key) {
  if (is_first(Warning::kStateKey))
    context_.reporter().warning(
        fmt::format("the state key {} is not a JSON string, but will be one in SPOOL_STATE",
                    in_quotes(key)),
        {"convert keys to strings in the program, so that it finds them"});
}

}  // namespace spool
