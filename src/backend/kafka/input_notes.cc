#include "backend/kafka/input_notes.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <xxhash.h>

#include "backend/resume/choice_actions.h"
#include "backend/resume/job_mirror.h"
#include "backend/resume/saved_path.h"
#include "base/check.h"
#include "group/undo_file.h"
#include "io/atomic_file.h"

namespace spool {
namespace {

constexpr std::string_view kInputNotePrefix = "input.";
constexpr std::uint32_t kInputNoteMode = 0600;
constexpr std::size_t kInputNotesMax = 1000;

/// Returns the paths of the notes, newest first.
std::vector<std::string> list_input_notes(Fs& fs, const std::string& folder) {
  std::multimap<TimestampMs, std::string, std::greater<>> by_time;
  for (const DirEntry& entry : fs.list(folder).value_or(std::vector<DirEntry>())) {
    if (!entry.name.starts_with(kInputNotePrefix)) continue;
    const std::string path = join_path(folder, entry.name);
    if (const auto found = fs.stat(path)) by_time.emplace(found->modified, path);
  }
  std::vector<std::string> out;
  for (auto& [time, path] : by_time)
    out.push_back(std::move(path));
  return out;
}

/// Returns the note as a copy that is compared with `job`. It is nullopt if the note is unreadable,
/// is about other topics, or `is_outdated` because its topic was deleted. The comparison comes
/// last, because it reads the job's input.
std::optional<CheckpointCopy> read_input_note(
    const std::string& path, const ResumeFile& job,
    const std::function<bool(const JobFile&)>& is_outdated) {
  const auto text = read_file(job.fs(), path);
  auto state = parse_resume_state(text.value_or(""), path, job.options.kind);
  if (!state) return std::nullopt;
  CheckpointCopy out = CheckpointCopy::of_state(*state);
  out.place = CheckpointCopy::Place::kNote;
  out.file = job_file_of({.path = take_saved_path(state->advised)}, *state);
  // Without an ID, nothing tells a topic from one of that name on another cluster.
  std::erase_if(out.file.targets, [](const auto& target) { return !target.second; });
  if (!shares_target(out.file, job.options, job.options.transactional_label)) return std::nullopt;
  if (is_outdated(out.file)) return std::nullopt;
  out.overlap = overlap_with_job(out, *state, job.options);
  return out;
}

/// Never fails, and never makes the resume file replace itself, which would cost a sync.
class InputNote final : public CheckpointReplica {
 public:
  InputNote(std::string folder, const ResumeFile& file)
      : folder_(std::move(folder)), file_(file), fs_(file.fs()) {}

  Result<void> replace(const ResumeState& state, std::string_view text) override {
    path_ = path_for(state);
    if (path_.empty()) return {};
    const bool is_new = !fs_.stat(path_);
    bytes_ = std::ssize(text);
    if (!make_private_dirs(fs_, folder_, Durability::kNone) ||
        !replace_file(fs_, path_, text, kInputNoteMode, Durability::kNone)) {
      path_.clear();
    } else if (is_new) {
      remove_oldest();
    }
    return {};
  }
  bool can_append(const ResumeState& /*state*/) override { return true; }
  Result<void> append(std::string_view update) override {
    if (path_.empty()) return {};
    const auto note = fs_.open(path_, OpenMode::kReadWrite, kInputNoteMode);
    // Nothing may follow a torn update, so the note then waits for the next replace().
    if (!note || !(*note)->write_at(as_bytes(update), bytes_)) path_.clear();
    bytes_ += std::ssize(update);
    return {};
  }

 private:
  /// A new job with the same resume path and target replaces the note, as it would a mirror.
  /// Returns an empty path if the cluster has no topic IDs.
  [[nodiscard]] std::string path_for(const ResumeState& state) const {
    const JobFile job = job_file_of(file_.options, state);
    const std::uint64_t hash = XXH3_64bits(job.resume_path.data(), job.resume_path.size());
    for (const auto& [name, id] : job.targets)
      if (id && name != file_.options.side_target)
        return join_path(folder_, fmt::format("{}{}.{:016x}", kInputNotePrefix, id->text(), hash));
    return {};
  }

  void remove_oldest() {
    std::vector<std::string> others = list_input_notes(fs_, folder_);
    std::erase(others, path_);
    for (; others.size() >= kInputNotesMax; others.pop_back())
      (void)fs_.unlink(others.back());
  }

  const std::string folder_;
  const ResumeFile& file_;
  Fs& fs_;
  std::string path_;  ///< It is empty unless the note has all that the resume file has.
  std::int64_t bytes_ = 0;
};

}  // namespace

Result<void> check_input_notes(
    const std::string& folder, ResumeFile& file,
    const std::function<Result<TopicInfo>(const std::string&)>& find_topic) {
  std::map<std::string, Result<TopicInfo>> topics;
  const auto topic_id = [&](const std::string& name) -> Result<std::optional<Uuid>> {
    if (!topics.contains(name)) topics.emplace(name, find_topic(name));
    const Result<TopicInfo>& topic = topics.at(name);
    if (!topic) return fail(topic.error());
    return topic->id;
  };
  const std::string& target = file.options.transactional_label;
  // A job with one fixed target needs one request to rule out the notes of deleted topics. Any
  // other job would need a request for each noted topic, so it compares its input first.
  const auto is_outdated = [&](const JobFile& noted) {
    return !target.empty() && !file.options.accepts_new_topics &&
           !has_current_target(noted, file.options, target, topic_id).value_or(true);
  };
  CheckpointSearch search{absolute_resume_path(file.options)};
  for (const std::string& path : list_input_notes(file.fs(), folder)) {
    auto note = read_input_note(path, file, is_outdated);
    if (!note || note->overlap == JobOverlap::kOtherInput) continue;
    TRY_ASSIGN(const bool applies, has_current_target(note->file, file.options, target, topic_id));
    if (applies) search.copies.push_back(std::move(*note));
  }
  TRY_ASSIGN(const bool adopted, act_on_choice(choose_checkpoint(search), file));
  CHECK(!adopted);
  return {};
}

void keep_input_note(const std::string& folder, ResumeFile& file) {
  file.replicate_to(std::make_unique<InputNote>(folder, file));
}

}  // namespace spool
