#pragma once
/// Fetches for all partitions that are being read through one session, with one request for each
/// broker. While the caller works on one response, the next is on its way.
///
/// A stream either blocks, and then its owner retries through the session, or it yields: poll()
/// then retries for it, so that one partition's outage holds up nothing else.
///
/// Each fetch has the leader's epoch. After an election, the group asks where the last epoch that
/// was read ends (KIP-320). A position passes only batches that were received, because an empty
/// response is no evidence.

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster/read_epochs.h"
#include "client/cluster/session.h"
#include "protocol/messages/fetch.h"

namespace spool::remote {

/// How a partition is read, which decides how much is fetched ahead.
enum class Reading : std::uint8_t {
  kInOrder,  ///< one partition after the other
  kBeside,   ///< together with others, as in a merge
  kInTurns,  ///< together with others, and always yielding
};

/// For the session's thread.
class FetchGroup {
 public:
  static constexpr std::int32_t kRequestBytesMax = std::int32_t{4} << 20;
  /// So many empty responses in a row are asked for in quick succession.
  static constexpr int kQuickRefetches = 12;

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
    std::int64_t connection_id = 0;
  };
  struct Stream {
    TopicPartition at;
    std::optional<Uuid> topic_id;
    Offset next;   ///< after the last chunk
    Offset until;  ///< nothing is asked for from here on
    Reading reading = Reading::kInOrder;
    bool read_committed = true;
    std::int32_t bytes_max = kRequestBytesMax;  ///< of a chunk, unless a batch is larger

    bool yields = false;
    bool upgrades = true;          ///< messages in the formats v0 and v1 become batches
    ReadEpochs* epochs = nullptr;  ///< if set, the position is checked after each election

    std::deque<Chunk> chunks = {};
    // As of the last response.
    Offset stable{-1};
    Offset high_watermark{-1};
    /// In a row, although it had the first claim to the space and no quota applied.
    int empty_replies = 0;
    std::int64_t empty_since_ms = 0;                   ///< of the first of them
    kafka::ErrorCode error = kafka::ErrorCode::kNone;  ///< follows the chunks; the owner clears it
    std::optional<Error> failure = {};                 ///< follows the chunks, and lasts
    bool evicted = false;  ///< its chunks were not taken; the owner clears it to get more

    // The group's.
    std::int32_t bytes_least = 0;
    std::optional<std::int32_t> asked_at = {};  ///< the node that owes a response
    std::list<Stream*>::iterator place = {};
    std::int32_t leader = -1;  ///< of the last request
    Epoch leader_epoch{-1};    ///< of the last request; negative if it had none
    std::optional<std::int64_t> failing_since_ms = {};
    std::optional<std::int64_t> stale_since_ms = {};  ///< the metadata has an earlier leader
    std::int64_t retry_ms = 0;
  };

  explicit FetchGroup(Session& session);

  void add(Stream& stream);
  void remove(Stream& stream);
  /// Waits for one response that covers the stream. Errc::kUnreachable calls for
  /// Session::recover().
  [[nodiscard]] Result<void> fetch(Stream& stream);
  [[nodiscard]] Chunk take(Stream& stream);
  /// Keeps the memory of a chunk that has been read for another response. New memory would cost
  /// half as much again in page faults as all the rest of a read.
  void recycle(Buffer memory);
  /// For a give_up callback: whether a response is arriving.
  [[nodiscard]] bool progressing() const { return receiving_ != nullptr && receiving_->readable(); }

  /// Gives a yielding stream the first claim to the space, and polls until it has news, for a
  /// second at most.
  void await(Stream& stream);
  /// Pauses a yielding stream and looks for its leader. An error that persists is told once.
  void retry_later(Stream& stream, const Error& why);
  /// Takes the responses that have come, and sends the requests that are due. It waits only to
  /// connect, for metadata, and for the rest of a response. Retries what may pass, except for
  /// KAFKA_STORAGE_ERROR, which the stream's owner judges.
  void poll();
  /// Adds the descriptors to wait for before the next poll(), and returns for how long at most.
  [[nodiscard]] std::int64_t prepare_wait(std::vector<pollfd>& fds) const;
  /// Drops the connections, and the errors that another try may cure.
  void disconnect();

