#include "engine/sinks/stores/table_input.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/shell_words.h"
#include "engine/databases/row_headers.h"
#include "engine/stages/guards/table_rules.h"
#include "format/jq/program_facts.h"
#include "format/json_record.h"

namespace spool {
namespace {

std::vector<std::string> primary_key_names(const SqlTable& table) {
  std::vector<std::string> out;
  for (const SqlColumn& column : table.columns)
    if (column.is_key) out.push_back(column.name);
  return out;
}

void read_capture_headers(std::span<const HeaderView> headers, StoreItem& out) {
  for (const auto& [name, value] : headers) {
    if (name == kCaptureOpHeader) out.is_captured = true;
    if (name == kJsonNullHeader) out.json_nulls.emplace_back(value.value_or(""));
    if (name == kJsonStringHeader) out.json_strings.emplace_back(value.value_or(""));
  }
}

}  // namespace

TableInput::TableInput(SinkContext& context) : context_(context) {
  keeps_history_ = std::ranges::any_of(context.filter.where(), [](const JsonQuery& query) {
    return program_tokens(query).contains("$value != null");
  });
}

Result<void> TableInput::start(const SqlTable& table, std::span<const StorePosition> positions) {
  TRY(read_topics());
  const JobOptions& job = context_.options.group;
  const std::string group = job.name ? *job.name : job.peeked.value_or("");
  std::set<std::string> stored_topics;
  has_appended_ = false;
  for (const StorePosition& position : positions) {
    if (position.job != group) continue;
    stored_topics.insert(position.at.topic);
    has_appended_ = has_appended_ || position.appended;
  }
  // No job of spool 0.12 fills a table that grows, so any job of such a table is checked.
  const bool is_own_mirror = table.grows && has_keys(table);
  if (!has_started_ && is_own_mirror) TRY(check_same_input(table, group, stored_topics));
  if (!has_started_ && (stored_topics.empty() || is_own_mirror)) TRY(check_new_job(table));
  has_started_ = true;
  return {};
}

Result<void> TableInput::read_topics() {
  TRY_ASSIGN(topics_, context_.subscription.topics_with_configs());
  for (const TopicInfo& topic : topics_)
    is_compacted_[topic.name] = topic.config.compacts();
  return {};
}

/// The rows of a mistyped topic would replace those with the same keys, and no later run of the
/// right command would bring them back.
Result<void> TableInput::check_same_input(const SqlTable& table, const std::string& group,
                                          const std::set<std::string>& stored_topics) const {
  const auto is_new_table = [&](const TopicInfo& topic) {
    return topic.config.compacts() && !stored_topics.contains(topic.name);
  };
  if (stored_topics.empty() || topics_.empty() || context_.options.include ||
      !std::ranges::all_of(topics_, is_new_table))
    return {};
  return fail(
      Errc::kExists,
      fmt::format("group '{}' fills table {} from '{}', whose rows those of '{}' would replace",
                  group, table.name, fmt::join(stored_topics, "' and '"), topics_.front().name),
      {"check the name of the topic",
       "if the table is meant to get its rows too, give this job a group of its own"});
}

Result<void> TableInput::check_new_job(const SqlTable& table) const {
  if (has_keys(table)) {
    const TableJob job{context_.options, context_.filter.where(), topics_};
    return job.may_outdate_rows() ? fail(job.table_refusal(table.name)) : Result<void>();
  }
  const bool reads_versions =
      std::ranges::any_of(topics_, &TopicConfig::compacts, &TopicInfo::config);
  return reads_versions && !keeps_history_ ? fail(piled_versions_error(table)) : Result<void>();
}

bool TableInput::has_keys(const SqlTable& table, StoreItems items) const {
  if (table.exists) return std::ranges::any_of(table.columns, &SqlColumn::is_key);
  return std::ranges::all_of(topics_, &TopicConfig::compacts, &TopicInfo::config) ||
         (!items.empty() && std::ranges::all_of(items, &StoreItem::is_captured));
}

Result<StoreItem> TableInput::item_of(const RecordContext& context, const JsonResults* results) {
  const RecordView& record = *context.record;
  if (!record.value && !record.key)
    return fail(Errc::kInvalid, "the tombstone has no key",
                {"to leave tombstones out, add --where '$value != null'"});
  auto topic = is_compacted_.find(context.topic);
  if (topic == is_compacted_.end()) {
    TRY(read_topics());
    topic = is_compacted_.emplace(context.topic, false).first;
  }
  Result<StoreItem> out(std::in_place);
  StoreItem& item = *out;
  item.name = record.key.value_or("");
  item.timestamp = record.timestamp;
  item.has_key = record.key.has_value();
  item.is_tombstone = !record.value;
  read_capture_headers(*record.headers, item);
  const auto& state = context_.options.group.aggregate;
  const bool has_jq = results != nullptr || (state && state->jq);
  item.is_whole = (topic->second || item.is_captured) && !has_jq;
  item.is_version = topic->second && !keeps_history_ && !has_appended_;
  if (record.value && results == nullptr) item.text = *record.value;
  if (record.value && results != nullptr)
    for (const JsonResults::Entry& entry : results->entries)
      item.text.append(results->text_of(entry)) += '\n';
  return out;
}

std::string record_key_hint(const SqlTable& table) {
  const std::vector<std::string> names = primary_key_names(table);
  std::string name;
  append_json_bytes(names.empty() ? "id" : names.front(), name);
  return "if the primary key is in the record's key, add --jq " +
         shell_word(names.size() > 1 ? ". + ($key | fromjson)"
                                     : fmt::format(". + {{{}: $key}}", name));
}

Error piled_versions_error(const SqlTable& table) {
  const std::vector<std::string> names = primary_key_names(table);
  return {
      .code = Errc::kUsage,
      .context = fmt::format(
          "every version of a row of a compacted topic would pile up in table {}, because {}",
          table.name,
          names.empty() ? "it has no primary key"
                        : fmt::format("a row lacks its primary key ({})", fmt::join(names, ", "))),
      .hints = {names.empty() ? "give the table a primary key" : "", record_key_hint(table),
                "to keep every version, as a history, add --where '$value != null'"}};
}

}  // namespace spool
