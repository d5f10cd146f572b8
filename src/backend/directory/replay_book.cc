#include "backend/replay_book.h"

#include "backend/directory/replay_writer.h"
#include "backend/user_file.h"
#include "io/posix_fs.h"

namespace spool {

namespace {

/// No farther from the resume file than its sequence numbers tell, twice over: the file may be one
/// snapshot behind.
constexpr std::int64_t kOffsetsPerSave = kSequenceReach / 2;

class DirectoryBook final : public ReplayBook {
 public:
  DirectoryBook(Store& store, ReplayWriter& writer, DirLocks::ByteLock lock, ReplayResume resume)
      : store_(store), writer_(writer), lock_(std::move(lock)), resume_(std::move(resume)) {
    writer_.on_appended = [this](std::size_t topic, PartitionId partition, Offset next_offset,
                                 std::int32_t records) {
      resume_.note_appended(writer_.topic(topic).name, partition, next_offset, records);
    };
  }
  ~DirectoryBook() override { writer_.on_appended = {}; }
  DirectoryBook(const DirectoryBook&) = delete;
  DirectoryBook& operator=(const DirectoryBook&) = delete;

  const ReplayProgress& progress() const override { return resume_.progress(); }
  void set_notes(std::vector<std::string> notes) override { resume_.set_notes(std::move(notes)); }
  void accept_new_topics() override { resume_.accept_new_topics(); }
  std::optional<Offset> found(std::size_t source) const override { return resume_.found(source); }
  std::optional<Offset> known(const std::string& topic, PartitionId partition) override {
    return resume_.known(topic, partition);
  }
  Result<std::size_t> add_source(const TopicInfo& topic, PartitionId partition,
                                 Offset start) override {
    return resume_.add_source(topic, partition, start);
  }
  Result<PartitionRule> add_target(std::size_t number, const PartitionRule& wanted) override {
    const TopicInfo& topic = writer_.topic(number);
    TRY_ASSIGN(PartitionRule rule, resume_.add_target(store_, topic, wanted));
    // To be synced before the next snapshot is saved.
    for (const PartitionId partition : resume_.found_in(topic.name)) {
      TRY_ASSIGN(auto appender, writer_.appender(number, partition));
      TRY(appender->open());
      writer_.note_appended(std::move(appender), 0);
    }
    return rule;
  }

  bool has(std::size_t source, const std::string& target, PartitionId partition,
           Offset offset) const override {
    return resume_.has(source, target, partition, offset);
  }
  std::int64_t producer_id(std::size_t source) const override {
    return resume_.producer_id(source);
  }
  bool must_save(std::size_t source, Offset offset) const override {
    return offset - resume_.saved(source) >= kOffsetsPerSave;
  }
  std::int64_t count() const override { return resume_.count(); }
  void note_appended(const std::string& target, PartitionId partition, Offset next_offset,
                     std::int64_t records) override {
    resume_.note_appended(target, partition, next_offset, records);
  }

  std::function<Result<void>()> saving(const Positions& next, bool ended) override {
    return [this, progress = resume_.snapshot(next, ended)] { return resume_.save(progress); };
  }

 private:
  Store& store_;
  ReplayWriter& writer_;
  const DirLocks::ByteLock lock_;
  ReplayResume resume_;
};

}  // namespace

Result<std::unique_ptr<ReplayBook>> open_directory_book(Store& store, ReplayWriter& writer,
                                                        const std::string& path, ResumeKind kind) {
  Fs& fs = posix_fs();
  TRY_ASSIGN(const std::string file, name_of_file(fs, path));
  TRY_ASSIGN(auto lock,
             store.env().locks.lock_byte(
                 (kind == ResumeKind::kReplay ? "replay " : "produce --resume ") + file));
  TRY_ASSIGN(auto resume, ReplayResume::open(fs, path, kind));
  return std::make_unique<DirectoryBook>(store, writer, std::move(lock), std::move(resume));
}

}  // namespace spool
