#include "source.h"

#include <array>
#include <fcntl.h>
#include <set>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

#include "backend/resume/resume_file.h"
#include "base/check.h"
#include "directory_topic.h"

namespace spool::sim {
namespace {

class Files final : public Source {
 public:
  Files(World& world, const Plan& plan, Ledger& ledger, const std::string& folder)
      : world_(world), ledger_(ledger) {
    for (int stream = 0; stream < plan.streams; ++stream) {
      paths_.push_back(fmt::format("{}/{}.log", folder, static_cast<char>('a' + stream)));
      write(paths_.back(), O_TRUNC, {});
    }
  }

  std::vector<std::string> names() const override { return paths_; }
  int streams() const override { return static_cast<int>(paths_.size()); }

  void append(int stream, int count) override {
    write(paths_[static_cast<std::size_t>(stream)], O_APPEND, add(stream, count));
  }

  /// Overwrites the file, or renames another over it, that begins with some of its lines.
  void suffer(Fault fault, int stream) override {
    std::vector<Record>& lines = lines_[stream];
    lines.resize(world_.pick<std::size_t>(0, lines.size()));
    world_.inject(fault, fmt::format("{}, keeping {} lines", stream, lines.size()));
    ledger_.keep_only(stream, lines);
    ledger_.repeat(lines);
    replaced_at_[stream] = ledger_.size();
    add(stream, world_.pick(1, 20));
    const std::string& path = paths_[static_cast<std::size_t>(stream)];
    const std::string written = world_.chance(50) ? path : path + ".new";
    write(written, O_TRUNC, lines);
    CHECK(::rename(written.c_str(), path.c_str()) == 0);
  }

  void note_restored_state(std::size_t records) override {
    if (!world_.disk.content(std::string(kStateFile) + kResultsSuffix)) return;
    for (const auto& [stream, at] : replaced_at_)
      if (at >= records) forgotten_.insert(stream);
  }

  /// A known limit: a resume file from before a file was replaced is restored beside the held
  /// results of the new file. The job takes them for results of the old file, says so, and
  /// processes their lines again.
  void read_messages(const std::string& said) override {
    std::erase_if(forgotten_, [&](int stream) {
      const std::span<const Record> lines = lines_[stream];
      for (std::size_t count = lines.size(); count > 0; --count) {
        if (said.find(fmt::format("processed {} of its records; their results stay", count)) ==
            std::string::npos)
          continue;
        world_.reach("known limit: held results of a file that the restored state does not know");
        ledger_.repeat(lines.first(count));
        return true;
      }
      return false;
    });
  }

 private:
  std::span<const Record> add(int stream, int count) {
    std::vector<Record>& lines = lines_[stream];
    for (int i = 0; i < count; ++i)
      lines.push_back(ledger_.add(stream));
    world_.trace("file {} has {} new lines, up to record {}", stream, count, ledger_.size() - 1);
    return std::span(lines).last(static_cast<std::size_t>(count));
  }

  void write(const std::string& path, int mode, std::span<const Record> lines) {
    std::string text;
    for (const Record& line : lines)
      text += fmt::format("{}{}{}\n", line.key, line.key.empty() ? "" : ":", line.value);
    const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | mode, 0600);
    CHECK(::write(fd, text.data(), text.size()) == std::ssize(text));
    const std::int64_t ms = world_.now().value();
    const timespec modified{ms / kSecond, ms % kSecond * 1'000'000 + ++writes_};
    CHECK(::futimens(fd, std::array{modified, modified}.data()) == 0);
    ::close(fd);
  }

  World& world_;
  Ledger& ledger_;
  std::vector<std::string> paths_;
  std::map<int, std::vector<Record>> lines_;
  std::map<int, std::size_t> replaced_at_;  ///< the size of the ledger then, by stream
  std::set<int> forgotten_;  ///< streams whose replacement is newer than the restored state
  int writes_ = 0;           ///< makes each modification time unique
};

class SourceTopic : public Source {
 public:
  SourceTopic(World& world, const Plan& plan, Ledger& ledger, Topic& topic)
      : world_(world),
        ledger_(ledger),
        topic_(topic),
        transactions_(world.chance(40) && !plan.trickle &&
                      !plan.faults.any(Fault::kTrimSource, Fault::kTruncateSource)) {}

  std::vector<std::string> names() const override { return {kSourceTopic}; }
  int streams() const override { return topic_.size(); }

