/// `spool topics abort`: ends transactions that hold up readers of committed records.

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "backend/directory/server_options.h"
#include "cli/confirm.h"
#include "client/open_transactions.h"
#include "produce/produce_options.h"
#include "topics/topics_actions.h"
#include "topics/topics_partitions.h"

namespace spool {

namespace {

using client::OpenTransaction;

Result<std::vector<OpenTransaction>> find(const TopicsCall& call, Store& store,
                                          const TopicInfo& topic) {
  TRY_ASSIGN(const auto partitions, chosen_partitions(call, topic));
  TRY_ASSIGN(const auto known, client::TxnLog(store).all());
  std::vector<OpenTransaction> out;
  for (const PartitionId p : partitions) {
    TRY_ASSIGN(auto open, client::open_transactions(store, store.place(topic, p), known));
    std::move(open.begin(), open.end(), std::back_inserter(out));
  }
  return out;
}

}  // namespace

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

Result<void> check_abort(const TopicsCall& call) {
  if (call.words.size() != 1) return fail(Errc::kUsage, "abort takes a topic");
  TRY(check_partitions_option(call));
  if (const auto n = call.args.value("start-offset"))
    TRY(read_number("start-offset", *n, 0, INT64_MAX));
  return call.args.has("dry-run") ? Result<void>() : may_ask(call.args, "abort");
}

int abort_transactions(const TopicsCall& call, std::vector<OpenTransaction> open,
                       const std::function<Result<void>(const OpenTransaction&)>& end) {
  if (const auto n = call.args.value("start-offset")) {
    const auto first = read_number("start-offset", *n, 0, INT64_MAX);
    std::erase_if(open, [&](const OpenTransaction& t) { return t.first != Offset(*first); });
  }
  const bool as_text = call.format == TableFormat::kText;
  if (open.empty() && !call.common.quiet)
    say(fmt::format("topic '{}' has no such transaction that is open", call.words.front()));
  if (open.empty() && as_text) return status::kOk;
  const int printed = print_out(format_table(open_transactions_table(open, as_text), call.format));
  if (printed != status::kOk || call.args.has("dry-run") || open.empty()) return printed;
  if (!confirmed(call.args,
                 fmt::format("end {} transaction{}?", open.size(), open.size() == 1 ? "" : "s")))
    return status::kFailure;
  int result = status::kOk;
  for (const OpenTransaction& t : open)
    if (const auto ended = end(t); !ended) result = report_error(ended.error());
  return result;
}

int topics_abort(const TopicsCall& call) {
  if (const auto good = check_abort(call); !good) return usage_error("topics", good.error());
  const auto store = Store::open_for_writing(store_options(call.common), call.common.dir, false);
  if (!store) return report_open_error(store.error(), call.common.dir);
  const auto topic = (*store)->find_topic(call.words.front());
  if (!topic) return report_topics_error(topic.error());
  const auto open = find(call, **store, *topic);
  if (!open) return report_topics_error(open.error());
  return abort_transactions(call, *open, [&](const OpenTransaction& t) {
    return client::end_transaction(**store, t, server_options());
  });
}

}  // namespace spool
