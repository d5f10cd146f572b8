#pragma once
/// The work of `spool replay`: replay_sources.cc finds what is replayed and where to, replay.cc
/// does it (replay_copy.cc for --verbatim), replay_refused.cc deals with records that the target
/// does not take, and replay_follow.cc waits for more. A Replayer has a fixed set of partitions and
/// fails in an outage; replay_run.cc may then start another, which resumes.

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unistd.h>
#include <vector>

#include "backend/partition_reader.h"
#include "backend/producer.h"
#include "backend/resume/unseen_restores.h"
#include "base/clock.h"
#include "cli/context.h"
#include "cli/progress.h"
#include "endpoint/resuming.h"
#include "mirror/pacer.h"
#include "pipeline/program_stage.h"
#include "pipeline/program_text.h"
#include "reading/printer.h"
#include "reading/record_decoder.h"
#include "reading/topic_finder.h"
#include "replay/group_mover.h"
#include "replay/replay_options.h"
#include "runtime/commit_policy.h"
#include "runtime/output.h"
#include "schema/copied_ids.h"

namespace spool {

inline constexpr std::int64_t kNanosPerMs = 1'000'000;

/// One partition that is replayed.
struct ReplaySource : PartitionReader {
  using PartitionReader::PartitionReader;

  const TopicInfo* info = nullptr;
  TopicProducer* target = nullptr;
  bool checks_key = false;              ///< while the target is compacted, a record must have a key
  const PartitionRule* rule = nullptr;  ///< chooses the target's partition
  Offset* counted = nullptr;            ///< in ReplayRun::counted
  std::int32_t number = -1;             ///< in the resume file, or for a cluster's refusals
  std::optional<Witness> last;          ///< a record of the last batch that was read
  int input = 0;                        ///< its id in the program's input
  Offset done;                          ///< everything below is replayed
  Offset synced;                        ///< everything below is durable in the source
  Offset first_unsaved = kNoLimit;      ///< of the records sent since the last checkpoint
  bool resumed = false;                 ///< the resume file knew it
  std::optional<OffsetRanges> ranges;   ///< of its copy, if that has a partition of its own
  bool after_commit = true;             ///< a checkpoint has come since the last of them
  std::optional<Offset> copied_to;      ///< the limit of the last complete verbatim round
  bool thinned = false;                 ///< that round has passed offsets without a record
  bool in_doubt = false;                ///< the copy has aborted a transaction of unknown outcome
};

/// The headers that --origin-headers adds.
class OriginHeaders {
 public:
  const std::vector<HeaderView>& with(const ReplaySource& source, const RecordView& record) {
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

/// What outlasts the Replayers of a command.
struct ReplayRun {
  Progress progress;
  Restarts restarts;
  std::int64_t damages = 0;  ///< that the consumers have skipped
  std::int64_t records = 0;
  std::int64_t bytes = 0;  ///< given to the target
  /// What the options selected when the source was first reached, as for -n, or -f -o end.
  std::map<TopicPartition, LogRange> first_ranges = {};
  std::map<TopicPartition, Offset> counted = {};  ///< for RecordDecoder::select()
  bool begun = false;                             ///< the start positions were used
  bool timed_out = false;
  std::unique_ptr<schema::CopiedIds> copied_ids = {};  ///< between two registries
};

/// Where a replay reads and writes. The pointers are borrowed.
struct ReplayEnds {
  Backend* from = nullptr;
  Consumer* consumer = nullptr;
  TopicFinder* finder = nullptr;
  std::vector<TopicInfo> topics = {};
  bool outdated = false;  ///< topics or partitions have come or gone since
  Backend* to = nullptr;
  Producer* target = nullptr;       ///< null: records are printed
  ProgramStage* program = nullptr;  ///< with --exec or --pipe: in front of the target
  // Set where the target is a directory, and for the writer if there is no program.
  ReplayWriter* writer = nullptr;
  Store* store = nullptr;                     ///< the writer's
  std::map<std::string, Error> refused = {};  ///< topics that a verbatim copy leaves out
  std::vector<Error> passed = {};             ///< what it goes on after, and fails for at its end
};

/// Whether a verbatim copy of other topics can go on after this error.
[[nodiscard]] bool concerns_one_topic(const Error& error);

/// A reader for each selected partition, with the range that the options give it now.
[[nodiscard]] Result<std::list<PartitionReader>> selected_ranges(const ReplayEnds& ends,
                                                                 const ConsumeOptions& options);

class VerbatimCopy;

class Replayer {
 public:
  Replayer(ReplayEnds& ends, ReplayRun& run, const ReplayOptions& options, const Common& common,
           const RecordFilter& filter, const Printer& printer, schema::Serdes serdes)
      : consumer_(*ends.consumer),
        target_(ends.target),
        program_(ends.program),
        downstream_(program_ != nullptr ? static_cast<Downstream*>(program_) : target_),
        file_(target_ != nullptr ? target_->resume_file() : nullptr),
        ends_(ends),
        run_(run),
        options_(options),
        common_(common),
        filter_(filter),
        printer_(printer),
        decoder_(std::move(serdes), filter, options.read.group.bad_records, *common.account),
        output_(::isatty(STDOUT_FILENO) == 1 && !options.read.raw),
        pacer_(options.speed) {
    if (options.read.unbuffered) output_.write_directly();
  }

  struct Outcome {
    std::vector<Error> errors;
    int status = status::kOk;  ///< of what is reported already
  };
  [[nodiscard]] Outcome run();
  /// With a program, before run().
  schema::SerdeOptions result_schemas;

 private:
  enum class Flow { kOn, kStop };
  enum class Phase : std::uint8_t {
    kOpening,  ///< nothing is sent or saved; then kCopying
    kCopying,  ///< ReplaySource::done counts; then kDone, unless a signal or an error stops it
    kDone,     ///< all that was asked for is sent
  };

  [[nodiscard]] Result<void> work();
  [[nodiscard]] Result<void> pin_time_range();
  [[nodiscard]] Result<void> add_sources();
  [[nodiscard]] Result<std::string> change_in(ReplaySource& source,
                                              const InputProgress::Source& saved);
  [[nodiscard]] Result<void> resume_source(ReplaySource& source);
  [[nodiscard]] Result<void> add_targets();
  [[nodiscard]] Result<void> count_target_losses(
      const std::map<TopicPartition, TargetProgress::End>& saved);
  [[nodiscard]] Result<TopicInfo> find_or_create(const std::string& name);
  void advise_of_retention();
  [[nodiscard]] Result<TopicInfo> grow(TopicInfo topic, std::int32_t partitions);
  [[nodiscard]] Result<PartitionRule> rule_for(const TopicInfo& target);
  [[nodiscard]] PartitionerKind key_hash();
  [[nodiscard]] Result<void> open_targets();
  [[nodiscard]] Result<void> start_program();
  [[nodiscard]] Result<void> poll_program();
  [[nodiscard]] Result<void> feed_program(ReplaySource& source, const RecordView& shown,
                                          const BadRecord* bad);
  void track_ranges();
  void note_ranges();
  void warn_of_changed_offsets();
  [[nodiscard]] Result<void> move_groups();
  [[nodiscard]] Result<void> announce_pace();
  [[nodiscard]] bool stops_for_partitions();
  [[nodiscard]] Result<void> replay();
  [[nodiscard]] Result<void> copy();
  [[nodiscard]] Result<void> copy_rounds();
  [[nodiscard]] Result<void> choose_ends();
  [[nodiscard]] Result<bool> needs_another_round(int round, std::int64_t began_ms);
  [[nodiscard]] Result<void> leave_out(const std::string& topic, Error error);
  [[nodiscard]] Result<TopicInfo> lift_limits(const TopicInfo& source, TopicInfo copy);
  [[nodiscard]] Result<void> follow_limits(const ReplaySource& source);
  [[nodiscard]] Result<void> close_transactions();
  [[nodiscard]] std::string missing_results(const GroupRecord& group) const;
  [[nodiscard]] Result<GroupOffsets> covered_offsets();
  [[nodiscard]] Result<bool> copy_source(VerbatimCopy& copy, ReplaySource& source, bool first);
  [[nodiscard]] bool needs_merge() const;
  [[nodiscard]] Result<PartitionReader*> next_in_order();
  [[nodiscard]] Result<PartitionReader*> next_in_turn();
  [[nodiscard]] Result<Flow> await_records();
  [[nodiscard]] Result<void> tend(bool caught_up);
  void note_input(const ReplaySource& source);
  void rest();
  [[nodiscard]] Result<void> drop_deleted(const std::string& topic);
  [[nodiscard]] Result<void> sync_source();
  [[nodiscard]] Result<void> load_source_ends();
  [[nodiscard]] Result<void> checkpoint(Producer::Save save = Producer::Save::kBeside);
  [[nodiscard]] Result<Flow> handle(ReplaySource& source);
  [[nodiscard]] Result<Flow> wait_until_due(const RecordView& record);
  [[nodiscard]] Result<Flow> end_block();
  [[nodiscard]] Result<Flow> wait(std::int64_t due);
  [[nodiscard]] Result<bool> emit(ReplaySource& source, const RecordView& record,
                                  PartitionId partition);
  [[nodiscard]] Result<void> open_dead_letters();
  [[nodiscard]] Result<void> set_aside(ReplaySource& source, const RecordView& record, Error why);
  [[nodiscard]] Result<bool> push_out();
  [[nodiscard]] Result<void> look_after(std::int64_t now, bool caught_up = false);
  [[nodiscard]] std::int64_t checkpoint_wait_ns(std::int64_t now, bool caught_up) const {
    return policy_.wait_ms(now / kNanosPerMs, caught_up) * kNanosPerMs;
  }
  [[nodiscard]] Result<Admin*> target_admin();
  [[nodiscard]] bool full() const { return left_ && *left_ <= 0; }
  [[nodiscard]] std::string target_name(const std::string& topic) const {
    return options_.to_topic.value_or(topic);
  }
  [[nodiscard]] Account& account() const { return *common_.account; }
  void show_progress();
  [[nodiscard]] Result<void> store_rest();
  [[nodiscard]] Error with_first_unstored(Error error) const;

  Consumer& consumer_;
  Producer* const target_;
  ProgramStage* const program_;
  Downstream* const downstream_;  ///< the program if there is one, else the target
  ResumeFile* const file_;        ///< the target's, with --resume
  ReplayEnds& ends_;
  ReplayRun& run_;
  const ReplayOptions& options_;
  const Common& common_;
  const RecordFilter& filter_;
  const Printer& printer_;
  RecordDecoder decoder_;
  ProgramText program_text_{printer_, options_.read};
  RecordShaper shaper_{options_.read.group.shape, nullptr, common_.reporter};  ///< of plain copies
  Output output_;
  Pacer pacer_;
  CommitPolicy policy_ =
      CommitPolicy::for_checkpoints(options_.read.follow, options_.read.group.commit_linger_ms);
  std::map<std::string, PartitionRule> rules_;  ///< by target topic; addresses stay
  std::map<std::string, UnseenRestores> source_restores_;
  std::list<ReplaySource> sources_;         ///< the same
  std::unique_ptr<Admin> admin_;            ///< of the target
  std::unique_ptr<Producer> dead_letters_;  ///< at the source
  std::unique_ptr<GroupMover> groups_;
  GroupMover::Notes notes_;             ///< of the resume file, but for the ranges of `sources_`
  std::optional<SourceMoment> moment_;  ///< with --verbatim: the offsets that are to be saved next
  bool committed_late_ = false;         ///< a provisional marker has committed a transaction
  std::list<ReplaySource>::iterator turn_;
  std::int64_t turn_end_ = -1;  ///< in PartitionReader::bytes(); -1: the turn has not begun
  OriginHeaders origin_headers_;
  std::string piece_;                 ///< of the output
  std::optional<std::int64_t> left_;  ///< of --count
  std::int64_t records_seen_ = 0;     ///< by the last wait
  std::int64_t open_since_ns_ = 0;    ///< of the oldest record that is not pushed out; 0: none
  std::int64_t synced_ns_ = 0;
  std::int64_t next_groups_ns_ = 0;
  std::int64_t next_backlog_ns_ = 0;
  std::int64_t last_record_ns_ = 0;
  std::int64_t looks_ = 0;
  bool changed_ = false;  ///< since the last sync
  Phase phase_ = Phase::kOpening;
  bool partitions_due_ = false;  ///< stops_for_partitions() is to be asked before the next record
  bool stored_some_ = false;     ///< since the last round
  bool unsettled_ = false;       ///< the last checkpoint may still be under way
};

}  // namespace spool
