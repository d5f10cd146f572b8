#include "engine/stages/results/finished_job_cache.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include "backend/admin.h"
#include "backend/commit_note.h"
#include "base/uuid.h"
#include "format/human_numbers.h"
#include "group/kept_name.h"

namespace spool {
namespace {

/// A member that can read a kept file has taken it over so long after the rebalance.
constexpr std::int64_t kTakeOverMs = 5000;

bool keeps_jobs(const JobOptions& o) {
  return o.jobs.value_or(1) > 1 && !o.streams() && !o.commits_each && !o.offsets_from;
}

std::string finished_jobs(std::int64_t count) {
  return fmt::format("{} finished job{}", human_count(count), count == 1 ? "" : "s");
}

/// Stands for a command that an earlier run has finished.
class KeptOutput final : public Process {
 public:
  explicit KeptOutput(std::string text) : text_(std::move(text)) {}

  Result<void> set_input_file(std::string_view /*input*/) override { return {}; }
  Result<void> start(Output /*output*/, const JobVariables& /*variables*/) override { return {}; }
  std::size_t write(std::string_view /*input*/) override { return 0; }
  void close_input() override {}
  std::size_t unread() const override { return 0; }
  Result<std::size_t> read(Buffer& into) override {
    if (std::exchange(is_read_, true)) return 0;
    into.append(as_bytes(text_));
    return text_.size();
  }
  std::size_t shrink() override { return sizeof *this + text_.size(); }
  void rewind() override { is_read_ = false; }
  void stop(bool /*timed_out*/) override {}
  const std::optional<CommandEnd>& poll() override { return end_; }
  void prepare_wait(WaitSet& /*wait*/, bool /*writes*/, bool /*reads*/) const override {}

