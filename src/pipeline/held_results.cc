#include "pipeline/held_results.h"

#include <array>
#include <deque>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/uuid.h"

namespace spool {
namespace {

constexpr std::size_t kHeldMemoryMax = std::size_t{1} << 20;
constexpr std::uint32_t kResultsMode = 0600;

/// The results follow it, and the note follows them.
struct ResultsHeader {
  std::array<char, 16> magic{'s', 'p', 'o', 'o', 'l', ' ', 'r', 'e',
                             's', 'u', 'l', 't', 's', ' ', '1', '\n'};
  std::int64_t results_bytes = 0;
  std::uint32_t note_bytes = 0;
  std::uint32_t crc = 0;  ///< of both
};
constexpr std::int64_t kResultsAt = sizeof(ResultsHeader);

class HoldingProducer final : public Producer {
 public:
  HoldingProducer(const ProducerOptions& options, HeldResults& held,
                  const std::vector<TopicProducer*>& targets)
      : Producer(options), held_(held), targets_(targets) {}

  Result<TopicInfo> find_topic(const std::string& name) override { return (*find(name))->info(); }
  int wake_fd() const override { return -1; }
  void poll() override {}
  bool flush() override { return true; }
  bool failed() override { return !status_; }
  Result<void> finish() override { return status_; }
  std::string_view doubt() const override { return {}; }
  void discard() override { held_.clear(); }
  Result<void> close() override { return {}; }

 private:
  class Topic final : public TopicProducer {
   public:
    Topic(HoldingProducer& owner, const TopicProducer& target, std::int32_t number)
        : TopicProducer(target.info(), owner.options_),
          owner_(owner),
          target_(target),
          number_(number) {}
    std::int64_t sent() override { return 0; }
    std::int64_t acknowledged() override { return 0; }
    Codec codec_for(const ProducerRecord& r) const override { return target_.codec_for(r); }

   private:
    bool write(PartitionId partition, const ProducerRecord& r) override {
      auto added = owner_.held_.add(
          {r.origin.offset.value(), 0, r.origin.source, partition.value(), number_}, r);
      if (!added) owner_.status_ = added;
      return added.has_value();
    }
    std::optional<BatchBuilder::Taken> write_delimited(std::optional<TimestampMs> /*timestamp*/,
                                                       std::string_view /*text*/,
                                                       char /*delimiter*/, std::size_t /*max*/,
                                                       const RecordOrigin& /*first*/) override {
      return BatchBuilder::Taken{};
    }

    HoldingProducer& owner_;
    const TopicProducer& target_;
    const std::int32_t number_;
  };

  std::vector<TopicProducer*>::const_iterator find(const std::string& name) const {
    const auto found = std::ranges::find(targets_, name, &TopicProducer::name);
    CHECK(found != targets_.end());
    return found;
  }
  Result<TopicInfo> create_topic(const std::string& name, const TopicSpec& /*spec*/) override {
    return find_topic(name);
  }
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override {
    const auto found = find(topic.name);
    return &open_.emplace_back(*this, **found, static_cast<std::int32_t>(found - targets_.begin()));
  }

