#pragma once
/// Fetches for all partitions that are being read through one session, with one request for each
/// broker. While the caller works on one response, the next is on its way.

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/cluster/session.h"
#include "kafka/messages/fetch.h"

namespace spool::remote {

/// How a partition is read, which decides how much is fetched ahead.
enum class Reading : std::uint8_t {
  kInOrder,  ///< one partition after the other
  kBeside,   ///< together with others, as in a merge
  kInTurns,  ///< together with others, and without blocking: FetchGroup::poll() fetches
};

/// For the session's thread.
class FetchGroup {
 public:
  static constexpr std::int32_t kRequestBytesMax = std::int32_t{4} << 20;

  struct Aborted {
    Offset first;
    std::int64_t producer_id = -1;
    auto operator<=>(const Aborted&) const = default;
  };
  /// What one response had for one partition.
  struct Chunk {
    Buffer memory;
    Bytes records;
    Offset from;
    std::set<Aborted> aborted;
    std::int64_t arrived_ms = 0;
  };
  struct Stream {
    TopicPartition at;
    std::optional<Uuid> topic_id;
    Offset next;   ///< after the last chunk
    Offset until;  ///< nothing is asked for from here on
    Reading reading = Reading::kInOrder;
    bool read_committed = true;
    std::int32_t bytes_max = kRequestBytesMax;  ///< of a chunk, unless a batch is larger

    std::deque<Chunk> chunks = {};
    // As of the last response.
    Offset stable{-1};
    Offset high_watermark{-1};
    int empty_replies = 0;  ///< in a row, although it had the first claim to the space
    kafka::ErrorCode error = kafka::ErrorCode::kNone;  ///< follows the chunks; the owner clears it
    bool evicted = false;  ///< its chunks were not taken; the owner clears it to get more

    // The group's.
    std::int32_t bytes_least = 0;
    std::optional<std::int32_t> asked_at = {};  ///< the node that owes a response
    std::list<Stream*>::iterator place = {};
  };

  explicit FetchGroup(Session& session) : session_(session) {}

  void add(Stream& stream);
  void remove(Stream& stream);
  /// Waits for one response that covers the stream. Errc::kUnreachable calls for
  /// Session::recover().
  [[nodiscard]] Result<void> fetch(Stream& stream);
  [[nodiscard]] Chunk take(Stream& stream);
  /// For a give_up callback: whether a response is arriving, or a quota's pause is being kept.
  [[nodiscard]] bool progressing() const {
    return throttled_ || (receiving_ != nullptr && receiving_->readable());
  }

  /// Takes the responses that have come, and sends the requests that are due. A failure becomes the
  /// error of the streams that it concerns.
  void poll();
  /// Adds the descriptors to wait for before the next poll(), and returns for how long at most.
  [[nodiscard]] std::int64_t prepare_wait(std::vector<pollfd>& fds) const;
  /// Drops the connections, and the errors that another try may cure.
  void disconnect();

 private:
  using Streams = std::map<TopicPartition, Stream*>;
  struct Link {
    std::unique_ptr<client::Connection> connection;
    Streams asked;  ///< by the outstanding request; a stream that was removed is null
    const Stream* first = nullptr;
    std::int64_t overdue_ms = 0;
    std::int64_t not_before_ms = 0;  ///< after a throttled response or a failure
  };

  [[nodiscard]] bool is_hungry(const Stream& stream) const;
  [[nodiscard]] Result<std::int32_t> leader_of(const Stream& stream);
  [[nodiscard]] Result<void> ask(Stream* first, std::optional<std::int32_t> needed_at);
  [[nodiscard]] Result<void> send(std::int32_t node, const std::vector<Stream*>& streams,
                                  std::int32_t wait_ms);
  [[nodiscard]] Result<void> receive(Link& link);
  void deliver(Link& link, Stream& stream, const kafka::FetchResponse::Partition& row,
               std::size_t response_bytes);
  void drop(Link& link, kafka::ErrorCode error);
  void evict(Stream& stream);

  Session& session_;
  std::list<Stream*> streams_;  ///< in the order in which they get a response's space
  std::map<std::int32_t, Link> links_;
  std::size_t queued_bytes_ = 0;
  std::int32_t share_bytes_ = 0;  ///< for each stream that is read together with others
  std::int32_t request_bytes_ = std::int32_t{64} << 10;  ///< grows, as a few records may do
  const client::Connection* receiving_ = nullptr;
  bool throttled_ = false;
  std::int64_t taken_ms_ = 0;
  bool may_ask_ = false;  ///< a stream or a link has become free since ask()
};

}  // namespace spool::remote
