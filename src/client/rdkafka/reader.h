#pragma once
/// Partitions of a cluster that one process reads by itself, without a group.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/rdkafka/client.h"
#include "record/record.h"

namespace spool::remote {

/// What a message is, for who reads partitions.
enum class Arrival : std::uint8_t {
  kRecord,
  kEnd,      ///< of the partition, for now; `offset` is the next one to come
  kGone,     ///< the offset that was to be read is not there any more, or not yet
  kProblem,  ///< anything else; see problem_of()
};
[[nodiscard]] Arrival arrival_of(const rd_kafka_message_t& message);
[[nodiscard]] Error problem_of(const Rdkafka& rd, const rd_kafka_message_t& message);

/// A message as our formatters take records. Borrows from the message.
class MessageView {
 public:
  explicit MessageView(const Rdkafka& rd) : rd_(rd) {}
  /// Valid until the next call. Asking for headers costs an allocation even if there are none.
  [[nodiscard]] const RecordView& of(const rd_kafka_message_t& message, bool with_headers);
  /// Of the last message: its time is the broker's.
  [[nodiscard]] bool append_time() const { return append_time_; }

 private:
  const Rdkafka& rd_;
  RecordView record_;
  std::vector<HeaderView> headers_;
  bool append_time_ = false;
};

/// From 2.4 on, librdkafka may corrupt its metadata cache and crash when a topic's id changes (seen
/// in 2.8; librdkafka issue 4964). Such an instance is replaced once one of its topics is deleted.
[[nodiscard]] inline bool caches_topic_ids(const Client& client) {
  return client.rd().version() >= 0x020400ff;
}

/// Sets the guarantees of every consumer, and defaults that bound the memory for `partitions`.
void configure_consumer(Client::Options& client, bool read_committed, std::size_t partitions);

/// For one thread.
class Reader {
 public:
  struct Options {
    Client::Options client;
    bool read_committed = true;
    std::size_t partitions = 1;  ///< about so many share the memory
    /// So long a server waits for more at an end; what it is asked next waits behind that.
    int wait_ms = 500;
  };
  [[nodiscard]] static Result<std::unique_ptr<Reader>> open(Options options);
  ~Reader();
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  [[nodiscard]] Client& client() { return *client_; }

  /// Begins to read a partition; its messages come with `lane`. `alone`: they are asked for by
  /// next_of(), else they come to poll().
  [[nodiscard]] Result<void> start(const TopicPartition& at, Offset from, int lane, bool alone);
  /// Nothing more comes of it.
  void stop(const TopicPartition& at);

  /// Hands over what is there; never waits. What the handler gets is gone when it returns. The
  /// number of messages.
  using Handler = std::function<void(const rd_kafka_message_t& message, int lane)>;
  int poll(const Handler& handler);
  /// Readable when poll() has something to do.
  [[nodiscard]] int wake_fd() const { return wake_fd_; }
  void clear_wake() const;

  using Message = std::unique_ptr<rd_kafka_message_t, void (*)(rd_kafka_message_t*)>;
  /// The next message of a partition that was started alone; null when none comes within the time.
  [[nodiscard]] Message next_of(const TopicPartition& at, int timeout_ms);
  /// Once its queue has been full, librdkafka 2.0 fetches again only after a second, unless it has
  /// another request for that broker. This sends one.
  void wake_broker(const TopicPartition& at, int timeout_ms);

 private:
  struct Topic {
    rd_kafka_topic_t* handle = nullptr;
    std::vector<int> lanes;  ///< by partition; -1: not read
  };
  explicit Reader(std::unique_ptr<Client> client)
      : client_(std::move(client)), rd_(client_->rd()) {}
  [[nodiscard]] Result<Topic*> topic(const std::string& name);
  static void on_message(rd_kafka_message_t* message, void* opaque);

  std::unique_ptr<Client> client_;
  const Rdkafka& rd_;
  rd_kafka_queue_t* queue_ = nullptr;
  int wake_fd_ = -1;
  std::map<std::string, Topic, std::less<>> topics_;
  std::map<const rd_kafka_topic_t*, const Topic*> by_handle_;
  const Handler* handler_ = nullptr;         ///< during poll()
  const rd_kafka_topic_t* last_ = nullptr;   ///< messages mostly are of the topic of the last one
  const std::vector<int>* lanes_ = nullptr;  ///< of that
};

}  // namespace spool::remote
