#pragma once
/// Transactions of a Producer that was opened with a transactional id: what is added between
/// begin() and commit() is seen by readers of committed records as a whole, or not at all.

#include <functional>
#include <map>
#include <string>

#include "client/rdkafka/group_reader.h"
#include "client/rdkafka/producer.h"

namespace spool::remote {

inline constexpr std::string_view kUnconfirmedCommit =
    "the cluster did not confirm the commit: either all records are stored or none";

/// For the Producer's thread. Each call waits until the cluster has answered; the client's
/// give_up() ends that with Errc::kCancelled. After a failure of begin() or commit() abort() is to
/// follow, or the end of the Producer: the cluster aborts what its successor of the same id finds
/// open.
class Transactions {
 public:
  explicit Transactions(Producer& producer) : producer_(producer) {}

  /// Before anything else. On return no transaction of this id is open any more, and an earlier
  /// producer that still lives can do nothing: Errc::kFenced for that one.
  [[nodiscard]] Result<void> init();
  [[nodiscard]] Result<void> begin();
  /// How far a group has read, as a part of the transaction: it counts when that is
  /// committed, and not otherwise. Errc::kConflict when the partitions are somebody else's by now.
  [[nodiscard]] Result<void> add_offsets(const GroupCommit& commit);
  /// All that was added must be acknowledged: see Producer::finish(). After Errc::kCancelled or
  /// Errc::kUnreachable nobody knows whether it is committed.
  [[nodiscard]] Result<void> commit();
  [[nodiscard]] Result<void> abort();

  /// After commit() or abort(): whether librdkafka repeated a request whose first copy may still
  /// arrive. It keeps its epoch, so a late EndTxn would end the next transaction halfway (KIP-890),
  /// and a late TxnOffsetCommit would put old offsets into it. The Producer must then be replaced
  /// by one with the same transactional id, whose init() fences those requests.
  [[nodiscard]] bool needs_new_epoch() const;

 private:
  using Call = std::function<rd_kafka_error_t*(int timeout_ms)>;
  [[nodiscard]] Result<void> until_done(const char* what, const Call& call, Permissions needs = {});

  Producer& producer_;
};

/// After a commit(): waits until readers are shown what it brought, which a cluster does a moment
/// after it has said that the transaction is committed; for a few seconds at most, and not where
/// our own connections cannot ask. `id`: the transactional id.
void wait_until_shown(const Client::Options& options, const std::string& id, bool id_is_random);

}  // namespace spool::remote
