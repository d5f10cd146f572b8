#include "reset_offsets/rebuild.h"

#include <algorithm>
#include <list>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backend/deletion/broker_defaults.h"
#include "backend/deletion/record_counter.h"
#include "backend/offset_ownership.h"
#include "backend/planned_move.h"
#include "base/clock.h"
#include "base/percent_encoding.h"
#include "base/shell_words.h"
#include "base/text_file.h"
#include "commands.h"
#include "endpoint/stage_rules.h"

namespace spool {
namespace {

/// The commits of a topic's writer have this word before the topic is deleted. Its value is
/// `TOPIC,PARTITIONS,REPLICAS`, then `,NAME=VALUE` for each config, and then `,@GROUP=STORE` for
/// each reader without --to, whose offsets the deletion removes. STORE may be empty.
constexpr std::string_view kCreateWord = "spool.create=";
/// A cluster may take this long to complete a deletion.
constexpr int kDeletionMs = 30'000;
constexpr int kDeletionPollMs = 100;

class Rebuild {
 public:
  Rebuild(const Endpoint& endpoint, Backend& backend, Admin& admin, const ResetOptions& options)
      : endpoint_(endpoint), backend_(backend), admin_(admin), options_(options) {}

  Result<int> run(TableFormat format) {
    TRY(find_stages());
    for (const auto& [topic, records] : emptied_)
      add_to_order(topic, {});
    for (const std::string& topic : order_ | std::views::reverse)
      TRY(plan_topic(topic));
    for (const Stage& stage : stages_)
      TRY(plan_stage(stage));
    if (format != TableFormat::kText) plan_.columns = {"action", "name", "records", "note"};
    if (const int unwritten = print_out(format_table(plan_, format))) return unwritten;
    for (const auto& [text, hint] : doubts_)
      console().warning(text, {hint});
    // `may_repeat` is --force. The command that has begun a rebuild has accepted its warnings.
    if (!doubts_.empty() && !options_.may_repeat && !is_begun())
      obstacles_.insert(
          "the new results may differ as the warnings say, which only --force accepts");
    const Error refusal{.code = Errc::kConflict,
                        .context = fmt::to_string(fmt::join(obstacles_, "; ")),
                        .hints = {naming_hint()}};
    if (options_.execute && !obstacles_.empty()) return fail(refusal.at("cannot rebuild"));
    if (options_.execute) return execute();
    if (!obstacles_.empty())
      console().report(Level::kWarning, refusal.at("--execute would be refused"));
    else if (format == TableFormat::kText)
      console().advice("nothing was changed",
                       {fmt::format("add {}--execute to apply this plan",
                                    options_.keep.empty() ? "--keep DIR and " : "")});
    return status::kOk;
  }

 private:
  /// A group as the reader of one topic.
  struct Stage {
    const GroupView* group;
    std::string input;
    CommitNote note;
    StageMark mark;
    std::set<std::string> written = {};  ///< These are its targets, state and own dead letters.
    bool is_blocked = false;             ///< A killed rebuild of a named group has begun with it.
    std::string creation = {};           ///< This is its value of kCreateWord.
    bool is_foreign = true;              ///< No commit is spool's, so spool cannot refuse its runs.

    [[nodiscard]] bool has_target() const { return !note.targets.empty() || !note.store.empty(); }
  };

  Result<Stage> read_stage(const GroupView& group, const std::string& input) {
    Stage out{&group, input, CommitNote::newest(group.record, input),
              newest_mark(group.record, input)};
    TRY_ASSIGN(out.written, written_targets(admin_, group.record, input));
    if (out.note.state) out.written.insert(*out.note.state);
    for (const auto& [at, commit] : group.record.offsets) {
      if (at.topic != input) continue;
      if (has_note_or_mark(commit.metadata)) out.is_foreign = false;
      out.creation = metadata_value(commit.metadata, kCreateWord);
      for (auto rest = metadata_value(commit.metadata, kRebuildWord); !rest.empty();)
        out.is_blocked = is_named(percent_decode(take_field(rest, ','))) || out.is_blocked;
    }
    // written_targets() lacks a topic of a pattern that is deleted at the moment.
    if (std::string_view rest = out.creation; !rest.empty()) {
      const std::string topic(take_field(rest, ','));
      if (out.note.writes(topic)) creations_[*out.written.insert(topic).first] = out.creation;
    }
    return out;
  }

  bool is_named(const std::string& group) const {
    return std::ranges::contains(options_.groups, group);
  }

