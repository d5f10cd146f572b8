/// `spool topics list`, and `describe` of topics.

#include <algorithm>

#include <fmt/format.h>

#include "log/appender.h"
#include "log/lookup.h"
#include "topics/topics_actions.h"

namespace spool {

namespace {

/// A directory keeps one copy; a broker's metadata, or a server that is one of several, may say
/// that there are others elsewhere.
std::int64_t replication_factor(const TopicInfo& topic) {
  return topic.replicas.empty()
             ? 1
             : static_cast<std::int64_t>(topic.replicas.begin()->second.replicas.size());
}

/// What `describe` prints of several topics, in both shapes.
class Description {
 public:
  /// `replicas_known`: what tell_replicas() said.
  Description(Store& store, bool replicas_known) : store_(store), replicas_known_(replicas_known) {}
  void add(TopicInfo topic);
  [[nodiscard]] int print(TableFormat format) const {
    const bool as_text = format == TableFormat::kText;
    return std::max(status_, print_out(as_text ? text_ : format_table(all_, format)));
  }

 private:
  [[nodiscard]] std::vector<client::OpenTransaction> open_in(const PartitionPlace& place);

  Store& store_;
  const bool replicas_known_;
  std::optional<client::TxnLog::All> transactions_;
  std::string text_;
  Table all_{{"topic", "topic_id", "partition", "leader", "replicas", "start_offset", "end_offset",
              "segments", "bytes", "configs", "open_transactions"},
             {}};
  int status_ = status::kOk;
};

/// What is wrong with them is said, and is in nobody's way.
std::vector<client::OpenTransaction> Description::open_in(const PartitionPlace& place) {
  const auto look = [&]() -> Result<std::vector<client::OpenTransaction>> {
    if (!transactions_) {
      TRY_ASSIGN(transactions_, client::TxnLog(store_).all());
    }
    return client::open_transactions(store_, place, *transactions_);
  };
  auto open = look();
  if (open) return std::move(*open);
  status_ = std::max(status_, report_error(open.error()));
  return {};
}

void Description::add(TopicInfo topic) {
  if (!topic.id && !topic.partitions.empty()) {
    const auto first = store_.place(topic, topic.partitions.front());
    if (const auto id = read_topic_id(store_.env().fs, first.dir)) topic.id = *id;
  }
  const std::string id = topic.id ? topic.id->text() : std::string();
  const auto if_known = [this](Cell cell) {
    return replicas_known_ ? cell : Cell(std::monostate());
  };
  Table one{{"PARTITION", "START-OFFSET", "END-OFFSET", "SEGMENTS", "BYTES"}, {}};
  std::vector<client::OpenTransaction> open;
  for (const PartitionId p : topic.partitions) {
    const auto place = store_.place(topic, p);
    const auto view = view_partition(store_.env(), place);
    if (!view) {
      status_ = std::max(status_, report_error(view.error()));
      continue;
    }
    const std::int64_t number = p.value();
    const std::int64_t start = view->log_start.value();
    const std::int64_t end = view->log_end.value();
    const std::int64_t bytes = partition_bytes(store_.env(), place, *view);
    const auto segments = static_cast<std::int64_t>(view->files.segments.size());
    const auto here = open_in(place);
    open.insert(open.end(), here.begin(), here.end());
    const auto known = topic.replicas.find(p);
    const bool told = known != topic.replicas.end();
    one.rows.push_back({number, start, end, segments, bytes});
    all_.rows.push_back(
        {topic.name, id, number, if_known(std::int64_t{told ? known->second.leader : 0}),
         if_known(told ? numbers(known->second.replicas) : "0"), start, end, segments, bytes,
         config_text(topic.config), static_cast<std::int64_t>(here.size())});
  }
  text_ += fmt::format("{}TOPIC: {}  ID: {}  PARTITIONS: {}  REPLICATION-FACTOR: {}  CONFIGS: {}\n",
                       text_.empty() ? "" : "\n", topic.name, topic.id ? id : "-",
                       topic.partitions.size(),
                       replicas_known_ ? std::to_string(replication_factor(topic)) : "-",
                       topic.config_known ? config_text(topic.config) : "not known");
  text_ += format_table(one, TableFormat::kText);
  if (!open.empty())
    text_ += "OPEN TRANSACTIONS:\n" +
             format_table(open_transactions_table(open, true), TableFormat::kText);
}

}  // namespace

int topics_list(const TopicsCall& call) {
  if (!call.words.empty() && !call.args.has("regex"))
    return usage_error(
        "topics", Error{Errc::kUsage, 0,
                        "list takes names only with --regex; 'topics describe T' shows one topic"});
  const auto store = Store::open(store_options(call.common), call.common.dir);
  if (!store) return report_open_error(store.error(), call.common.dir);
  int missing = status::kOk;  // not with a pattern
  auto topics = choose_topics(**store, call, missing);
  if (!topics) return report_topics_error(topics.error());
  if (call.format == TableFormat::kText) {
    std::string out;
    for (const TopicInfo& t : *topics)
      out += t.name + '\n';
    return print_out(out);
  }
  const bool known = tell_replicas((*store)->env(), *topics);
  Table table{{"topic", "partitions", "replication_factor", "topic_id"}, {}};
  for (const TopicInfo& t : *topics)
    table.rows.push_back({t.name, static_cast<std::int64_t>(t.partitions.size()),
                          known ? Cell(replication_factor(t)) : Cell(std::monostate()),
                          t.id ? t.id->text() : std::string()});
  return print_out(format_table(table, call.format));
}

int topics_describe(const TopicsCall& call) {
  if (call.args.has("cluster")) return topics_describe_cluster(call);
  const auto store = Store::open(store_options(call.common), call.common.dir);
  if (!store) return report_open_error(store.error(), call.common.dir);
  int missing = status::kOk;
  auto topics = choose_topics(**store, call, missing);
  if (!topics) return report_topics_error(topics.error());
  if (topics->empty() && missing != status::kOk) return missing;
  Description description(**store, tell_replicas((*store)->env(), *topics));
  for (TopicInfo& topic : *topics)
    description.add(std::move(topic));
  return std::max(missing, description.print(call.format));
}

}  // namespace spool