  HeldResults& held_;
  const std::vector<TopicProducer*>& targets_;
  std::deque<Topic> open_;
  Result<void> status_;
};

}  // namespace

std::unique_ptr<Producer> HeldResults::producer(const ProducerOptions& options,
                                                const std::vector<TopicProducer*>& topics) {
  return std::make_unique<HoldingProducer>(options, *this, topics);
}

Result<void> HeldResults::write(Bytes bytes, std::int64_t at) {
  TRY(before_write_());
  if (!file_ && path_.empty()) {
    const std::string name =
        fmt::format("{}/.spool-results-{}", scratch_dir_, Uuid::random().text());
    TRY_ASSIGN(file_, fs_.open(name, OpenMode::kReplace, kResultsMode));
    TRY(fs_.unlink(name));
  } else if (!file_) {
    TRY_ASSIGN(auto file, fs_.open(path_, OpenMode::kReplace, kResultsMode));
    file->give_to_owner_of(parent_path(path_));
    TRY(fs_.sync_dir(parent_path(path_)));
    file_ = std::move(file);
  }
  return file_->write_at(bytes, at);
}

Result<void> HeldResults::add(const QueuedHead& head, const ProducerRecord& record) {
  append_queued(memory_, head, record);
  if (memory_.size() <= kHeldMemoryMax) return {};
  TRY(write(memory_.bytes(), kResultsAt + spilled_));
  if (!path_.empty()) crc_ = crc32c_extend(crc_, memory_.bytes());
  spilled_ += std::ssize(memory_);
  memory_.clear();
  return {};
}

void HeldResults::clear() {
  memory_.clear();
  memory_.shrink(4 * kHeldMemoryMax);
  spilled_ = crc_ = 0;
}

/// Appends the next piece of the file. Errc::kCorrupt if it ends early.
Result<void> HeldResults::read(Buffer& into, std::int64_t& at, std::int64_t end) {
  const auto bytes = std::min(static_cast<std::size_t>(end - at), kHeldMemoryMax / 4);
  into.resize(into.size() + bytes);
  TRY_ASSIGN(const std::size_t got, file_->read_at(into.mutable_bytes().last(bytes), at));
  at += static_cast<std::int64_t>(got);
  if (got == bytes) return {};
  return fail(Errc::kCorrupt, fmt::format("'{}' has become shorter", file_->path()));
}

Result<void> HeldResults::each(const Each& call) {
  std::vector<HeaderView> headers;
  const auto each_whole = [&](Bytes bytes) -> Result<std::size_t> {
    std::size_t used = 0;
    while (bytes.size() - used >= sizeof(QueuedHead)) {
      const QueuedHead head = QueuedHead::at(&bytes[used]);
      if (head.bytes() > bytes.size() - used) break;
      const RecordView view = read_queued(&bytes[used], headers);
      ProducerRecord record{view.timestamp, view.key, view.value, headers};
      TRY(call(head, record));
      used += head.bytes();
    }
    return used;
  };
  Buffer piece;
  for (std::int64_t at = kResultsAt; at < kResultsAt + spilled_;) {
    TRY(read(piece, at, kResultsAt + spilled_));
    TRY_ASSIGN(const std::size_t used, each_whole(piece.bytes()));
    piece.consume_front(used);
  }
  TRY(each_whole(memory_.bytes()));
  return {};
}

Result<void> HeldResults::seal(std::string_view note) {
  ResultsHeader header;
  header.results_bytes = spilled_ + std::ssize(memory_);
  header.note_bytes = static_cast<std::uint32_t>(note.size());
  memory_.append(as_bytes(note));
  header.crc = crc32c_extend(crc_, memory_.bytes());
  const auto written = write(memory_.bytes(), kResultsAt + spilled_);
  memory_.resize(memory_.size() - note.size());
  TRY(written);
  TRY(write(std::as_bytes(std::span(&header, 1)), 0));
  return file_->sync();
}

Result<std::optional<std::string>> HeldResults::load() {
  auto file = fs_.open(path_, OpenMode::kReadWrite, kResultsMode);
  if (!file && file.error().code == Errc::kNotFound) return std::nullopt;
  TRY_ASSIGN(file_, std::move(file));
  // The run that wrote it may have died before either sync.
  TRY(file_->sync());
  TRY(fs_.sync_dir(parent_path(path_)));
  ResultsHeader header;
  TRY_ASSIGN(const FileStat stat, file_->stat());
  TRY(file_->read_at(std::as_writable_bytes(std::span(&header, 1)), 0));
  if (header.magic != ResultsHeader().magic || header.results_bytes <= 0 ||
      header.results_bytes > stat.size - kResultsAt - header.note_bytes)
    return std::nullopt;
  const std::int64_t end = kResultsAt + header.results_bytes;
  std::uint32_t crc = 0;
  Buffer piece;
  std::int64_t at = kResultsAt;
  for (; at < end; piece.clear()) {
    TRY(read(piece, at, end));
    crc = crc32c_extend(crc, piece.bytes());
  }
  while (at < end + header.note_bytes)
    TRY(read(piece, at, end + header.note_bytes));
  if (crc32c_extend(crc, piece.bytes()) != header.crc) return std::nullopt;
  spilled_ = header.results_bytes;
  return std::optional(std::string(piece.text()));
}

void HeldResults::remove() {
  if (file_ && !path_.empty()) (void)fs_.unlink(path_);
  file_.reset();
}

}  // namespace spool