  bool is_begun() const { return std::ranges::any_of(stages_, &Stage::is_blocked); }

  /// Whether `reader` returns dead letters to an input. Its target must not be emptied for that.
  bool is_redrive(const Stage& reader) const {
    const auto feeds = [&](const Stage& s) { return reader.note.writes(s.input); };
    const auto is_source = [&](const Stage& s) {
      return s.note.dead_letter == reader.input &&
             (feeds(s) || std::ranges::any_of(stages_, feeds));
    };
    return std::ranges::any_of(stages_, is_source) || std::ranges::any_of(others_, is_source);
  }

  /// Returns a group that writes the topic, and that does not restart.
  const GroupView* other_writer(const std::string& topic) const {
    for (const auto* all : {&others_, &stages_})
      for (const Stage& stage : *all)
        if (stage.note.writes(topic) && (all == &others_ || !stage.has_target()))
          return stage.group;
    return nullptr;
  }

  /// Whether it reads or writes what the stages so far write. A topic that has never had records
  /// has given its readers nothing. So the stages that a killed rebuild has finished stay out.
  bool is_affected(const Stage& stage) const {
    const auto is_emptied = [&](const std::string& topic) { return emptied_.contains(topic); };
    const auto shares_store = [&](const Stage& other) {
      return other.group == stage.group && other.note.store == stage.note.store;
    };
    return (is_emptied(stage.input) &&
            (used_.contains(stage.input) || is_named(stage.group->name))) ||
           std::ranges::any_of(stage.written, is_emptied) ||
           std::ranges::any_of(stage.note.tables, is_emptied) ||
           (!stage.note.store.empty() && std::ranges::any_of(stages_, shares_store));
  }

  Result<void> find_stages() {
    TRY_ASSIGN(groups_, admin_.describe_groups([](const std::string&) { return true; }));
    for (const auto& [name, group] : groups_) {
      if (!group) obstacles_.insert(group.error().summary());
      for (const std::string& input : group ? topics_of(*group, {}) : std::set<std::string>()) {
        TRY_ASSIGN(Stage stage, read_stage(*group, input));
        others_.push_back(std::move(stage));
      }
    }
    const auto belongs = [&](const Stage& s) {
      return (is_named(s.group->name) && s.has_target()) || s.is_blocked ||
             (is_affected(s) && !is_redrive(s));
    };
    for (auto next = others_.end();
         (next = std::ranges::find_if(others_, belongs)) != others_.end();) {
      stages_.splice(stages_.end(), others_, next);
      for (Stage& stage : stages_) {
        if (const auto& letters = stage.note.dead_letter; letters && !other_writer(*letters))
          stage.written.insert(*letters);
        for (const std::string& topic : stage.written) {
          if (emptied_.contains(topic)) continue;
          TRY_ASSIGN(emptied_[topic], count_records(topic));
        }
      }
    }
    // A killed rebuild may have deleted the offsets of a named group.
    if (is_begun()) return {};
    for (const std::string& name : options_.groups) {
      if (!groups_.contains(name)) return fail(admin_.unknown_group(name));
      if (std::ranges::none_of(stages_, [&](const Stage& s) { return s.group->name == name; }))
        return fail(Errc::kConflict,
                    fmt::format("the commits of group '{}' name no target to rebuild", name),
                    {"to read its topics again, use --all-topics --to-earliest"});
    }
    return {};
  }

  /// Appends the topic to `order_` after all that its readers write, because its deletion removes
  /// the commits that name those. `path` has the topics that lead to it.
  void add_to_order(const std::string& name, std::set<std::string> path) {
    if (!path.insert(name).second) {
      obstacles_.insert(fmt::format("a later stage writes back to '{}'", name));
    } else if (!std::ranges::contains(order_, name)) {
      for (const Stage& reader : stages_)
        for (const std::string& topic : reader.written)
          if (reader.input == name) add_to_order(topic, path);
      order_.push_back(name);
    }
  }

  /// The count is an upper bound if a cluster would have to send too much.
  Result<Cell> count_records(const std::string& name) {
    TRY_ASSIGN(const TopicInfo* const topic, ends_.topic(name));
    if (topic == nullptr) return Cell(std::monostate());
    RecordCount sum;
    for (const PartitionId p : topic->partitions) {
      TRY_ASSIGN(const auto log, ends_.of({name, p}));
      TRY_ASSIGN(const RecordCount count, counter_.count(*topic, p, log->start, log->end));
      sum += count;
      if (log->end > Offset(0)) used_.insert(name);
    }
    return Cell(sum.value);
  }

