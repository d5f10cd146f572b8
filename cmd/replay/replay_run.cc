/// `spool replay`: opens the source and the target, each a directory or a cluster, and under -f
/// opens them again after an outage or a change of the topics.

#include <cstdlib>
#include <unistd.h>

#include <fmt/format.h>

#include "backend/time_merge.h"
#include "base/shell_words.h"
#include "cli/progress.h"
#include "commands.h"
#include "endpoint/endpoint.h"
#include "endpoint/named_job.h"
#include "endpoint/resuming.h"
#include "engine/replay/print_sink.h"
#include "engine/replay/replay_attempt.h"
#include "engine/replay/replay_loop.h"
#include "engine/replay/replay_overlap.h"
#include "engine/sinks/dry_run/printing_producer.h"
#include "engine/sources/topics/read_range.h"
#include "engine/sources/topics/topic_tail.h"
#include "engine/stages/failures/dead_letter.h"
#include "format/jq/query_watch.h"
#include "io/posix_fs.h"
#include "reader/group_args.h"
#include "reader/read_end.h"
#include "reader/storing.h"
#include "replay/replay_backlog.h"
#include "replay/replay_options.h"
#include "store/internal_topics.h"
#include "store/new_directory.h"

namespace spool {
namespace {

Result<void> check_renamed(const ReplayOptions& options, const std::vector<std::string>& topics) {
  if (options.read.include && !options.to_topic)
    return fail(Errc::kUsage, "the topics would be replayed into themselves",
                {"choose another directory or cluster"});
  for (const std::string& topic : topics)
    if (options.to_topic.value_or(topic) == topic)
      return fail(Errc::kUsage, fmt::format("topic '{}' would be replayed into itself", topic),
                  {"choose another topic, directory or cluster"});
  return {};
}

bool same_directory(const std::string& a, const std::string& b) {
  const auto first = posix_fs().stat(a);
  const auto second = posix_fs().stat(b);
  return first && second && first->same_file(*second);
}

Result<void> check_verbatim_from_cluster(const ReplayOptions& options) {
  if (!options.to_dir)
    return fail(Errc::kUsage,
                "--verbatim cannot copy to a cluster, because brokers assign their own offsets",
                {"use --to-dir DIR"});
  if (options.resume)
    return fail(Errc::kUsage,
                "--verbatim from a cluster always resumes at the target's log end offset",
                {"omit --resume"});
  for (const std::string& topic : options.read.topics)
    for (const std::string& name : {topic, options.to_topic.value_or(topic)})
      if (!check_not_state(name))
        return fail(Errc::kUsage, fmt::format("cannot replay internal topic '{}'", name),
                    {"copy group offsets with --groups"});
  return {};
}

/// The options that select the target in another command; empty if it is with the source.
std::string target_location(const Args& args) {
  if (const auto dir = args.value("to-dir")) return "-d " + shell_word(*dir);
  if (!names_target_cluster(args)) return {};
  const bool has_own = args.has("to-profile") || args.has("to-command-config");
  std::string out;
  const auto add = [&](std::string_view flag, const std::optional<std::string>& value) {
    if (value) out += fmt::format("{}{} {}", out.empty() ? "" : " ", flag, shell_word(*value));
  };
  add("-b", args.value("to-bootstrap-server"));
  add("--profile", has_own ? args.value("to-profile") : args.value("profile"));
  add("--command-config", args.has("to-command-config") ? args.value("to-command-config")
                                                        : args.value("command-config"));
  return out;
}

JobDescription replaying_job(const ReplayOptions& options, const Args& args) {
  JobDescription out = reading_job(options.read);
  if (options.to_dir) {
    out.targets = {reported_path(*options.to_dir)};
  } else if (options.to_cluster) {
    const auto name =
        args.has("to-profile") ? args.value("to-profile") : args.value("to-bootstrap-server");
    out.targets = {name ? fmt::format("(cluster {})", *name) : "(cluster)"};
  } else if (options.to_topic) {
    out.targets = {*options.to_topic};
  }
  return out;
}

/// Without --resume, -f, --groups and --dead-letter need a checkpoint all the same, until the
/// process ends.
class TemporaryState {
 public:
  TemporaryState() = default;
  ~TemporaryState() { remove(); }
  TemporaryState(const TemporaryState&) = delete;
  TemporaryState& operator=(const TemporaryState&) = delete;

