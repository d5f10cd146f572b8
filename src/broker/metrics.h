#pragma once
/// What is counted while requests are served, and how Prometheus reads it. Names and meanings are
/// those under which Kafka's own metrics and the lag of its groups are commonly exported, so that
/// dashboards made for Kafka show something.

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/metrics_text.h"
#include "base/uuid.h"
#include "protocol/api.h"

namespace spool::broker {

/// Of one partition, since the server began.
struct Traffic {
  std::atomic<std::int64_t> bytes_in{0};
  std::atomic<std::int64_t> records_in{0};
  std::atomic<std::int64_t> bytes_out{0};
};

/// How long requests took, by what they asked for. Thread-safe.
class RequestTimes {
 public:
  /// Upper bounds of the buckets in microseconds.
  static constexpr std::array<std::int64_t, 14> kBounds{
      500,     1'000,   2'500,   5'000,     10'000,    25'000,    50'000,
      100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000};
  struct Api {
    std::array<std::atomic<std::int64_t>, kBounds.size() + 1> buckets{};
    std::atomic<std::int64_t> sum_us{0};
  };

  /// Monotonic.
  [[nodiscard]] static std::int64_t now_us() {
    using namespace std::chrono;
    return duration_cast<microseconds>(steady_clock::now().time_since_epoch()).count();
  }
  void note(kafka::ApiKey key, std::int64_t us);
  /// nullptr for a key that is not counted.
  [[nodiscard]] const Api* find(kafka::ApiKey key) const;

 private:
  std::array<Api, 128> apis_{};
};

class Broker;

/// Collects what there is; one call at a time. Reads folders, so that it belongs on a worker.
class MetricsReader {
 public:
  explicit MetricsReader(Broker& broker) : broker_(broker) {}
  [[nodiscard]] std::string read();
  /// What can be told without the disk or a partition. Any thread.
  [[nodiscard]] std::string read_without_disk() const;

 private:
  struct Ends {
    std::optional<Uuid> topic;  ///< another one may have got its name
    Offset start;
    Offset end;
    std::int64_t bytes = 0;
  };
  using Where = std::pair<std::string, std::int32_t>;
  void read_partitions();
  void write_topics(MetricsText& out) const;
  void write_partitions(MetricsText& out) const;
  void write_groups(MetricsText& out) const;
  void write_requests(MetricsText& out) const;
  void write_readiness(MetricsText& out) const;
  void write_health(MetricsText& out) const;
  void write_server(MetricsText& out) const;

  Broker& broker_;
  std::map<Where, Ends> partitions_;
};

}  // namespace spool::broker