  Result<void> plan_topic(const std::string& name) {
    plan_.rows.push_back({"empty", name, emptied_[name], std::monostate()});
    TRY_ASSIGN(const TopicInfo* const found, ends_.topic(name));
    const std::string id = found == nullptr ? "" : StageMark::short_id(ends_.id_of(name));
    for (const Stage& writer : stages_)
      if (writer.note.targets.contains(name) && !writer.is_blocked &&
          (found == nullptr || has_other_id(writer.mark.outputs, name, id)))
        doubts_[fmt::format("target '{}' was deleted, so unknown readers may store results twice",
                            name)] = restore_hint(name);
    if (found == nullptr) return {};
    std::vector<TopicInfo> one{*found};
    TopicInfo& topic = one.front();
    TRY(admin_.load_config(topic));
    admin_.load_ids_and_replicas(one);
    if (!topic.config_known) obstacles_.insert(fmt::format("the configs of '{}' are hidden", name));
    if (const auto may = admin_.delete_topic(topic, true); !may)
      obstacles_.insert(may.error().summary());
    // The copy would lack or hide the records after an open transaction.
    TRY_ASSIGN(const auto open, admin_.list_transactions(topic, topic.partitions, false));
    if (!options_.keep.empty() && open && !open->empty())
      obstacles_.insert(fmt::format("'{}' has an open transaction; see 'topics abort'", name));
    if (used_.contains(name)) creations_.try_emplace(name, creation_of(topic));
    TRY_ASSIGN(const auto defaults, broker_topic_defaults(backend_, name));
    topic.config.inherit(defaults.value_or(TopicConfig()));
    for (const char* limit : {"retention.bytes", "retention.ms"})
      if (const auto value = topic.config.text(limit);
          topic.config.deletes() && topic.config.is_set_or_inherited(limit) && value != "-1")
        doubts_[fmt::format("'{}' has {}={}, so later stages may miss old results", name, limit,
                            *value)];
    return {};
  }

  /// Returns the value of kCreateWord.
  std::string creation_of(const TopicInfo& topic) const {
    std::string out = fmt::format(
        "{},{},{}", topic.name, topic.partitions.size(),
        topic.replicas.empty() ? -1 : std::ssize(topic.replicas.begin()->second.replicas));
    for (const auto& [config, value] : topic.config.values())
      out += fmt::format(",{}={}", config, percent_encode(value));
    for (const Stage& reader : stages_)
      if (reader.input == topic.name && reader.note.targets.empty() && !reader.is_foreign)
        out += fmt::format(",@{}={}", percent_encode(reader.group->name),
                           percent_encode(reader.note.store));
    return out;
  }

  /// Returns the first offset that the stage has read, if its commit knows that.
  std::optional<Offset> first_offset(const Stage& stage, const TopicPartition& at) {
    const auto commit = stage.group->record.offsets.find(at);
    if (commit == stage.group->record.offsets.end()) return std::nullopt;
    const StageMark mark = StageMark::parse(commit->second.metadata);
    const std::string id = StageMark::short_id(ends_.id_of(at.topic));
    return has_other_id(mark.inputs, at.topic, id) ? std::nullopt : mark.first;
  }

  Result<bool> is_compacted(const std::string& name) {
    TRY_ASSIGN(const TopicInfo* const found, ends_.topic(name));
    if (found == nullptr) return false;
    TopicInfo topic = *found;
    TRY(admin_.load_config(topic));
    return may_be_compacted(backend_, topic);
  }

  /// Checks an input that is not emptied, and returns a note on where the stage restarts.
  Result<std::string> plan_input(const Stage& stage) {
    std::string note;
    for (const auto& [at, commit] : stage.group->record.offsets) {
      if (at.topic != stage.input) continue;
      TRY_ASSIGN(const auto log, ends_.of(at));
      if (!log) continue;
      const auto first = first_offset(stage, at);
      if (!first) note = " from its log start, because the commits lack a first offset";
      if (first.value_or(Offset(0)) < std::min(log->start, commit.offset))
        doubts_[fmt::format("input '{}' has lost records that group '{}' {} read", stage.input,
                            stage.group->name, first ? "has" : "may have")];
    }
    // Only a compacted target without a state has no use for the older records of a key.
    bool keeps_history = stage.note.state || !stage.note.store.empty();
    for (const std::string& target : stage.written)
      if (target != stage.note.dead_letter && !is_compacted(target).value_or(false))
        keeps_history = true;
    if (keeps_history && is_compacted(stage.input).value_or(true))
      doubts_[fmt::format("input '{}' is compacted, so group '{}' may lose history", stage.input,
                          stage.group->name)];
    return note;
  }

