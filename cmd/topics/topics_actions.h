#pragma once
/// The actions of `spool topics`. A new one is a function here, a line in the table of topics.cc,
/// and its name at the options that it takes in option_tables.cc.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/context.h"
#include "cli/offset_spec.h"
#include "cli/options.h"
#include "client/open_transactions.h"
#include "format/table.h"
#include "store/store.h"

namespace spool {

/// What an action is called with: its options make sense for it, its words are not looked at yet.
struct TopicsCall {
  const Args& args;
  const Common& common;
  std::vector<std::string> words;  ///< behind the action
  TableFormat format = TableFormat::kText;
};

/// Each says what is wrong on stderr and gives the exit status.
[[nodiscard]] int topics_list(const TopicsCall& call);
[[nodiscard]] int topics_create(const TopicsCall& call);
[[nodiscard]] int topics_describe(const TopicsCall& call);
[[nodiscard]] int topics_describe_cluster(const TopicsCall& call);
[[nodiscard]] int topics_alter(const TopicsCall& call);
[[nodiscard]] int topics_delete(const TopicsCall& call);
[[nodiscard]] int topics_trim(const TopicsCall& call);
[[nodiscard]] int topics_offsets(const TopicsCall& call);
[[nodiscard]] int topics_verify(const TopicsCall& call);
[[nodiscard]] int topics_repair(const TopicsCall& call);
[[nodiscard]] int topics_compact(const TopicsCall& call);
[[nodiscard]] int topics_dump(const TopicsCall& call);
[[nodiscard]] int topics_abort(const TopicsCall& call);

// What they share.

/// The topics that the words choose: by name, or with --regex by pattern; all of them where there
/// are no words. Internal topics only by name or with --internal. A name that is not there is said,
/// and `missing` becomes the status for that. Errc::kUsage for a pattern that is none.
[[nodiscard]] Result<std::vector<TopicInfo>> choose_topics(Store& store, const TopicsCall& call,
                                                           int& missing);

/// The topics of a directory or a cluster.
struct TopicsAt {
  std::function<Result<TopicInfo>(const std::string& name)> find;
  std::function<Result<std::vector<TopicInfo>>()> list;
};
[[nodiscard]] Result<std::vector<TopicInfo>> choose_topics(const TopicsAt& at,
                                                           const TopicsCall& call, int& missing);
[[nodiscard]] Result<std::vector<TopicInfo>> choose_each(const TopicsAt& at, const TopicsCall& call,
                                                         int& missing);
/// The action that was named, if it takes the options that were given. Errc::kUsage.
[[nodiscard]] Result<std::string_view> topics_action(const Args& args);

/// The change that alter's options ask for.
[[nodiscard]] Result<TopicChange> read_change(const Args& args);
/// -o of trim: one offset or time.
[[nodiscard]] Result<Bound> read_trim_bound(const Args& args, TimestampMs now);
/// --at of offsets: a time, start or end; end where it is missing.
[[nodiscard]] Result<Bound> read_at(const Args& args, TimestampMs now);

/// The same for what acts on each topic by itself: what is not there is said, unless --if-exists
/// was given, and `missing` becomes that status; the others are still chosen. A pattern must match.
[[nodiscard]] Result<std::vector<TopicInfo>> choose_each(Store& store, const TopicsCall& call,
                                                         int& missing);

/// What alter --dry-run prints.
class AlterPlan {
 public:
  void add(const std::string& topic, std::size_t partitions, const std::string& configs);
  [[nodiscard]] int print(TableFormat format) const;

 private:
  std::string text_;
  Table table_{{"topic", "partitions", "configs"}, {}};
};
/// What delete --dry-run prints.
[[nodiscard]] int print_deleted(const std::vector<TopicInfo>& topics, TableFormat format);

/// What describe and abort say of open transactions.
[[nodiscard]] Table open_transactions_table(const std::vector<client::OpenTransaction>& open,
                                            bool as_text);
/// Errc::kUsage for what abort cannot do.
[[nodiscard]] Result<void> check_abort(const TopicsCall& call);
/// What abort does with those that are open: shows them, asks, and has `end` end each.
[[nodiscard]] int abort_transactions(
    const TopicsCall& call, std::vector<client::OpenTransaction> open,
    const std::function<Result<void>(const client::OpenTransaction&)>& end);

/// "NAME=VALUE,NAME=VALUE" of what is set.
[[nodiscard]] std::string config_text(const TopicConfig& config);

/// A usage error says where the help is, any other one only what it is; the exit status.
[[nodiscard]] int report_topics_error(const Error& error);

/// Tells of the topics of a directory where their replicas are. False where only its server knows
/// that, as one of several nodes, and does not run.
[[nodiscard]] bool tell_replicas(const LogEnv& env, std::vector<TopicInfo>& topics);

/// "1,2,3".
[[nodiscard]] std::string numbers(const std::vector<std::int32_t>& all);

}  // namespace spool
