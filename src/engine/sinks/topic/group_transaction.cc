#include "engine/sinks/topic/group_transaction.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "backend/admin.h"
#include "backend/deletion/broker_defaults.h"
#include "backend/prefetching_producer.h"
#include "base/check.h"
#include "base/job_fault.h"
#include "engine/sinks/dry_run/printing_producer.h"
#include "engine/stages/failures/dead_letter.h"
#include "engine/stages/guards/table_rules.h"
#include "engine/stages/guards/tombstone_guard.h"
#include "format/escapes.h"
#include "store/internal_topics.h"

namespace spool {
namespace {

/// Returns whether the text that replaces the pattern's `*` has the word "null".
bool fills_in_null(std::string_view pattern, std::string_view name) {
  std::string words =
      fmt::format("-{}-", name.substr(pattern.find('*'), name.size() + 1 - pattern.size()));
  std::ranges::replace_if(words, [](char c) { return c == '.' || c == '_'; }, '-');
  return words.find("-null-") != std::string::npos;
}

/// Returns a name that is the same for every run of a static member, and differs from that of any
/// other member, because slashes in the instance ID are escaped. It is empty for a dynamic member.
std::string transactional_name_of(const JobOptions& group) {
  if (!group.name || group.instance_id.value_or("").empty()) return {};
  std::string out = *group.name + '/';
  for (const char c : *group.instance_id)
    out += c == '/' ? "%2F" : c == '%' ? "%25" : std::string(1, c);
  return out;
}

/// Returns whether the topic has another purpose, so that no pattern in --to may write to it.
bool is_taken_by(const ConsumeOptions& options, const std::string& name) {
  return std::ranges::count(options.topics, name) > 0 || name == options.group.dead_letter ||
         name == options.group.state || is_internal_topic(name) || name == kStatusTopic;
}

/// Returns the error for a --to such as `.country`.
Error field_as_target(std::string_view path) {
  return {.code = Errc::kUsage,
          .context = fmt::format("--to takes the name of a topic, not the field {}", path),
          .hints = {fmt::format(R"x(to route by that field, write: -J --to 'by-*' )x"
                                R"x(--jq '{{topic: "by-\({})", value: .}}')x",
                                path)}};
}

Result<std::vector<TopicInfo>> list_all_topics(Backend& backend) {
  TRY_ASSIGN(const auto consumer, backend.consumer({}));
  return consumer->list_topics();
}

}  // namespace

GroupTransaction::GroupTransaction(SinkContext& context, Backend& backend)
    : context_(context),
      subscription_(context.subscription),
      committer_(context.committer),
      backend_(backend) {
  if (!context.options.group.state) return;
  subscription_.check_without_offsets = std::bind_front(&ProgramState::check_without_offsets,
                                                        &program_state_.emplace(context, backend));
}

std::size_t GroupTransaction::partition_count() const {
  std::size_t count = 0;
  if (producer_)
    for (const auto& [name, topic] : producer_->topics())
      count += topic->partition_count();
  return count;
}

/// Returns the name of the first target that exists and is compacted.
Result<std::optional<std::string>> GroupTransaction::find_compacted_target(Producer& producer) {
  const ConsumeOptions& options = context_.options;
  const JobOptions& group = options.group;
  std::set<std::string> names = group.targets();
  if (!group.to_patterns.empty()) {
    TRY_ASSIGN(const auto all, list_all_topics(backend_));
    for (const TopicInfo& t : all)
      if (group.pattern_for(t.name) != nullptr && !is_taken_by(options, t.name))
        names.insert(t.name);
  }
  for (const std::string& name : names) {
    if (group.to_patterns.contains(name)) continue;
    const auto target = producer.find_topic(name);
    if (!target && target.error().code != Errc::kNotFound) return fail(target.error());
    if (target && target->config.compacts()) return std::optional(name);
  }
  return std::nullopt;
}

/// Refuses a job without a position that would outdate rows in one of its targets.
Result<void> GroupTransaction::check_tables(Producer& producer,
                                            std::span<const TopicInfo> sources) {
  const ConsumeOptions& options = context_.options;
  const JobOptions& group = options.group;
  const TableJob job{options, context_.filter.where(), sources, subscription_.partitions().size()};
  if (!job.may_outdate_rows()) return {};
  TRY_ASSIGN(const auto admin, backend_.admin());
  TRY_ASSIGN(const GroupRecord saved,
             admin->offsets_or_none(group.name ? *group.name : *group.peeked));
  const auto has_offset = [&](const ConsumedPartition& p) {
    return saved.offsets.contains(p.at());
  };
  if (std::ranges::any_of(subscription_.partitions(), has_offset)) return {};
  TRY_ASSIGN(const auto target, find_compacted_target(producer));
  if (target) return fail(job.refusal(*target, std::nullopt, producer.options()));
  return {};
}

/// Refuses to create a target whose name seems to be a time or a field.
Result<void> GroupTransaction::check_target_name(Producer& producer, const std::string& name) {
  const JobOptions& group = context_.options.group;
  const bool may_be_time = group.to_may_be_time && name == group.to;
  if (!may_be_time && (!name.starts_with('.') || group.to_patterns.contains(name))) return {};
  const auto topic = producer.find_topic(name);
  if (topic || topic.error().code != Errc::kNotFound) return {};
  return fail((may_be_time ? time_as_target() : field_as_target(name))
                  .with_hint(fmt::format("for a topic named '{}', create it first", name)));
}

Result<void> GroupTransaction::open() {
  const ConsumeOptions& options = context_.options;
  const JobOptions& group = options.group;
  const bool keeps_partition = options.json || !group.has_command();
  ProducerOptions producing;
  producing.transactional = producing.commits_offsets = true;  // it opens no partition yet
  producing.outlasts_outages = options.follow;
  producing.transactional_name = transactional_name_of(group);
  producing.transactional_label = group.name.value_or("");
  producing.codec = group.codec;
  producing.level = group.level;
  producing.reporter = context_.reporter();
  producing.brings_times = true;
  PartitionDefault partition_default(context_.reporter(), {});
  producing.on_created = [this, &group, keeps_partition,
                          partition_default](const std::string& topic) mutable {
    if (context_.engine.on_created) context_.engine.on_created(topic);
    if (topic == group.dead_letter || topic == group.state) return;
    if (!keeps_partition) partition_default.note_created(backend_, topic);
  };
  TRY_ASSIGN(auto producer, open_producer(backend_, producing, context_.engine));
  if (auto* const prefetching = dynamic_cast<PrefetchingProducer*>(producer.get()))
    prefetching->expect_topics([&group](std::string_view name) {
      return group.pattern_for(name) != nullptr || group.other_outputs.contains(std::string(name));
    });
  for (const std::string& name : group.targets())
    TRY(check_target_name(*producer, name));
  TRY_ASSIGN(const auto sources, subscription_.topics_with_configs());
  if (!producer_ && group.to) TRY(check_tables(*producer, sources));
  if (where_may_keep_deleted_rows(options)) {
    TRY_ASSIGN(const auto table, find_compacted_target(*producer));
    if (table) context_.filter.pass_keyless_tombstones();
  }
  // Totals belong to no input partition, and each partition of theirs would cost syncs.
  const bool gives_totals = group.aggregate && group.aggregate->gives_totals();
  const Likeness likeness{
      .partitions = keeps_partition && !gives_totals,
      .timestamps = keeps_partition || group.keeps_metadata() || group.shape.timestamp_from,
      .default_keeps_all = backend_.store() != nullptr};
  const auto open_output = [&](const std::string& name, TopicSpec spec) -> Result<TopicProducer*> {
    TRY_ASSIGN(const TopicInfo topic, producer->find_or_create(name, std::move(spec)));
    return producer->open_topic(topic);
  };
  // Results are validated against the old producer's topics until all the new ones are open.
  TopicProducer* dead_letters = nullptr;
  TopicProducer* topic = nullptr;
  decltype(other_outputs_) other_outputs;
  if (group.dead_letter) {
    TRY_ASSIGN(TopicSpec spec, topic_like(sources, {}));
    TRY_ASSIGN(dead_letters,
               open_dead_letter_topic(*producer, *group.dead_letter, std::move(spec)));
  }
  if (group.to) {
    TRY_ASSIGN(TopicSpec spec, topic_like(sources, likeness));
    if (gives_totals) TRY(spec.config.set("cleanup.policy", "compact"));
    output_spec_ = spec;
    if (!group.to_patterns.contains(*group.to)) {
      TRY_ASSIGN(topic, open_output(*group.to, spec));
    }
    for (const std::string& name : group.other_outputs) {
      TRY_ASSIGN(other_outputs[name], open_output(name, spec));
    }
    // A killed run of a static member may have left its transaction in any of them.
    if (!group.to_patterns.empty() && !producing.transactional_name.empty()) {
      TRY_ASSIGN(const auto all, list_all_topics(backend_));
      for (const TopicInfo& t : all)
        if (group.pattern_for(t.name) != nullptr && !is_taken_by(options, t.name)) {
          TRY_ASSIGN(other_outputs[t.name], open_output(t.name, spec));
        }
    }
  }
  if (program_state_) TRY(program_state_->open(*producer, sources));
  for (const auto& [name, opened] : producer->topics())
    TRY(subscription_.mark_opened(opened->info()));
  producer_ = std::move(producer);
  routed_.clear();
  overlapping_ = dynamic_cast<OverlappingProducer*>(producer_.get());
  dead_letters_ = dead_letters;
  topic_ = topic;
  other_outputs_ = std::move(other_outputs);
  state_ = State::kBroken;
  // Until the transaction of a killed run has ended, the group's offsets cannot be fetched.
  const bool has_topics = topic_ != nullptr || dead_letters_ != nullptr || !other_outputs_.empty();
  if (!producing.transactional_name.empty() && has_topics) TRY(producer_->abort_transaction());
  state_ = State::kReady;
  return {};
}

Result<bool> GroupTransaction::resolve_commit() {
  const JobOptions& group = context_.options.group;
  if ((!producer_ || state_ == State::kBroken) && (group.to || group.dead_letter)) TRY(open());
  if (state_ == State::kReady) return false;
  TRY_ASSIGN(const bool took_effect, producer_->settle());
  state_ = State::kReady;
  if (took_effect) producer_->discard();
  return took_effect;
}

/// Configs change only here, so they cannot change between validating results and storing them.
ResultRoute GroupTransaction::route(int id) {
  producer_->follow_partitions();
  return topic_ != nullptr ? route_of(*topic_, id) : ResultRoute{};
}

ResultRoute GroupTransaction::route_of(TopicProducer& topic, int id) {
  const ConsumedPartition* const p = subscription_.find(id);
  const bool alike = p != nullptr && p->topic_partitions == topic.partition_count();
  ResultRoute route{&topic,
                    alike ? ResultRoute::Copies::kKeepPartition : ResultRoute::Copies::kAreHashed};
  if (p != nullptr)
    route.source = &retentions_.try_emplace(p->at().topic, backend_, p->at().topic).first->second;
  return route;
}

Result<std::optional<ResultRoute>> GroupTransaction::route_to(std::string_view topic, int id) {
  if (topic_ != nullptr && topic == topic_->name()) return route_of(*topic_, id);
  auto other = other_outputs_.find(topic);
  if (other == other_outputs_.end()) {
    const std::string* const pattern = context_.options.group.pattern_for(topic);
    if (pattern == nullptr) return std::nullopt;
    TRY_ASSIGN(TopicProducer* const opened, open_matching(std::string(topic), *pattern));
    other = other_outputs_.emplace(topic, opened).first;
  }
  if (routed_.insert(other->second).second) subscription_.mark_routed(other->first);
  return route_of(*other->second, id);
}

/// Fails if a pattern may not create the topic `name`. The limit of a run stops a flood of topics
/// early. The other limit counts the topics that exist, so a restart does not raise it.
Result<void> GroupTransaction::check_topic_limits(const std::string& name,
                                                  const std::string& pattern) {
  constexpr std::ptrdiff_t kMatchingMax = 1000;
  constexpr int kCreatedInRunMax = 100;
  const auto stop = [&](const std::string& why, const std::string& way_on) {
    return fail(job_fault(
        fmt::format("a result names the new topic {}, but {}", in_quotes(name), why), {way_on}));
  };
  TRY_ASSIGN(const auto all, list_all_topics(backend_));
  const auto matches = [&](const TopicInfo& t) { return target_covers(pattern, t.name); };
  if (std::ranges::count_if(all, matches) >= kMatchingMax)
    return stop(fmt::format("{} topics match --to '{}' already", kMatchingMax, pattern),
                "if that name is right, delete topics that are no longer needed, or create the "
                "topic first");
  if (!context_.options.follow && created_by_patterns_ >= kCreatedInRunMax)
    return stop(fmt::format("this run has created {} topics already", kCreatedInRunMax),
                "if their names are right, run the command again");
  return {};
}

/// Opens a topic that matches a pattern, and creates it if need be.
Result<TopicProducer*> GroupTransaction::open_matching(const std::string& name,
                                                       const std::string& pattern) {
  const auto refuse = [&](std::string_view why, Hints hints = {}) {
    return fail(Errc::kInvalid,
                fmt::format("a result names the topic {}, {}", in_quotes(name), why),
                std::move(hints));
  };
  if (!check_topic_name(name)) return refuse("which is no valid name");
  if (is_taken_by(context_.options, name)) return refuse("which has another purpose");
  auto topic = producer_->find_topic(name);
  if (!topic && topic.error().code == Errc::kNotFound) {
    if (fills_in_null(pattern, name))
      return refuse("so a field is missing", {"if that is right, create the topic first"});
    TRY(check_topic_limits(name, pattern));
    topic = producer_->find_or_create(name, output_spec_);
    if (!topic && topic.error().code == Errc::kExists)
      return refuse("but " + topic.error().context);
    if (topic) ++created_by_patterns_;
  }
  TRY(topic);
  return producer_->open_topic(*topic);
}

Result<void> GroupTransaction::on_sent(bool sent) {
  holds_records_ = true;
  if (sent) return {};
  TRY(producer_->finish());
  return fail(Errc::kCancelled, "cancelled");
}

void GroupTransaction::discard() {
  if (program_state_) program_state_->discard_updates();
  if (std::exchange(holds_records_, false)) producer_->discard();
}

void GroupTransaction::start_over(const InputPositions& positions, State next) {
  for (const auto& [id, offset] : positions)
    subscription_.reassign(id);
  discard();
  state_ = next;
}

Result<ProgramOutput::Commit> GroupTransaction::commit(const InputPositions& positions) {
  CHECK(state_ == State::kReady);
  if (context_.engine.dry_run) {
    TRY(producer_->finish());
    return Commit::kDone;
  }
  if (std::ranges::any_of(positions, [&](const auto& p) { return !subscription_.find(p.first); })) {
    start_over(positions, State::kReady);
    TRY(producer_->abort_transaction());
    return Commit::kAbandoned;
  }
  if (program_state_) TRY(on_sent(program_state_->send_updates()));
  // An older offset that was committed after a transaction in doubt would rewind the group, and the
  // transaction's records could be written twice. So older offsets go first.
  const auto has_older = [&](const auto& p) { return has_uncommitted_release(p.first); };
  if (std::ranges::any_of(positions, has_older)) TRY(commit_released());
  if (std::ranges::any_of(positions, has_older)) return Commit::kLater;
  std::vector<LaneCommit> commits;
  for (const auto& [id, next] : positions)
    commits.push_back({id, next});
  const auto done = committer_.commit_by(
      commits, [&](const auto& all) { return subscription_.commit(all, producer_.get()); });
  if (done) return Commit::kDone;
  state_ = State::kInDoubt;
  if (done.error().code == Errc::kRebalancing) return Commit::kLater;
  if (!subscription_.outlasts(done.error(), true)) return fail(done.error());
  context_.reporter().event(done.error().summary() + "; continuing from the committed offsets",
                            done.error().hints);
  start_over(positions, State::kBroken);
  return Commit::kAbandoned;
}

/// With --state or --dead-letter, a command needs the last commit before it gets more records: for
/// its state file, and for the metadata that counts crashes. With a pattern, the next result may
/// create a topic, which must not use up the timeout of an open transaction.
bool GroupTransaction::send_ahead() {
  return overlapping_ != nullptr && !program_state_ && dead_letters_ == nullptr &&
         context_.options.group.to_patterns.empty() && overlapping_->send_ahead();
}

bool GroupTransaction::outlasts(const Error& error) {
  // The loop drops the partitions of a deleted topic, and the next commit finds them lost.
  return subscription_.outlasts(error) ||
         (error.code == Errc::kDeleted && subscription_.has_deleted());
}

bool GroupTransaction::abandon(const InputPositions& positions) {
  if (context_.count_reached()) return false;
  (void)producer_->abort_transaction();  // if this fails, the transaction times out
  start_over(positions, State::kBroken);
  return true;
}

void GroupTransaction::release(const InputPositions& positions) {
  for (const auto& [id, next] : positions) {
    ConsumedPartition* const p = subscription_.find(id);
    if (p == nullptr) continue;
    p->processed = next;
    committer_.done(id, next);
    subscription_.consume_skipped(*p);
  }
  if (overlapping_ == nullptr) holds_records_ = false;  // else it may hold the next window
  if (program_state_) program_state_->on_commit();
  if (topic_ != nullptr) topic_->rotate();
  for (const auto& [name, other] : other_outputs_)
    other->rotate();
}

Offset GroupTransaction::position(int id) {
  // Skipped records may have been committed too.
  return std::max(subscription_.find(id)->processed, committer_.ready(id));
}

Result<bool> GroupTransaction::commit_with_metadata(int id, Offset position,
                                                    const std::string& text) {
  const auto done = committer_.commit_by(
      {{id, position}}, [&](const auto& all) { return subscription_.commit(all, nullptr, text); });
  if (!done && done.error().code == Errc::kRebalancing) return false;
  TRY(done);
  return true;
}

Result<std::optional<std::string>> GroupTransaction::committed_metadata(int id) {
  const auto text = subscription_.committed_metadata(*subscription_.find(id));
  if (!text && subscription_.outlasts(text.error())) return std::nullopt;
  TRY(text);
  return std::optional(*text);
}

void GroupTransaction::close() {
  if (producer_) (void)producer_->close();
}

}  // namespace spool
