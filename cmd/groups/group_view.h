#pragma once
/// What `groups` shows: committed offsets beside the ends of the partitions, and who reads them.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "group/membership.h"
#include "group/offset_store.h"
#include "store/store.h"

namespace spool {

/// `T`, `T:P` or `T:0,2,4-7`.
struct TopicChoice {
  std::string topic;
  std::optional<std::vector<PartitionId>> partitions;
};
/// Errc::kUsage.
[[nodiscard]] Result<std::vector<TopicChoice>> parse_topic_choices(
    const std::vector<std::string>& texts);
/// Without choices everything is chosen.
[[nodiscard]] bool is_chosen(const std::vector<TopicChoice>& choices, const TopicPartition& at);

struct OffsetRow {
  TopicPartition at;
  std::optional<Offset> committed;
  std::optional<Offset> log_start;  ///< unset: the topic is not there any more
  std::optional<Offset> log_end;
  std::optional<std::int64_t> lag;  ///< where nothing is committed: all records
  std::optional<Error> unknown;     ///< why nobody can say where the log ends
  const LiveMember* member = nullptr;
};

struct GroupView {
  std::string name;
  GroupRecord record;
  std::vector<LiveMember> members;  ///< one for each topic that a process reads
  std::string told_state = {};      ///< what a server says, where it has members of the group
  [[nodiscard]] std::size_t member_count() const;
  /// Kafka's names: Stable with members, Empty without.
  [[nodiscard]] std::string state() const {
    if (members.empty()) return "Empty";
    return told_state.empty() ? "Stable" : told_state;
  }
};

/// "CLIENT-PID", and of those that came over the network what the group calls them.
[[nodiscard]] std::string member_name(const LiveMember& member);
/// "process 123, process 124, CLIENT at HOST", each once.
[[nodiscard]] std::string member_names(const std::vector<LiveMember>& members);

/// What a group has committed; nullopt where that is nothing, for a group begins with its first
/// commit. A server leaves a record of each that ever had a member.
[[nodiscard]] Result<std::optional<GroupRecord>> committed_by(OffsetStore& offsets,
                                                              const std::string& name);

/// All groups that have an offset or a member here, by name. For commands GroupBook knows those of
/// a server too.
[[nodiscard]] Result<std::map<std::string, GroupView>> view_groups(Store& store,
                                                                   OffsetStore& offsets);
/// One; nullopt when there is none of this name.
[[nodiscard]] Result<std::optional<GroupView>> view_group(Store& store, OffsetStore& offsets,
                                                          const std::string& name);

/// Ends of partitions, each looked at once.
class LogEnds {
 public:
  explicit LogEnds(Store& store) : store_(&store) {}
  virtual ~LogEnds() = default;
  LogEnds(const LogEnds&) = delete;
  LogEnds& operator=(const LogEnds&) = delete;
  struct Ends {
    Offset start;
    Offset end;
  };
  /// nullopt when the topic or partition is not there.
  [[nodiscard]] virtual Result<std::optional<Ends>> of(const TopicPartition& at);
  /// nullptr when it is not there.
  [[nodiscard]] virtual Result<const TopicInfo*> topic(const std::string& name);
  /// The first record at or after a time, else the end. Only for a partition that is there.
  [[nodiscard]] virtual Result<Offset> at_time(const TopicPartition& at, TimestampMs time);

 protected:
  LogEnds() = default;  ///< for those that look elsewhere, and override all of the above

 private:
  Store* const store_ = nullptr;
  std::map<std::string, std::optional<TopicInfo>> topics_;
  std::map<TopicPartition, std::optional<Ends>> ends_;
};

/// The partitions that a group has an offset of, reads, or has not begun to read although they hold
/// records of its topics; of the topics in `choices`, all. The rows borrow `group`.
[[nodiscard]] Result<std::vector<OffsetRow>> offset_rows(LogEnds& ends, const GroupView& group,
                                                         const std::vector<TopicChoice>& choices);

/// Where `groups list` and `describe` look.
class GroupSource {
 public:
  virtual ~GroupSource() = default;
  /// All groups that have an offset, a group record or a member, by name.
  [[nodiscard]] virtual Result<std::map<std::string, GroupView>> view_all() = 0;
  /// One; nullopt when there is none of this name.
  [[nodiscard]] virtual Result<std::optional<GroupView>> view(const std::string& name) = 0;
  [[nodiscard]] virtual std::unique_ptr<LogEnds> ends() = 0;
};

}  // namespace spool