 private:
  const std::string text_;
  const std::optional<CommandEnd> end_ = CommandEnd();
  bool is_read_ = false;
};

std::uint64_t hash_of(std::string_view text, std::uint64_t seed = 0) {
  return XXH3_64bits_withSeed(text.data(), text.size(), seed);
}

/// Hashes the options that kept jobs depend on. That includes the filters, because a record that is
/// now selected would run after a kept one of its key.
std::uint64_t recipe_of(const ConsumeOptions& o) {
  const JobOptions& group = o.group;
  std::uint64_t out =
      hash_of(fmt::format("{} {} {} {} {} {}", group.flag(), group.batch, o.ignore_case,
                          o.fixed_strings, o.invert_match, o.csv.value_or("")));
  std::vector<std::string> others = o.listed_greps.value_or(std::vector<std::string>());
  for (const HeaderFilter& header : o.headers)
    others.push_back(header.name + "=" + header.glob);
  for (const auto& texts : {{group.command}, group.run, o.key_globs, o.greps, o.where, others})
    out = hash_of(fmt::to_string(fmt::join(texts, std::string(1, '\0'))), out);
  return out;
}

FinishedJobFile::Job identity_of(const ExecJob& job) {
  const JobVariables seen = job.variables();
  const std::string environment =
      fmt::format("{} {} {}", job.count(), seen.timestamp.value(), seen.key.value_or(""));
  return {job.first(), job.next(), hash_of(job.input(), hash_of(environment))};
}

}  // namespace

std::unique_ptr<FinishedJobCache> FinishedJobCache::open(SinkContext& context,
                                                         ProgramOutput& output, Backend& backend) {
  const JobOptions& o = context.options.group;
  if (!o.name || o.offsets_file || o.commit != CommitRule::kReported || !o.has_command())
    return nullptr;
  const auto admin = backend.admin();
  if (!admin) return nullptr;
  const auto undo = (*admin)->undo_file(*o.name);
  if (!undo) return nullptr;
  return std::unique_ptr<FinishedJobCache>(
      new FinishedJobCache(context, output, undo->fs, parent_path(undo->path)));
}

FinishedJobCache::FinishedJobCache(SinkContext& context, ProgramOutput& output, Fs& fs,
                                   std::string folder)
    : context_(context),
      output_(output),
      fs_(fs),
      folder_(std::move(folder)),
      token_(fmt::format("{:016x}", hash_of(Uuid::random().text()))),
      recipe_(recipe_of(context.options)),
      keeps_(keeps_jobs(context.options.group)) {
  context.subscription.observer = this;
}

std::string FinishedJobCache::word() const {
  return keeps_ ? fmt::format("{}{}", kKeptWord, token_) : "";
}

/// Copies the jobs from the partition's file whose token is in its commit, and deletes its other
/// files. `names` lists the folder's files of kept jobs.
Result<void> FinishedJobCache::inherit(const ConsumedPartition& p,
                                       const std::vector<std::string>& names, Inherited& tally) {
  const std::string stem = kept_file_stem(*context_.options.group.name, p.at());
  Partition fresh{{fs_, join_path(folder_, stem + token_), recipe_, p.start}};
  std::int64_t found = 0;  // A kill can leave two files with the same jobs.
  std::string earlier;
  for (const std::string& name : names) {
    if (!name.starts_with(stem)) continue;
    found = std::max(found, fresh.file.jobs_in(join_path(folder_, name), p.start));
    TRY_ASSIGN(const std::string metadata, context_.subscription.committed_metadata(p));
    if (name.substr(stem.size()) == metadata_value(metadata, kKeptWord)) {
      earlier = join_path(folder_, name);
    } else {
      (void)fs_.unlink(join_path(folder_, name));
    }
  }
  const std::lock_guard guard(mutex_);
  if (!earlier.empty() && keeps_) fresh.file.inherit(earlier);
  tally.reused += fresh.file.jobs();
  (earlier.empty() ? tally.moved : tally.changed) +=
      std::max<std::int64_t>(found - fresh.file.jobs(), 0);
  if (earlier != fresh.file.path()) fresh.earlier_path = earlier;
  partitions_.erase(p.at());
  partitions_.emplace(p.at(), std::move(fresh));
  return {};
}

Result<void> FinishedJobCache::assigned(const std::vector<ConsumedPartition*>& partitions) {
  std::vector<std::string> names;
  for (const DirEntry& entry : fs_.list(folder_).value_or(std::vector<DirEntry>()))
    if (entry.name.starts_with(kKeptPrefix)) names.push_back(entry.name);
  Inherited tally;
  for (const ConsumedPartition* p : partitions)
    TRY(inherit(*p, names, tally));
  if (tally.reused > 0)
    context_.reporter().event("-j: reusing the results of " + finished_jobs(tally.reused));
  report_discarded(tally.changed, keeps_ ? "the command, --batch or a filter has changed"
                                         : "only a run with -j 2 or more reuses them");
  report_discarded(tally.moved, "a reset or another consumer has set the group's offset",
                   Level::kEvent);
  return {};
}

void FinishedJobCache::report_discarded(std::int64_t jobs, std::string_view why,
                                        Level level) const {
  if (jobs > 0)
    context_.reporter().report(
        {level, fmt::format("-j: {} will run again, because {}", finished_jobs(jobs), why)});
}

void FinishedJobCache::report_handovers(bool ends) {
  const std::int64_t now = steady_ms();
  if (!keeps_ || (!ends && now - polled_ms_ < Committer::kTickMs)) return;
  polled_ms_ = now;
  Subscription& subscription = context_.subscription;
  const bool rebalancing = subscription.expects_partitions() || subscription.has_assigned();
  const std::lock_guard guard(mutex_);
  for (auto& [at, p] : partitions_) {
    const bool gone = !rebalancing && subscription.find(at) == nullptr;
    p.take_over_by_ms = gone ? std::min(p.take_over_by_ms, now + kTakeOverMs) : INT64_MAX;
    const bool is_overdue = gone && (ends || now >= p.take_over_by_ms);
    if (is_overdue && !std::exchange(p.handed_over, true) && p.file.jobs() > 0 &&
        fs_.stat(p.file.path()))
      context_.reporter().warning(
          fmt::format("-j: {}-{} has gone to another member without {}, which a member on another "
                      "machine runs again",
                      at.topic, at.partition.value(), finished_jobs(p.file.jobs())));
  }
}

std::int64_t FinishedJobCache::jobs_of(const TopicPartition& at) {
  const std::lock_guard guard(mutex_);
  return partitions_.at(at).file.jobs();
}

Result<bool> FinishedJobCache::enter(const std::set<int>& ids) {
  Subscription& subscription = context_.subscription;
  const auto state_of = [&](int id) -> auto& {
    return partitions_.at(subscription.find(id)->at()).state;
  };
  std::map<std::string, std::vector<LaneCommit>> by_metadata;
  for (const int id : ids) {
    if (state_of(id) != Partition::State::kAssigned) continue;
    // After a transaction in doubt, this commit could rewind the group.
    if (output_.state() != ProgramOutput::State::kReady) return false;
    TRY_ASSIGN(const auto metadata,
               context_.options.group.dead_letter ? output_.committed_metadata(id) : std::string());
    if (!metadata) return false;
    const std::string_view crashes = metadata_value(*metadata, kCrashesWord);
    by_metadata[crashes.empty() ? "" : fmt::format("{}{}", kCrashesWord, crashes)].push_back(
        {id, output_.position(id)});
  }
  for (const auto& [metadata, commits] : by_metadata) {
    const auto done = context_.committer.commit_by(commits, [&, &text = metadata](const auto& all) {
      return subscription.commit(all, nullptr, text);
    });
    if (!done && done.error().code == Errc::kRebalancing) return false;
    TRY(done);
    TRY_ASSIGN(const auto stored, output_.committed_metadata(commits.front().lane));
    if (!stored) return false;
    for (const LaneCommit& commit : commits)
      state_of(commit.lane) = metadata_value(*stored, kKeptWord) == token_
                                  ? Partition::State::kKeeping
                                  : Partition::State::kRefused;
  }
  return true;
}

bool FinishedJobCache::expects_records(int id) {
  const ConsumedPartition& p = *context_.subscription.find(id);
  const std::lock_guard guard(mutex_);
  const Offset end = partitions_.at(p.at()).file.inherited_end();
  return end > p.start && p.delivered <= end;
}

bool FinishedJobCache::next_precedes_finished(int id) {
  const ConsumedPartition* const p = context_.subscription.find(id);
  const std::lock_guard guard(mutex_);
  return p != nullptr && p->delivered < partitions_.at(p->at()).file.inherited_end();
}

bool FinishedJobCache::precedes_finished(const ExecJob& job) {
  const std::lock_guard guard(mutex_);
  return job.first() < partitions_.at(job.at).file.inherited_end();
}

bool FinishedJobCache::ends_before(const ExecJob& job, Offset offset) {
  const std::lock_guard guard(mutex_);
  const FinishedJobFile& file = partitions_.at(job.at).file;
  return job.first() < file.inherited_end() && file.separates(job.next() - 1, offset);
}

std::unique_ptr<Process> FinishedJobCache::reuse(const ExecJob& job) {
  const std::lock_guard guard(mutex_);
  FinishedJobFile& file = partitions_.at(job.at).file;
  const std::int64_t before = file.jobs();
  auto output = job.first() < file.inherited_end() ? file.reuse(identity_of(job)) : std::nullopt;
  report_discarded(before - file.jobs(), "the command now gets other input for their records");
  return output ? std::make_unique<KeptOutput>(std::move(*output)) : nullptr;
}

void FinishedJobCache::keep(ExecJob& job, Process& command) {
  Result<std::size_t> got = 1;
  command.rewind();
  for (text_.clear(); got && *got > 0 && text_.size() <= FinishedJobFile::kOutputBytesMax;)
    got = command.read(text_);
  command.rewind();
  {
    const std::lock_guard guard(mutex_);
    Partition& p = partitions_.at(job.at);
    CHECK(p.state != Partition::State::kAssigned);
    const auto follows_unkept = [&](std::size_t key) {
      return p.unkept.contains(key) || p.file.has_lost_jobs();
    };
    if (got && p.state == Partition::State::kKeeping &&
        std::ranges::none_of(job.keys(), follows_unkept) &&
        p.file.add(identity_of(job), text_.text()))
      return;
  }
  leave_out(job);
}

void FinishedJobCache::leave_out(ExecJob& job) {
  const std::lock_guard guard(mutex_);
  for (auto& unkept = partitions_.at(job.at).unkept; const std::size_t key : job.keys())
    unkept[key] = job.next();
}

bool FinishedJobCache::has(const ExecJob& job) {
  const std::lock_guard guard(mutex_);
  return partitions_.at(job.at).file.has(job.first());
}

void FinishedJobCache::discard(const TopicPartition& at) {
  const std::lock_guard guard(mutex_);
  report_discarded(partitions_.at(at).file.jobs(),
                   "the target refuses a result of their partition");
  partitions_.at(at).file.clear();
}

void FinishedJobCache::committed(const PartitionOffsets& offsets) {
  const std::lock_guard guard(mutex_);
  for (const auto& [at, next] : offsets) {
    Partition& p = partitions_.at(at);
    p.file.on_commit(next);
    std::erase_if(p.unkept, [&](const auto& key) { return key.second <= p.file.committed(); });
    if (!p.earlier_path.empty()) (void)fs_.unlink(std::exchange(p.earlier_path, {}));
  }
}

void FinishedJobCache::finish() {
  if (!keeps_) return;
  report_handovers(true);
  const std::lock_guard guard(mutex_);
  std::int64_t jobs = 0;
  for (auto& [at, p] : partitions_) {
    p.file.close();
    if (!p.handed_over) jobs += p.file.jobs();
  }
  if (jobs > 0)
    context_.reporter().warning(
        fmt::format("-j: {} will run again if a member on another machine takes {}",
                    finished_jobs(jobs), jobs == 1 ? "its partition" : "their partition"),
        {"the next run on this machine reuses the results"});
}

}  // namespace spool