  /// Says why the stage may have side effects that no refusal stops. The text is empty otherwise.
  static std::string_view side_effect(const Stage& stage) {
    if (!stage.has_target()) return stage.is_foreign ? "belongs to another application" : "";
    if (!stage.note.store.empty()) return {};
    if (stage.note.has_program) return "runs a program";
    return stage.mark.inputs.empty() ? "last ran under an older spool, perhaps with a program" : "";
  }

  Result<void> plan_stage(const Stage& stage) {
    const std::string& group = stage.group->name;
    TRY_ASSIGN(std::string note,
               emptied_.contains(stage.input) ? Result<std::string>("") : plan_input(stage));
    note = "reads " + stage.input + note;
    std::set<std::string> inputs = stage.note.tables;
    inputs.insert_range(std::views::keys(stage.mark.inputs));
    for (const std::string& input : inputs)
      if (!emptied_.contains(input) && ends_.topic(input).value_or(nullptr) == nullptr)
        doubts_[fmt::format("input '{}' of group '{}' was deleted", input, group)] =
            restore_hint(input);
    for (const std::string& table : stage.note.tables)
      note += "; looks up today's " + table;
    if (!stage.note.store.empty())
      note += fmt::format("; fills {}, which you must then empty", stage.note.store);
    const bool is_held = !stage.has_target() && !stage.is_foreign;
    if (is_held) note += "; has no target, and is refused until you reset it";
    if (const std::string_view effect = side_effect(stage); !effect.empty()) {
      note += fmt::format("; {}, and gets all records again", effect);
      if (!is_named(group) && !stage.is_blocked && unnamed_.insert(group).second)
        obstacles_.insert(fmt::format("group '{}' {}, and is not named", group, effect));
    }
    if (stage.group->active())
      obstacles_.insert(fmt::format("group '{}' has members, which must stop first", group));
    plan_.rows.push_back({is_held ? "hold" : "restart", group, std::monostate(), note});

    // A table of that name may be in another database, so its other jobs are only named.
    for (const Stage& other : others_)
      if (!stage.note.store.empty() && other.note.store == stage.note.store)
        doubts_[fmt::format("group '{}' also fills {}, and would lose its results there",
                            other.group->name, other.note.store)] =
            "to rebuild it too, add -g " + shell_word(other.group->name);
    if (!stage.note.dead_letter || !stage.has_target()) return {};
    const std::string& letters = *stage.note.dead_letter;
    if (!emptied_.contains(letters) && topic_may_have_records(admin_, letters))
      doubts_[fmt::format("group '{}' also writes to '{}', so its dead letters stay and may repeat",
                          other_writer(letters)->name, letters)];
    const auto has_read = [&](const auto& commit) {
      return commit.first.topic == letters && commit.second.offset > Offset(0);
    };
    for (const Stage& reader : others_)
      for (const std::string& target : reader.written)
        if (is_redrive(reader) && !emptied_.contains(target) &&
            std::ranges::any_of(reader.group->record.offsets, has_read))
          doubts_[fmt::format("group '{}' has redriven records into '{}', which may count twice",
                              reader.group->name, target)];
    return {};
  }

  std::string naming_hint() const {
    std::string groups;
    for (const std::string& group : options_.groups)
      groups += " -g " + shell_word(group);
    for (const std::string& group : unnamed_)
      groups += " -g " + shell_word(group);
    return unnamed_.empty()
               ? ""
               : "to repeat their work, plan again; run: " + rebuild_command(groups, options_.keep);
  }

