/// `spool topics abort`: ends transactions that hold up readers of committed records.

#include <algorithm>

#include <fmt/format.h>

#include "cli/confirm.h"
#include "cli/console.h"
#include "format/values.h"
#include "topics/topics_actions.h"
#include "topics/topics_partitions.h"

namespace spool {

Table open_transactions_table(const std::vector<OpenTransaction>& open, bool as_text) {
  Table out{{"topic", "partition", "start_offset", "producer_id", "producer_epoch",
             "transactional_id", "state", "last_timestamp"},
            {}};
  if (as_text)
    out.columns = {"TOPIC",          "PARTITION",        "START-OFFSET", "PRODUCER-ID",
                   "PRODUCER-EPOCH", "TRANSACTIONAL-ID", "STATE",        "LAST-TIMESTAMP"};
  for (const OpenTransaction& t : open)
    out.rows.push_back(
        {t.at.topic, std::int64_t{t.at.partition.value()}, t.first.value(), t.producer.id,
         std::int64_t{t.producer.epoch}, t.id.empty() ? Cell(std::monostate()) : Cell(t.id),
         t.id.empty() ? std::string("Hanging") : std::string(kafka::txn_state_name(t.state)),
         t.since.value()});
  return out;
}

Result<int> topics_abort(TopicsCall& call) {
  if (call.words.size() != 1) return fail(Errc::kUsage, "abort needs exactly one topic");
  TRY(check_partitions_option(call));
  std::optional<std::int64_t> first;
  if (const auto n = call.args.value("start-offset")) {
    TRY_ASSIGN(first, read_number("start-offset", *n, 0, INT64_MAX));
  }
  TRY(may_ask(call.args, "abort"));
  TRY(call.open(Intent::kWrite));
  TRY_ASSIGN(const TopicInfo topic, call.admin->find_topic(call.words.front()));
  TRY_ASSIGN(const auto partitions, chosen_partitions(call, topic));
  TRY_ASSIGN(auto listed, call.admin->list_transactions(topic, partitions, true));
  std::vector<OpenTransaction>& open = *listed;
  std::erase_if(open, [&](const OpenTransaction& t) { return first && t.first != Offset(*first); });
  const bool as_text = call.format == TableFormat::kText;
  if (open.empty())
    console().routine(
        fmt::format("topic '{}' has no matching open transaction", call.words.front()));
  if (open.empty() && as_text) return status::kOk;
  const int printed = print_out(format_table(open_transactions_table(open, as_text), call.format));
  if (printed != status::kOk || call.args.has("dry-run") || open.empty()) return printed;
  if (!confirmed(call.args, call.endpoint.place(),
                 fmt::format("abort {} transaction{}?", open.size(), open.size() == 1 ? "" : "s")))
    return status::kFailure;
  for (const OpenTransaction& t : open)
    if (const auto ended = call.admin->abort_transaction(t); !ended) call.failed(ended.error());
  return call.result;
}

}  // namespace spool
