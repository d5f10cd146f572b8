#pragma once
/// What the handles from one spool_open() share.

#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "backend/directory/directory_backend.h"
#include "backend/worker.h"
#include "base/reporter.h"
#include "group/offset_store.h"

namespace spool::api {

/// Thread-safe.
class Directory {
 public:
  using Callback = std::function<void(const std::string&)>;

  [[nodiscard]] static Result<std::shared_ptr<Directory>> open(const std::string& path,
                                                               bool writable, bool create);

  /// Each backend has its own descriptors, so its locks exclude others as those of a process do.
  /// It must not outlive the Directory.
  [[nodiscard]] Result<std::unique_ptr<Backend>> backend(bool writing);
  [[nodiscard]] const std::string& root() const { return root_; }

  void set_notice(Callback notice);
  /// Passes advice and higher levels to that callback, one line each. Must not outlive the
  /// Directory.
  [[nodiscard]] Reporter reporter();
  void notify(const std::string& message);

 private:
  [[nodiscard]] Store::Options store_options();
  void schedule_upkeep(const LogEnv& env, const PartitionPlace& place);
  void report_exception();
  void unschedule(const TopicPartition& at);
  [[nodiscard]] Result<void> run_upkeep(const TopicPartition& at);

  std::string root_;
  std::string home_;
  bool any_fs_ = false;
  bool writable_ = false;
  SystemClock clock_;
  std::mutex notice_mutex_;
  Callback notice_;
  std::mutex scheduled_mutex_;
  std::set<TopicPartition> scheduled_;
  Worker upkeep_;  ///< last, because its jobs use the members above
};

}  // namespace spool::api