  Result<int> execute() {
    std::map<std::string, DirLocks::ByteLock> locks;
    for (const Stage& stage : stages_)
      locks.try_emplace(stage.group->name);
    for (auto& [name, lock] : locks) {
      TRY_ASSIGN(lock, admin_.lock_idle_group(name));
    }
    std::erase_if(used_, [&](const std::string& topic) { return !emptied_.contains(topic); });
    const bool keeps = !options_.keep.empty() && !used_.empty();
    if (keeps) TRY(keep_topics());
    for (const auto& [name, lock] : locks) {
      TRY_ASSIGN(const GroupRecord now, admin_.offsets_or_none(name));
      if (restorable_offsets(now.offsets) != restorable_offsets(groups_.at(name)->record.offsets))
        return fail(Errc::kConflict,
                    fmt::format("group '{}' has just run: nothing was changed", name));
    }
    for (const Stage& stage : stages_)
      if (stage.has_target()) TRY(block(stage));
    for (const std::string& name : order_)
      if (creations_.contains(name)) TRY(recreate(name));
    // The first stages go last, so that nothing is stored until the later ones are ready.
    for (auto stage = stages_.rbegin(); stage != stages_.rend(); ++stage)
      TRY(restart(*stage));

    if (keeps)
      console().event(
          fmt::format("'{}' has the old records; that copy is for reading, and is no undo",
                      options_.keep),
          {"to read them, run: " + spool_command_in(options_.keep, "consume " + *used_.begin())});
    if (!used_.empty())
      console().event(
          "the next 'topics backup' needs -y, and a replay of an emptied topic needs a new target");
    console().event("to go back, run the stage with its old command, and rebuild again");
    return status::kOk;
  }

  /// A verbatim replay continues a partial copy, and never replaces the copy of another topic.
  Result<void> keep_topics() {
    std::vector<std::string> words{"--verbatim", "--to-dir=" + options_.keep};
    for (const std::string& topic : used_)
      words.push_back("--topic=" + topic);
    TRY_ASSIGN(const Args args, parse_options(*find_command("replay"), words));
    if (replay_at(endpoint_, args) == status::kOk) return {};
    return fail(
        Errc::kConflict,
        fmt::format("cannot keep the old records in '{}': nothing was deleted", options_.keep),
        {"if an earlier rebuild has filled it, give --keep a new directory"});
  }

  Result<void> block(const Stage& stage) {
    std::vector<std::string> groups;
    for (const std::string& group : options_.groups)
      groups.push_back(percent_encode(group));
    const std::string words =
        fmt::format(" {}{} {}{} {}{}", kRebuildWord, fmt::join(groups, ","), kKeepWord,
                    percent_encode(options_.keep), kCreateWord, stage.creation);
    OffsetUpdate update{.changes = {}, .topics = {}, .reset = true};
    for (StageMark mark = stage.mark; const auto& [at, commit] : stage.group->record.offsets) {
      if (at.topic != stage.input) continue;
      mark.first = StageMark::parse(commit.metadata).first;
      update.changes.push_back({at, commit.offset, mark.added_to(stage.note.text()) + words});
    }
    TRY(admin_.alter_offsets(stage.group->name, update));
    TRY_ASSIGN(const GroupRecord saved, admin_.offsets_or_none(stage.group->name));
    for (const auto& [at, commit] : saved.offsets)
      if (at.topic == stage.input && metadata_value(commit.metadata, kRebuildWord).empty())
        return fail(Errc::kUnsupported,
                    "the broker does not keep the metadata of commits, which a rebuild needs");
    return {};
  }

  /// Fails if the topic has records that came after the plan, and that the copy may lack.
  Result<void> delete_unchanged(const TopicInfo& topic) {
    TRY_ASSIGN(const auto logs, admin_.log_ranges(topic, topic.partitions));
    for (const auto& [p, now] : logs) {
      TRY(now);
      if (now->end != (*ends_.of({topic.name, p}))->end)
        return fail(
            Errc::kConflict,
            fmt::format("topic '{}' has got new records, so the rebuild is unfinished", topic.name),
            {"stop its producer, and run this command again"});
    }
    return admin_.delete_topic(topic, false);
  }

