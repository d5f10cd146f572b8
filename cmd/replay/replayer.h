#pragma once
/// The work of `spool replay`: replay_sources.cc finds what is replayed and where to, replay.cc
/// does it.

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unistd.h>
#include <vector>

#include "backend/partition_reader.h"
#include "backend/replay_target.h"
#include "base/clock.h"
#include "cli/context.h"
#include "cli/progress.h"
#include "format/output.h"
#include "format/printer.h"
#include "format/record_decoder.h"
#include "replay/pacer.h"
#include "replay/replay_options.h"

namespace spool {

/// One partition that is replayed.
struct ReplaySource : PartitionReader {
  using PartitionReader::PartitionReader;

  const TopicInfo* info = nullptr;
  std::size_t target = 0;               ///< the target's number for its topic
  bool needs_key = false;               ///< the target takes no record without one
  const PartitionRule* rule = nullptr;  ///< chooses the target's partition
  std::size_t number = 0;               ///< in the resume file
  Offset done;                          ///< everything below is replayed
};

/// The headers that --origin-headers adds.
class OriginHeaders {
 public:
  std::span<const HeaderView> with(const ReplaySource& source, const RecordView& record) {
    texts_ = {std::to_string(source.at().partition.value()), std::to_string(record.offset.value()),
              std::to_string(record.timestamp.value())};
    all_.assign(record.headers->begin(), record.headers->end());
    all_.push_back({"spool.origin.topic", source.at().topic});
    all_.push_back({"spool.origin.partition", texts_[0]});
    all_.push_back({"spool.origin.offset", texts_[1]});
    all_.push_back({"spool.origin.timestamp", texts_[2]});
    return all_;
  }

 private:
  std::array<std::string, 3> texts_;
  std::vector<HeaderView> all_;
};

/// Where a replay reads and writes. Borrowed.
struct ReplayEnds {
  Consumer& consumer;
  const std::int64_t& damages;  ///< that the consumer has skipped
  std::vector<TopicInfo> topics = {};
  bool clone = false;              ///< a verbatim copy that keeps the topic ids
  ReplayTarget* target = nullptr;  ///< null: records are printed
  // Set where the target is a directory.
  ReplayWriter* writer = nullptr;
  Store* store = nullptr;  ///< the writer's
};

class Replayer {
 public:
  Replayer(const ReplayEnds& ends, const ReplayOptions& options, const Common& common,
           const Printer& printer, schema::Serdes serdes, const Args& args)
      : consumer_(ends.consumer),
        target_(ends.target),
        ends_(ends),
        options_(options),
        common_(common),
        printer_(printer),
        decoder_(std::move(serdes), printer, options.read.skip_undecodable),
        output_(::isatty(STDOUT_FILENO) == 1 && !options.read.raw),
        progress_(args, target_ != nullptr || stdout_is_file()),
        pacer_(options.speed) {}

  int run() { return finish(work()); }

 private:
  enum class Flow { kOn, kStop };

  [[nodiscard]] Result<void> work();
  [[nodiscard]] Result<void> add_sources();
  [[nodiscard]] Result<void> add_targets();
  [[nodiscard]] Result<TopicInfo> find_or_create(const std::string& name);
  [[nodiscard]] Result<PartitionRule> rule_for(const TopicInfo& target);
  [[nodiscard]] Result<void> open_targets();
  [[nodiscard]] Result<void> replay();
  [[nodiscard]] Result<void> copy();
  [[nodiscard]] Result<Flow> handle(ReplaySource& source);
  [[nodiscard]] Result<Flow> wait_until_due(TimestampMs timestamp);
  [[nodiscard]] Result<Flow> wait(std::int64_t due);
  [[nodiscard]] Result<bool> emit(ReplaySource& source, const RecordView& record,
                                  PartitionId partition);
  [[nodiscard]] Result<bool> push_out();
  [[nodiscard]] Result<void> look_after(std::int64_t now);
  [[nodiscard]] ReplayTarget::Then saving(bool ended);
  [[nodiscard]] bool full() const { return left_ && *left_ <= 0; }
  [[nodiscard]] std::string target_name(const std::string& topic) const {
    return options_.to_topic.value_or(topic);
  }
  void show_progress();
  [[nodiscard]] Result<void> store_rest(bool good);
  [[nodiscard]] int finish(const Result<void>& done);
  [[nodiscard]] static int report(const Result<void>& done);
  [[nodiscard]] int finish_output(const Result<void>& done);

  Consumer& consumer_;
  ReplayTarget* const target_;
  const ReplayEnds ends_;
  const ReplayOptions& options_;
  const Common& common_;
  const Printer& printer_;
  RecordDecoder decoder_;
  SystemClock clock_;
  Output output_;
  Progress progress_;
  Pacer pacer_;
  std::map<std::string, PartitionRule> rules_;  ///< by target topic; addresses stay
  std::list<ReplaySource> sources_;             ///< the same
  std::unique_ptr<ReplayBook> book_;            ///< with --resume
  OriginHeaders origin_headers_;
  std::string piece_;                 ///< of the output
  std::optional<std::int64_t> left_;  ///< of --count
  std::int64_t records_ = 0;
  std::int64_t open_since_ns_ = 0;  ///< of the oldest record that is not pushed out; 0: none
  std::int64_t next_sync_ns_ = 0;
  std::int64_t last_record_ns_ = 0;
  std::int64_t looks_ = 0;
  bool changed_ = false;  ///< since the last sync
  bool begun_ = false;    ///< everything is opened: ReplaySource::done counts
  bool ended_ = false;    ///< all that was asked for is done
  bool timed_out_ = false;
};

}  // namespace spool