  void append(int stream, int count) override {
    constexpr std::int64_t kSpacingMs = 100;
    const std::int64_t producer_id = transactions_ && world_.chance(50) ? ++producers_ : -1;
    const bool aborted = producer_id >= 0 && world_.chance(40);
    const TimestampMs first = began_ + kSpacingMs * static_cast<std::int64_t>(ledger_.size());
    std::vector<Record> records;
    for (int i = 0; i < count; ++i)
      records.push_back(ledger_.add(stream, aborted));
    world_.trace("in-{} gets {} records, up to record {}", stream, count, ledger_.size() - 1);
    topic_.append(stream, make_batch(records, first, kSpacingMs, producer_id));
    if (producer_id >= 0) topic_.append(stream, make_marker(producer_id, 0, !aborted, first));
  }

  void suffer(Fault fault, int stream) override {
    if (fault == Fault::kGrowSource) {
      world_.inject(fault);
      topic_.add_partition();
      return append(topic_.size() - 1, world_.pick(1, 10));
    }
    if (fault == Fault::kTrimSource) topic_.trim(stream);
    if (fault == Fault::kCompactSource) topic_.compact(stream);
    if (fault == Fault::kTruncateSource && !topic_.truncate(stream)) return;
    world_.inject(fault, std::to_string(stream));
    ledger_.keep_only(stream, topic_.readable(stream));
    if (fault == Fault::kTruncateSource && world_.chance(60)) append(stream, world_.pick(1, 30));
  }

 protected:
  World& world_;
  Ledger& ledger_;

 private:
  Topic& topic_;
  /// Not with trimming or truncation, which have known faults: a reader waits for ever for a marker
  /// that was trimmed, and a checkpoint has no witness for aborted records that it has passed.
  const bool transactions_;
  const TimestampMs began_ = world_.now();
  std::int64_t producers_ = 2000;
};

class DirectorySource final : public SourceTopic {
 public:
  DirectorySource(World& world, const Plan& plan, Ledger& ledger, std::unique_ptr<Topic> topic)
      : SourceTopic(world, plan, ledger, *topic), owned_(std::move(topic)) {}

 private:
  const std::unique_ptr<Topic> owned_;
};

class ClusterSource final : public SourceTopic {
 public:
  ClusterSource(World& world, const Plan& plan, Ledger& ledger, ClusterTopic& topic)
      : SourceTopic(world, plan, ledger, topic), logs_(topic) {}

  void suffer(Fault fault, int stream) override {
    if (fault == Fault::kCompactSource && world_.chance(50)) logs_.empty_tail(stream);
    if (fault != Fault::kTrimSource) return SourceTopic::suffer(fault, stream);
    std::vector<Record> deleted = logs_.readable(stream);
    logs_.trim(stream);
    world_.inject(fault, std::to_string(stream));
    std::erase_if(deleted, [&](const Record& r) { return r.offset >= logs_.at(stream).start; });
    ledger_.expect_report(deleted);
    ledger_.keep_only(stream, logs_.readable(stream));
  }

  /// A command names its first loss in each partition, and only counts the later ones.
  void read_messages(const std::string& said) override {
    std::istringstream lines(said);
    for (std::string line; std::getline(lines, line);)
      for (int stream = 0; stream < streams(); ++stream)
        if (line.find(fmt::format("{}-{}: ", kSourceTopic, stream)) != std::string::npos &&
            line.find("were deleted") != std::string::npos)
          ledger_.note_report(stream);
  }

  void judge_checkpoint() override {
    const auto state = must(ResumeFile::read(world_.disk, kStateFile, ResumeKind::kReplay));
    if (!state) return;
    for (const InputProgress::Source& s : state->pending.value_or(state->done).input.sources) {
      if (s.at.topic != kSourceTopic) continue;
      const ClusterTopic::Partition& p = logs_.at(s.at.partition.value());
      if (s.next > std::max(p.served, p.start))
        throw Broken{fmt::format("the checkpoint of in-{} is at {}, but no batch after {} was sent",
                                 s.at.partition.value(), s.next.value(), p.served.value())};
    }
  }

 private:
  ClusterTopic& logs_;
};

}  // namespace

std::unique_ptr<Source> make_files(World& world, const Plan& plan, Ledger& ledger,
                                   const std::string& folder) {
  return std::make_unique<Files>(world, plan, ledger, folder);
}

std::unique_ptr<Source> make_source_topic(World& world, const Plan& plan, Ledger& ledger) {
  return std::make_unique<DirectorySource>(
      world, plan, ledger,
      std::make_unique<DirectoryTopic>(world, kSourceDir, kSourceTopic, plan.streams,
                                       plan.faults.contains(Fault::kCompactSource)));
}

std::unique_ptr<Source> make_cluster_source(World& world, const Plan& plan, Ledger& ledger,
                                            ClusterTopic& topic) {
  return std::make_unique<ClusterSource>(world, plan, ledger, topic);
}

}  // namespace spool::sim