 private:
  using Streams = std::map<TopicPartition, Stream*>;
  /// The client properties of fetching.
  struct Limits {
    std::int32_t request_bytes = kRequestBytesMax;
    std::optional<std::int32_t> partition_bytes;
    std::int32_t min_bytes = 1;
    std::optional<std::int32_t> wait_ms;
    std::size_t read_ahead_bytes = 0;
    std::int64_t silence_ms = 0;
  };
  struct Link {
    std::unique_ptr<client::Connection> connection;
    std::int64_t connection_id = 0;
    Streams asked;  ///< by the outstanding request; a stream that was removed is null
    kafka::ApiKey request = kafka::ApiKey::kFetch;  ///< or OffsetForLeaderEpoch
    const Stream* first = nullptr;
    std::int64_t sent_ms = 0;
    std::int32_t wait_ms = 0;
    std::int64_t overdue_ms = 0;
    std::int64_t not_before_ms = 0;  ///< after a throttled or empty response, or a failure
  };

  [[nodiscard]] bool is_full() const { return queued_bytes_ >= limits_.read_ahead_bytes; }
  [[nodiscard]] bool is_hungry(const Stream& stream) const;
  [[nodiscard]] Result<std::int32_t> leader_of(const Stream& stream);
  [[nodiscard]] std::int32_t wait_for_records(const std::vector<Stream*>& streams,
                                              bool complete) const;
  [[nodiscard]] Result<void> ask(Stream* first, std::optional<std::int32_t> needed_at);
  [[nodiscard]] Result<void> send(std::int32_t node, const std::vector<Stream*>& streams,
                                  std::int32_t wait_ms);
  [[nodiscard]] bool needs_epoch_check(Stream& stream, std::int32_t node);
  [[nodiscard]] Result<void> send_epoch_check(Link& link, std::int32_t node,
                                              const std::vector<Stream*>& streams);
  [[nodiscard]] Result<void> send_fetch(Link& link, std::int32_t node,
                                        const std::vector<Stream*>& streams);
  [[nodiscard]] Result<void> receive(Link& link);
  [[nodiscard]] Result<void> receive_epoch_check(Link& link);
  [[nodiscard]] Result<void> receive_fetch(Link& link);
  void deliver(Link& link, Stream& stream, const kafka::FetchResponse::Partition& row,
               std::size_t response_bytes, bool throttled);
  void note_failure(Stream& stream, const Error& why);
  void drop(Link& link, const std::optional<Error>& why = {});
  void evict(Stream& stream);
  void poll_link(Link& link);
  void refresh_leaders();
  void warn_unchecked(const Stream& stream);

  Session& session_;
  Limits limits_;
  std::list<Stream*> streams_;  ///< in the order in which they get a response's space
  std::map<std::int32_t, Link> links_;
  std::int64_t last_connection_id_ = 0;
  std::size_t queued_bytes_ = 0;
  Buffer spare_;
  std::int32_t share_bytes_ = 0;  ///< for each stream that is read together with others
  std::int32_t request_bytes_ = std::int32_t{64} << 10;  ///< grows, as a few records may do
  const client::Connection* receiving_ = nullptr;
  Stream* awaited_ = nullptr;
  std::set<std::string> doubted_topics_;  ///< whose leaders poll() is to look up
  std::int64_t refresh_ms_ = 0;           ///< not before then
  std::int64_t retry_ms_ = INT64_MAX;     ///< the earliest of the paused streams
  Outage outage_;
  bool warned_unchecked_ = false;
  std::int64_t taken_ms_ = 0;
  std::int64_t asked_ms_ = 0;  ///< of the last ask()
  bool may_ask_ = false;       ///< a stream or a link has become free since ask()
};

}  // namespace spool::remote