  Result<void> recreate(const std::string& name) {
    Stage& writer =
        *std::ranges::find_if(stages_, [&](auto& s) { return s.written.contains(name); });
    writer.creation = creations_.at(name);
    TRY(block(writer));
    std::string_view rest = std::string_view(writer.creation).substr(name.size() + 1);
    std::int32_t partitions = 0;
    std::int32_t replicas = 0;
    if (!number(take_field(rest, ','), partitions) || !number(take_field(rest, ','), replicas))
      return fail(Errc::kCorrupt,
                  fmt::format("group '{}' has a damaged commit", writer.group->name));
    TopicConfig config;
    std::map<std::string, CommitNote> readers;
    while (!rest.empty()) {
      std::string_view value = take_field(rest, ',');
      const std::string key = percent_decode(take_field(value, '='));
      if (key.starts_with('@'))
        readers[key.substr(1)] = {.time = SystemClock().now(), .store = percent_decode(value)};
      else
        config.keep(key, percent_decode(value));
    }
    if (const TopicInfo* const old = *ends_.topic(name)) TRY(delete_unchanged(*old));
    const auto create = [&] {
      return admin_.create_topic(name, partitions, replicas, config, false);
    };
    auto made = create();
    for (const std::int64_t until = steady_ms() + kDeletionMs;
         !made && made.error().code == Errc::kExists && steady_ms() < until; made = create())
      wait_for({}, kDeletionPollMs);
    TRY(made);
    for (const auto& [group, note] : readers) {
      const std::string metadata =
          fmt::format("{} {}1", note.text(), note.store.empty() ? kHeldWord : kRestartWord);
      OffsetUpdate update{.changes = {}, .topics = {}, .reset = true};
      for (std::int32_t p = 0; p < partitions; ++p)
        update.changes.push_back({{name, PartitionId(p)}, Offset(0), metadata});
      TRY(admin_.alter_offsets(group, update));
    }
    return {};
  }

  Result<void> restart(const Stage& stage) {
    LogEnds now(admin_);
    TRY_ASSIGN(const TopicInfo* const topic, now.topic(stage.input));
    if (topic == nullptr) return {};
    CommitNote note = stage.note;
    note.key_mismatch = KeyMismatch::kNone;
    if (!note.time) note.time = SystemClock().now();
    if (note.aggregate) note.aggregate = CommitNote::Aggregate::kStarting;
    StageMark mark{StageMark::hash_of(stage.group->name),
                   {{stage.input, StageMark::short_id(now.id_of(stage.input))}}};
    mark.selection = stage.mark.selection;
    OffsetUpdate update{.changes = {}, .topics = {*topic}, .reset = true};
    OffsetsBefore before;
    OffsetsAfter after;
    for (const PartitionId p : topic->partitions) {
      const TopicPartition at{stage.input, p};
      const bool is_emptied = emptied_.contains(stage.input);
      if (!is_emptied && !stage.group->record.offsets.contains(at)) continue;
      // A new partition may have no leader yet.
      TRY_ASSIGN(const auto log, creations_.contains(stage.input) ? std::nullopt : now.of(at));
      const auto first = is_emptied ? std::nullopt : first_offset(stage, at);
      after[at] = mark.reached = mark.first =
          std::max(first.value_or(Offset(0)), log.value_or(LogRange()).start);
      before[at] = {committed_offset(stage.group->record, at), now.id_of(stage.input)};
      const std::string words =
          stage.has_target() ? fmt::format("{} {}1", mark.added_to(note.text()), kRestartWord)
                             : fmt::format("{} {}1", note.text(), kHeldWord);
      // Another application may be unable to decode spool's words.
      update.changes.push_back({at, after[at], stage.is_foreign ? "" : words});
    }
    PlannedMove move(admin_, stage.group->name, kRebuildCommand, console());
    TRY(move.prepare(before, after, OffsetOwner::kUnknown, PlannedMove::Point::kOptional));
    const auto done = admin_.alter_offsets(stage.group->name, update);
    move.finish(done);
    return done;
  }

  const Endpoint& endpoint_;
  Backend& backend_;
  Admin& admin_;
  const ResetOptions& options_;
  LogEnds ends_{admin_};  ///< These are as of the plan.
  RecordCounter counter_{backend_, CountEffort::kBounded};
  Admin::Groups groups_;
  std::list<Stage> stages_;
  std::list<Stage> others_;
  std::map<std::string, Cell> emptied_;  ///< The values count the records.
  std::vector<std::string> order_;       ///< The topics are emptied in this order.
  std::set<std::string> used_;  ///< These have had records. A killed rebuild has emptied others.
  std::map<std::string, std::string> creations_;  ///< These have a value for kCreateWord.
  Table plan_{{"ACTION", "NAME", "RECORDS", "NOTE"}, {}};
  /// These facts, with their hints, make the results differ from a mere recomputation.
  std::map<std::string, std::string> doubts_;
  std::set<std::string> obstacles_;
  std::set<std::string> unnamed_;  ///< These groups may have side effects.
};

}  // namespace

Result<int> run_rebuild(const Endpoint& endpoint, Backend& backend, Admin& admin,
                        const ResetOptions& options, TableFormat format) {
  return Rebuild(endpoint, backend, admin, options).run(format);
}

}  // namespace spool
