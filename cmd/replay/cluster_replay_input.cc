#include "consume/read_end.h"
#include "format/record_output.h"
#include "groups/cluster_ends.h"
#include "remote/admin.h"
#include "replay/cluster_replay.h"

namespace spool {

Result<std::unique_ptr<ClusterInput>> ClusterInput::open(const ClusterCommon& cluster,
                                                         const ConsumeOptions& options) {
  std::unique_ptr<ClusterInput> input(new ClusterInput(cluster, options));
  remote::Client::Options client = cluster.client();
  client.overrides = {remote::isolation_level(options.read_committed)};
  TRY_ASSIGN(input->asking_,
             remote::Client::open(remote::Client::Role::kConsumer, std::move(client)));
  input->finder_.emplace(*input->asking_);
  input->watch_.emplace(cluster.client());
  return input;
}

Result<TopicInfo> ClusterInput::find_topic(const std::string& name) {
  if (const auto known = topics_.find(name); known != topics_.end()) return known->second;
  TRY_ASSIGN(const remote::Metadata metadata, asking_->metadata(name));
  TopicInfo out = topic_info(metadata.topics.front());
  // librdkafka does not tell ids: where our own connections cannot, a topic that was made again is
  // taken for the old one.
  out.id = watch_->add(name);
  if (asking_->gives_up()) return fail(Errc::kCancelled, "cancelled");
  const auto configs = remote::Admin(*asking_).topic_configs(name);
  if (!configs && configs.error().code != Errc::kDenied) return fail(configs.error());
  out.config_known = configs.has_value();
  if (configs)
    for (const auto& [key, config] : *configs)
      if (config.of_topic) (void)out.config.set(key, config.value);  // some are not known here
  return topics_.emplace(name, std::move(out)).first->second;
}

Result<void> ClusterInput::add(ReplaySource& source, bool resumed) {
  SourceLane& lane = lanes_.emplace_back();
  lane.at = {source.topic, source.partition};
  lane.source = &source;
  TRY(find_spans(*finder_, options_, {&lane}, resumed, [this](const std::string& text) {
    if (!cluster_.common.quiet) say(text);
  }));
  source.start = lane.start;
  source.limit = lane.limit();
  source.log_end = lane.high;
  return {};
}

/// Asked by the reader while it waits.
bool ClusterInput::gives_up() {
  if (pending_signal() != 0) return true;
  const auto& patience = cluster_.common.timeout_ms;
  if (patience && waits_since_ms_ != 0 && steady_ms() - waits_since_ms_ > *patience)
    timed_out_ = true;
  return timed_out_;
}

Result<void> ClusterInput::begin() {
  remote::Reader::Options o;
  o.client = cluster_.client();
  o.client.give_up = [this] { return gives_up(); };
  o.read_committed = options_.read_committed;
  o.partitions = lanes_.size();
  TRY_ASSIGN(reader_, remote::Reader::open(std::move(o)));
  view_.emplace(reader_->client().rd());
  std::vector<ClusterLane*> lanes;
  for (SourceLane& lane : lanes_) {
    lane.start = lane.source->start;
    lanes.push_back(&lane);
  }
  merge_.emplace(*reader_, *watch_, lanes, std::nullopt);
  return {};
}

Result<ReplayInput::Next> ClusterInput::next() {
  if (!merge_) TRY(begin());
  waits_since_ms_ = steady_ms();
  const auto next = merge_->next();
  waits_since_ms_ = 0;
  if (!next && timed_out_) return fail(Errc::kTimeout, "the cluster gives no more records");
  if (!next) return fail(next.error());
  current_ = *next;
  if (current_.lane != nullptr)
    return Next{static_cast<SourceLane*>(current_.lane)->source, &view_->of(*current_.message),
                Codec::kNone};
  TRY(watch_->check(0));  // what came last may be of another topic that has got the name
  for (SourceLane& lane : lanes_)
    lane.source->start = std::max(lane.source->start, lane.source->limit);
  return Next{};
}

bool ClusterInput::print(std::int64_t number, const Printer& printer, Output& output) {
  RecordContext context = message_context(*current_.lane, *view_, *current_.message);
  context.number = number;
  return print_record(context, printer, output);
}

int ClusterInput::status(const Common& common, bool timed_out, std::int64_t records) {
  return read_status(options_, common, timed_out, records);
}

}  // namespace spool
