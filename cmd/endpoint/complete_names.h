#pragma once
/// Names out of a directory on this machine, or out of a cluster, for completions.

#include "backend/backend.h"
#include "endpoint/complete.h"

namespace spool {

/// Takes no lock and reports no error. A cluster that does not answer within 300 ms ends the
/// process with status 0.
class StoredNames : public LiveNames {
 public:
  std::vector<std::string> topics(const NamePlace& place) override;
  std::vector<std::int32_t> partitions(const NamePlace& place, const std::string& topic) override;
  std::vector<std::string> groups(const NamePlace& place) override;
  std::vector<std::string> profiles(const std::optional<std::string>& file) override;
  /// Ends the process if a cluster was asked, because librdkafka is slow to shut down.
  void exit_if_connected() const;

 private:
  /// The result of `query(admin)`, or an empty one.
  template <class Query>
  auto look_up(const NamePlace& place, const Query& query);

  std::vector<std::unique_ptr<Backend>> backends_;
  bool used_network_ = false;
};

}  // namespace spool
