#pragma once
/// Where the topics are: a directory or a Kafka cluster. Commands work through this interface and
/// do not know which. A directory that a broker serves is a state of the directory backend, and can
/// change while a command runs.

#include <memory>
#include <string>

#include "base/result.h"

namespace spool {

class Admin;
class Consumer;
class Producer;
class Store;
struct ConsumerOptions;
struct ProducerOptions;

/// For one thread. It must outlive what it creates.
class Backend {
 public:
  virtual ~Backend() = default;

  // Each fails with Errc::kUsage for an option that the backend cannot honour.
  [[nodiscard]] virtual Result<std::unique_ptr<Consumer>> consumer(const ConsumerOptions&) = 0;

  [[nodiscard]] virtual Result<std::unique_ptr<Producer>> producer(const ProducerOptions&) = 0;

  [[nodiscard]] virtual Result<std::unique_ptr<Admin>> admin() = 0;

  /// For the commands that work on segment files; null for a cluster.
  [[nodiscard]] virtual Store* store() = 0;
  /// Empty where there is none, as for a directory that is not served.
  [[nodiscard]] virtual Result<std::string> cluster_id() = 0;
  /// Where to keep unnamed temporary files.
  [[nodiscard]] virtual std::string scratch_dir() const = 0;
};

}  // namespace spool
