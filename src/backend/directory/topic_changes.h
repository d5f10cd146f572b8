#pragma once
/// Changes of a directory's topics, by whoever can make them: this process, or the spool server
/// that has the directory.

#include <cstdint>
#include <string>

#include "backend/directory/dir_server.h"
#include "log/deletion/trim.h"
#include "store/store.h"

namespace spool::client {

/// One thread at a time. Each call does what the one of Store or trim.h does, and fails as that
/// does; a change is made once, also when a server goes in the middle of it. Errc::kConflict for
/// what the server that has the directory cannot do.
class TopicChanges {
 public:
  /// `store` is open for writing, and borrowed.
  TopicChanges(Store& store, const Connection::Options& options)
      : store_(store), give_up_(options.give_up), line_(store.root(), options) {}

  [[nodiscard]] Result<TopicInfo> create(const std::string& name, std::int32_t partitions,
                                         std::int32_t replicas, const TopicConfig& config);
  /// The broker's part of create(). With -1 for `replicas`, the broker chooses.
  [[nodiscard]] static Result<void> ask_create(Connection& server, const std::string& name,
                                               std::int32_t partitions, std::int32_t replicas,
                                               const TopicConfig& config, bool validate_only);
  [[nodiscard]] Result<TopicInfo> alter(const std::string& name, const TopicChange& change);
  [[nodiscard]] Result<void> remove(const TopicInfo& topic);
  [[nodiscard]] Result<TrimResult> trim(const PartitionPlace& place, Offset target,
                                        TrimBelowStart below);
  /// Returns what `here` returns, or the broker's answer to `request`; see tier/broker_request.h.
  [[nodiscard]] Result<std::string> tier(const std::function<Result<std::string>()>& here,
                                         const std::string& request);

 private:
  template <class Here, class There>
  [[nodiscard]] auto by_owner(Here here, There there) -> decltype(here());
  [[nodiscard]] Result<void> ask_configs(Connection& server, const std::string& name,
                                         const TopicConfig& before, const TopicConfig& after);
  [[nodiscard]] Result<void> ask_partitions(Connection& server, const std::string& name,
                                            std::int32_t partitions);
  [[nodiscard]] Result<void> ask_remove(Connection& server, const TopicInfo& topic);
  [[nodiscard]] Result<Offset> ask_trim(Connection& server, const PartitionPlace& place,
                                        Offset target);

  Store& store_;
  const std::function<bool()> give_up_;
  Line line_;
};

}  // namespace spool::client