  Result<std::string> create() {
    std::string path = environment("TMPDIR").value_or("/tmp") + "/spool-replay-XXXXXX";
    const int fd = ::mkstemp(path.data());
    if (fd < 0) return fail(system_error(errno, fmt::format("cannot create '{}'", path)));
    ::close(fd);
    return path_ = path;
  }
  void remove() {
    if (path_.empty()) return;
    ::unlink((path_ + kResultsSuffix).c_str());
    ::unlink(std::exchange(path_, {}).c_str());
  }

 private:
  std::string path_;
};

class ReplayCommand {
 public:
  ReplayCommand(const Args& args, Endpoint from, ReplayOptions& options, const RecordFilter& filter,
                const Printer& printer)
      : from_(std::move(from)),
        options_(options),
        filter_(filter),
        printer_(printer),
        progress_(args, (options.to_target() && !args.has("dry-run")) || stdout_is_file()),
        restarts_(from_.engine, options.read.follow, "forwarding") {}

  Result<void> prepare(const Args& args);
  int print_backlog();
  int run();

 private:
  /// The source of one attempt.
  struct Source {
    std::unique_ptr<Backend> backend;
    std::unique_ptr<Consumer> consumer;
    ConsumeOptions selection;  ///< the finder borrows it
    std::optional<TopicFinder> finder;
    SourceTopics ends;
  };
  Result<void> follow_leaders();
  Result<void> open(Source& source);
  Result<void> discover(Source& source) const;
  Result<void> discover_readable(Source& source) const;
  Result<std::unique_ptr<Backend>> open_destination(const SourceTopics& source);
  Result<void> pin_ranges(const SourceTopics& ends);
  Result<ReplayAttempt::Outcome> print(ReplaySources& sources, RecordDecoder& decoder);
  Result<ReplayAttempt::Outcome> store(ReplaySources& sources, RecordDecoder& decoder);
  Result<ReplayAttempt::Outcome> attempt();
  Result<std::vector<Backlog>> backlog();
  void show_backlog();

  Endpoint from_;
  std::optional<Endpoint> to_;  ///< unless the target is with the source
  ReplayOptions& options_;
  const RecordFilter& filter_;
  const Printer& printer_;
  Progress progress_;
  Restarts restarts_;
  ReplayTally tally_;
  std::int64_t damages_ = 0;                       ///< that the consumers have skipped
  std::unique_ptr<schema::CopiedIds> copied_ids_;  ///< between two registries
  int status_ = status::kOk;                       ///< of what is reported already
  TemporaryState temporary_;
  std::string target_location_;
  bool reached_source_ = false;
};

Result<void> ReplayCommand::prepare(const Args& args) {
  for (const JsonQuery& query : filter_.where())
    TRY(check_repeatable(args, query));
  if (options_.verbatim && from_.cluster) TRY(check_verbatim_from_cluster(options_));
  if (options_.read.group.has_command()) TRY(prepare_program(options_.read.group, from_.engine));
  if (options_.to_cluster && !options_.backlog) {
    TRY_ASSIGN(to_, target_cluster_endpoint(args, from_));
    if (to_->result_schemas.value_schema) from_.result_schemas = to_->result_schemas;
    copied_ids_ = watch_copied_ids(args, from_);
    to_->engine.fs = from_.engine.fs;
    to_->engine.transport = from_.engine.transport;
  } else if (options_.to_dir) {
    to_.emplace(Endpoint{from_.engine}).engine.dir = *options_.to_dir;
    to_->engine.on_created = nullptr;  // the command line says where
  }
  if (options_.to_dir ? !from_.cluster && same_directory(from_.engine.dir, *options_.to_dir)
                      : options_.to_topic && !options_.to_cluster) {
    TRY(check_renamed(options_, options_.read.topics));
    options_.read.group.to = options_.to_topic;  // so that --include leaves it out
  }
  TRY(prepare_dry_run(args, from_));
  if (to_) to_->engine.dry_run = from_.engine.dry_run;
  if (options_.to_target() && !options_.backlog)
    from_.engine.notice =
        watch_expressions("replay", args, &filter_, options_.read.group, options_.read.group.shape,
                          options_.resume ? &*options_.resume : nullptr);
  if (options_.resume)
    options_.resume->update_advised =
        [ids = from_.schemas.ids,
         others = options_.resume->update_advised](std::set<std::string>& keys) {
          if (others) others(keys);
          ids->update_saved(keys);
        };
  options_.damage_hint = way_past_damage(options_.read, from_.engine);
  options_.result_schemas = from_.result_schemas;
  target_location_ = target_location(args);
  TRY(follow_leaders());
  const bool follow = options_.read.follow;
  if (args.has("at-least-once") && !(to_ ? to_->cluster : from_.cluster))
    return fail(Errc::kUsage, "--at-least-once is for clusters: a directory needs no transactions");
  if (from_.engine.dry_run) return {};
  if (!options_.resume && !options_.verbatim &&
      (follow || !options_.groups.empty() || options_.read.group.dead_letter)) {
    TRY_ASSIGN(options_.resume.emplace(ResumeOptions{}).path, temporary_.create());
    if (follow)
      from_.engine.reporter.advice(
          "without --resume, the next run cannot continue where this one stops",
          {options_.read.scans_first() ? "add --resume FILE, and give the start with --from"
                                       : "add --resume FILE"});
  }
  if (options_.resume) {
    if (options_.read.count && options_.read.group.has_program())
      return fail(Errc::kUsage,
                  fmt::format("with {}, -c cannot be used with --resume, -f or --dead-letter",
                              options_.read.group.flag()));
    options_.resume->has_program = options_.read.group.has_program();
    options_.resume->fs = from_.engine.fs;
    options_.resume->place = (to_ ? *to_ : from_).place();
    options_.resume->accepts_new_topics = options_.read.include.has_value();
  }
  if (!follow && !options_.resume) return {};
  attach(restarts_, from_);
  if (to_) attach(restarts_, *to_);
  return {};
}

/// For each end that is the directory of a running cluster node.
Result<void> ReplayCommand::follow_leaders() {
  if (options_.verbatim || options_.backlog) return {};
  const ConsumeOptions& read = options_.read;
  NodeNeeds source{.read = {read.topics.begin(), read.topics.end()},
                   .reads_any = read.include.has_value(),
                   .groups = !options_.groups.empty(),
                   .prefers_directory = read.skip_damaged};
  if (read.group.dead_letter) source.written.insert(*read.group.dead_letter);
  const ResumeOptions* const resume = options_.resume ? &*options_.resume : nullptr;
  if (options_.to_topic && !to_) {
    source.written.insert(*options_.to_topic);
    source.resume = resume;
  }
  if (source.groups || !source.written.empty()) TRY(from_.follow_leaders(source));
  if (!to_) return {};
  return to_->follow_leaders(
      {.written = options_.to_topic ? std::set{*options_.to_topic} : source.read,
       .writes_any = source.reads_any && !options_.to_topic,
       .groups = source.groups,
       .resume = resume});
}

Result<void> ReplayCommand::open(Source& source) {
  const bool in_place = options_.to_topic && !to_ && !options_.backlog;
  const bool writes = in_place || (options_.read.group.dead_letter && !options_.backlog);
  TRY_ASSIGN(source.backend, from_.open(writes ? Intent::kWrite : Intent::kRead));
  ConsumerOptions reading = consumer_options(options_.read, from_.engine, printer_, damages_);
  reading.stored = options_.verbatim;
  reading.resumable = options_.resume || options_.read.follow;
  if (reading.resumable) reading.reporter = restarts_.reporter();
  TRY_ASSIGN(source.consumer, source.backend->consumer(reading));
  const auto found = [this, &source](TopicInfo topic,
                                     const std::vector<PartitionId>& partitions) -> Result<void> {
    source.ends.outdated = source.finder->discovered();
    if (source.ends.outdated) return {};
    TRY_ASSIGN(const auto id, source.consumer->subscribe(topic, partitions));
    if (from_.cluster) topic.id = id;
    source.ends.topics.push_back(std::move(topic));
    return {};
  };
  source.selection = options_.read;
  source.ends = {source.backend.get(), source.consumer.get(),
                 &source.finder.emplace(*source.consumer, source.selection, found)};
  if (!options_.verbatim || options_.backlog || options_.read.follow || options_.read.retry)
    return discover(source);
  return discover_readable(source);
}

Result<void> ReplayCommand::discover(Source& source) const {
  TRY(source.finder->discover());
  return options_.to_target() ? source.consumer->load_configs(source.ends.topics) : Result<void>();
}

/// For a verbatim copy, which leaves out the topics that it cannot open, unless that is all.
Result<void> ReplayCommand::discover_readable(Source& source) const {
  SourceTopics& ends = source.ends;
  if (options_.read.topics.size() == 1 && !options_.read.include) return discover(source);
  const auto refuse = [&](const std::string& topic, const auto& result) -> Result<void> {
    if (!result && !concerns_one_topic(result.error())) return fail(result.error());
    if (!result) ends.refused.emplace(topic, result.error());
    return {};
  };
  for (const std::string& name : options_.read.topics)
    TRY(refuse(name, source.consumer->find_topic(name)));
  std::erase_if(source.selection.topics, [&](const auto& t) { return ends.refused.contains(t); });
  TRY(discover(source));
  if (!from_.cluster)
    for (const TopicInfo& topic : ends.topics) {
      TRY_ASSIGN(const auto partitions, choose_partitions(topic, options_.read));
      for (const PartitionId partition : partitions)
        TRY(refuse(topic.name, source.consumer->load_offsets(
                                   {source.consumer->fetcher(topic, partition).get()}, {})));
    }
  std::erase_if(ends.topics, [&](const TopicInfo& t) { return ends.refused.contains(t.name); });
  if (!ends.topics.empty() || ends.refused.empty()) return {};
  for (auto other = std::next(ends.refused.begin()); other != ends.refused.end(); ++other)
    from_.engine.reporter.report(Level::kError, other->second);
  return fail(ends.refused.begin()->second);
}

Result<std::unique_ptr<Backend>> ReplayCommand::open_destination(const SourceTopics& source) {
  if (options_.to_dir && !to_->engine.dry_run) {
    const Store::Options store = store_options(to_->engine);
    TRY(make_dirs_for_copy(store.fs, *options_.to_dir, store.home,
                           from_.cluster ? std::nullopt : std::optional(from_.engine.dir)));
  }
  TRY_ASSIGN(auto destination, to_->open(Intent::kCreate));
  if (!from_.cluster && !to_->cluster) return destination;
  // A directory that a node of the cluster serves has the cluster's topics.
  if (!from_.cluster && source.backend->cluster_id().value_or("").empty()) return destination;
  TRY_ASSIGN(const std::string id, destination->cluster_id());
  if (id.empty() || source.backend->cluster_id().value_or("") != id) return destination;
  std::vector<std::string> names;
  for (const TopicInfo& topic : source.topics)
    names.push_back(topic.name);
  TRY(check_renamed(options_, names));
  return destination;
}

/// Notes what the options select now, so that an outage of the target does not move the range.
Result<void> ReplayCommand::pin_ranges(const SourceTopics& ends) {
  const ConsumeOptions& read = options_.read;
  if (!read.tail && !read.last && !read.from_nth &&
      !(read.follow && (read.from || read.until || !read.for_partition.empty())))
    return {};
  TRY_ASSIGN(auto readers, selected_ranges(ends, read));
  TRY_ASSIGN(schema::Serdes serdes, schema::open_serdes(from_.schemas, from_.engine.reporter));
  RecordCounters& counters = *from_.engine.counters;
  RecordDecoder decoder(std::move(serdes), filter_, read.group.bad_records, counters);
  ReadersByTopic topics;
  for (PartitionReader& r : readers)
    topics[r.at().topic].push_back(&r);
  TRY_ASSIGN(SkipsByTopic skips, start_near_end(*ends.consumer, topics, read, decoder, counters));
  for (const auto& [name, partitions] : topics) {
    std::int64_t surplus = skips[name];
    for (PartitionReader* r : partitions)
      r->end = r->fetcher->last_stable;
    TimeMerge merge(partitions, time_order(read, decoder));
    while (surplus > 0 && pending_signal() == 0) {
      TRY_ASSIGN(PartitionReader* const skipped, merge.next());
      if (skipped == nullptr) break;
      skipped->start = skipped->record().offset + 1;
      if (merge.at_match()) --surplus;
    }
  }
  for (const PartitionReader& r : readers)
    tally_.first_ranges[r.at()] = {r.start, read.follow ? r.until : r.limit()};
  return {};
}

Result<ReplayAttempt::Outcome> ReplayCommand::print(ReplaySources& sources,
                                                    RecordDecoder& decoder) {
  TRY(sources.open(nullptr, false));
  PrintSink sink(sources, options_, filter_, printer_, *from_.engine.counters);
  ReplayLoop replay(sources, decoder, sink, sink, options_, from_.engine);
  replay.announce_pace(from_.engine.reporter);
  const auto complete = replay.run(/*merged=*/true);
  const std::optional<int> problem = sink.finish();
  progress_.clear();
  TRY(complete);
  if (problem && pending_signal() == 0) status_ = report_unwritten(*problem);
  return ReplayAttempt::Outcome{{}, *complete};
}

Result<ReplayAttempt::Outcome> ReplayCommand::store(ReplaySources& sources,
                                                    RecordDecoder& decoder) {
  const SourceTopics& ends = sources.from();
  const ConsumeOptions& read = options_.read;
  std::unique_ptr<Backend> destination;
  if (to_) {
    TRY_ASSIGN(destination, open_destination(ends));
  }
  Backend& backend = to_ ? *destination : *ends.backend;
  ProducerOptions writing;
  restarts_.prepare(options_.resume);
  writing.resume = options_.resume;
  writing.brings_times = true;
  if (writing.resume && !options_.verbatim)
    writing.resume->likeness = ReplayOverlap(ends, options_);
  if (!ends.topics.empty())
    writing.transactional_label = options_.to_topic.value_or(ends.topics.front().name);
  writing.codec = read.group.codec;
  writing.level = read.group.level;
  writing.location = target_location_;
  writing.outlasts_outages = read.follow;
  writing.on_created = (to_ ? *to_ : from_).engine.on_created;
  writing.copy =
      options_.verbatim ? ProducerOptions::Copy::kBatches : ProducerOptions::Copy::kRecords;
  writing.reporter = restarts_.reporter();
  TRY_ASSIGN(const auto producer, open_producer(backend, writing, from_.engine));
  std::unique_ptr<ProgramDriver> program;
  if (read.group.has_program()) {
    TRY_ASSIGN(program, ProgramDriver::open(*producer, read.group, backend, from_.engine,
                                            restarts_.result_refusal));
  }
  const ReplayAttempt::Destination to{backend, *producer, program.get(), copied_ids_.get()};
  return ReplayAttempt(sources, decoder, to, restarts_, options_, from_.engine).run(printer_);
}

Result<ReplayAttempt::Outcome> ReplayCommand::attempt() {
  TRY_ASSIGN(schema::Serdes serdes, schema::open_serdes(from_.schemas, from_.engine.reporter));
  // The source is checked before anything is created at the destination.
  Source source;
  TRY(open(source));
  SourceTopics& ends = source.ends;
  const ConsumeOptions& read = options_.read;
  if (!reached_source_) TRY(pin_ranges(ends));
  reached_source_ = true;
  if (!options_.groups.empty() && ends.refused.empty()) {
    TRY_ASSIGN(ends.deferred_errors,
               missing_groups(*ends.backend, ends.topics, options_, ends.consumer->options));
    if (!ends.deferred_errors.empty() && !options_.verbatim)
      return fail(ends.deferred_errors.front());
  }
  RecordCounters& counters = *from_.engine.counters;
  counters.give_back_pending();  // by an earlier attempt
  RecordDecoder decoder(std::move(serdes), filter_, read.group.bad_records, counters);
  decoder.is_compacted = compacted_topics_of(*ends.backend);
  decoder.needs_json = sink_needs_json(read);
  ReplaySources sources(ends, read, tally_, progress_);
  TRY_ASSIGN(ReplayAttempt::Outcome outcome,
             options_.to_target() ? store(sources, decoder) : print(sources, decoder));
  if (outcome.complete && !options_.verbatim) {
    std::vector<const Fetcher*> logs;
    for (const ReplaySource& s : sources)
      if (!s.resumed) logs.push_back(s.fetcher.get());
    explain_empty(read, from_.engine, filter_, logs);
  }
  if (ends.outdated) restarts_.again();
  if (outcome.errors.size() != 1 || !options_.resume) return outcome;
  // Only --resume promises anything that needs transactions.
  if (outcome.errors.front().cause == Cause::kNoTransactions && !options_.resume->is_users &&
      !std::exchange(options_.resume->at_least_once, true)) {
    from_.engine.reporter.advice(
        "the target allows no transactions, so an outage may duplicate records",
        {"to accept that, add --resume FILE --at-least-once"});
    restarts_.again();
    outcome.errors.clear();
  }
  return outcome;
}

Result<std::vector<Backlog>> ReplayCommand::backlog() {
  Source source;
  TRY(open(source));
  return read_backlog(source.ends, options_, from_.engine);
}

int ReplayCommand::print_backlog() {
  const auto all = backlog();
  if (!all) return report_failure("replay", all.error());
  if (options_.resume && !posix_fs().stat(options_.resume->path))
    from_.engine.reporter.event(fmt::format("'{}' does not exist yet", options_.resume->path));
  return spool::print_backlog(*all, options_.read.json);
}

/// During an outage.
void ReplayCommand::show_backlog() {
  if (!progress_.enabled() || !options_.read.follow) return;
  const auto all = backlog();
  if (!all) return;
  Progress::Part part{.backlog = 0};
  for (const Backlog& b : *all)
    *part.backlog += b.offsets();
  progress_.update(tally_.bytes, tally_.records, part);
}

int ReplayCommand::run() {
  ReplayAttempt::Outcome outcome;
  const auto once = [&] {
    auto attempted = attempt();
    outcome = attempted ? std::move(*attempted) : ReplayAttempt::Outcome{{attempted.error()}};
    const auto lasts = [](const Error& e) { return recovery_of(e.code) == Recovery::kStop; };
    const auto absorbed = [&](const Error& e) { return restarts_.absorb(e); };
    if ((options_.resume || options_.read.follow) && std::ranges::none_of(outcome.errors, lasts) &&
        std::ranges::all_of(outcome.errors, absorbed))
      outcome.errors.clear();
    return outcome.errors.empty() ? status_ : status::kFailure;
  };
  (void)restarts_.run(once, [this] { show_backlog(); });
  temporary_.remove();
  progress_.clear();
  report_dead_letters(from_.engine, options_.read.group.dead_letter);
  int result = status_;
  for (const Error& error : outcome.errors)
    if (pending_signal() == 0 || error.code != Errc::kCancelled)
      result = std::max(result, report_failure("replay", error));
  if (const std::int64_t copied = from_.engine.counters->totals().written;
      result == status::kBadInput && copied > 0 && options_.to_target() && !options_.verbatim &&
      !from_.engine.dry_run && !(options_.resume && options_.resume->is_users))
    console().error(
        fmt::format("{} record{} stored before that, which a rerun would repeat", copied,
                    copied == 1 ? " was" : "s were"),
        {"a replay that has --resume FILE from its first run continues where it stopped"});
  filter_.report_mistakes(from_.engine.reporter);
  printer_.report_failures();
  if (options_.read.group.jq) report_query_mistakes(*options_.read.group.jq, console());
  if (result != status::kOk) return result;
  if (options_.read.tail && !options_.read.follow)
    explain_filtered_tail(*options_.read.tail, from_.engine);
  if (const std::int64_t n = from_.engine.counters->totals().written; options_.to_target())
    console().routine(fmt::format("{} {} record{}",
                                  from_.engine.dry_run ? "would replay" : "replayed",
                                  human_count(n), n == 1 ? "" : "s"));
  // Unlike in consume, a record that is left out does not restart --timeout.
  const RecordCounters::Totals totals = from_.engine.counters->totals();
  const bool left_out = totals.filtered > totals.dropped || totals.skipped > 0;
  const bool resumes = options_.resume && options_.resume->is_users && !from_.engine.dry_run;
  return read_status(options_.read, from_.engine, resumes, damages_, tally_.timed_out,
                     tally_.records, left_out ? "matching record" : "record");
}

}  // namespace

int replay_at(const Endpoint& from, const Args& args) {
  auto options = read_replay_options(args, SystemClock().now());
  if (!options) return usage_error("replay", options.error());
  describe_named_job(replaying_job(*options, args));
  begin_counters(*from.engine.counters, args, options->read.group.has_program());
  // A clone of a cluster ends before an open transaction, which may still be aborted. The offsets
  // of groups may cover results after it, so with them the copy goes on and ends the transaction.
  options->read.read_committed =
      options->verbatim ? from.cluster && options->groups.empty() : from.read_committed;
  const auto printer = Printer::make(options->read, from.engine.reporter);
  if (!printer) return usage_error("replay", printer.error());
  const auto filter = RecordFilter::make(options->read);
  if (!filter) return usage_error("replay", filter.error());
  ReplayCommand command(args, from, *options, *filter, *printer);
  if (const auto ready = command.prepare(args); !ready)
    return report_failure("replay", ready.error());
  install_signals();
  return options->backlog ? command.print_backlog() : command.run();
}

int run_replay(const Args& args) {
  const auto from = read_endpoint("replay", args);
  if (!from) return usage_error("replay", from.error());
  if (const auto named = begin_named_job("replay", args, *from); !named)
    return usage_error("replay", named.error());
  return replay_at(*from, args);
}

}  // namespace spool
