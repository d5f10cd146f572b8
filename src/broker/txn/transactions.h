#pragma once
/// The coordinator of transactions, as its clients see Kafka's (KIP-98, 360, 447, 588, 890). It
/// knows no socket, clock, thread or file: it is told what happened and when, and answers with
/// actions, which the server does in their order.
///
/// For each transactional id one thing happens at a time. What comes while a record is being stored
/// or markers are being written waits for that, where a broker of Kafka would tell the client to
/// come back later; when a disk refuses, all that waits is told so.
///
/// A step counts when its record is on disk: a producer is told of its epoch, may write to a
/// partition, and hears that its transaction was committed only then. A new epoch is never given
/// for a step that could not be stored.
///
/// Two ways of ending are served side by side. With EndTxn version 5 the epoch rises at each end,
/// so that nothing late of one transaction can get into the next one; before, it stays.

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/txn/txn_events.h"

namespace spool::broker {

/// Not thread-safe.
class Transactions {
 public:
  explicit Transactions(const TxnConfig& config) : config_(config) {}

  /// A record of the log, at the start; the newest one of each id. One that was being ended is
  /// ended now.
  void load(const std::string& id, TxnRecord record, TxnTime now, TxnActions& out);
  /// Forgets all. What is said of a ticket from before counts for nothing.
  void unload();

  /// Whether the init may need a producer id that was never given. Without one it is told to come
  /// again then, for getting one may take long.
  [[nodiscard]] bool needs_id(const TxnInit& event) const;
  void take(TxnEvent event, TxnTime now, TxnActions& out);

  void stored(TxnTicket ticket, bool ok, TxnTime now, TxnActions& out);
  void written(TxnTicket ticket, TxnActions& out);
  /// When not `ok`, they are written again later, all of them.
  void marked(TxnTicket ticket, bool ok, TxnTime now, TxnActions& out);

  /// When to call on_time().
  [[nodiscard]] std::optional<TxnTime> next_deadline() const;
  void on_time(TxnTime now, TxnActions& out);

  /// As of the last record that is on disk; nullptr when the id is not known.
  [[nodiscard]] const TxnRecord* find(std::string_view id) const;
  void each(const std::function<void(const std::string& id, const TxnRecord&)>& call) const;
  /// Aborts where something contradicts itself; for tests.
  void check() const;

 private:
  enum class Phase { kIdle, kStoring, kMarking, kPausing };
  enum class FenceCause { kInit, kTimeout };
  struct Entry {
    TxnRecord record;
    /// The previous ID and epoch, if their producer itself asked for the present ones.
    std::optional<TxnProducer> reinitialized;
    Phase phase = Phase::kIdle;
    TxnTicket ticket = 0;           ///< that is awaited
    std::optional<TxnRecord> next;  ///< while storing; none: the id is being forgotten
    std::optional<TxnProducer> next_reinitialized;
    std::optional<TxnReply> reply;      ///< when the step is done
    std::vector<TopicPartition> admit;  ///< when it is stored
    std::list<TxnEvent> waiting;        ///< an empty deque would allocate
    std::optional<TxnTime> not_before;  ///< after a failure
    std::optional<TxnTime> wake_at;     ///< as wakes_ has it
  };
  using Map = std::map<std::string, Entry, std::less<>>;

  void handle(Entry& entry, const std::string& id, TxnInit& event, TxnTime now, TxnActions& out);
  void handle(Entry& entry, const std::string& id, TxnAdd& event, TxnTime now, TxnActions& out);
  void handle(Entry& entry, const std::string& id, TxnEnd& event, TxnTime now, TxnActions& out);
  [[nodiscard]] kafka::ErrorCode end(Entry& entry, const std::string& id, const TxnEnd& event,
                                     TxnTime now, TxnActions& out);
  void store(Entry& entry, const std::string& id, std::optional<TxnRecord> next, TxnTime now,
             TxnActions& out);
  void begin_markers(Entry& entry, const std::string& id, TxnActions& out);
  [[nodiscard]] kafka::ErrorCode resume_after_timeout(Entry& entry, const std::string& id,
                                                      const TxnEnd& event, TxnTime now,
                                                      TxnActions& out);
  void fence(Entry& entry, const std::string& id, FenceCause cause, TxnTime now, TxnActions& out);
  void refuse_waiting(Entry& entry, kafka::ErrorCode error, TxnActions& out);
  /// Goes on with what waits, and sets the timer.
  void settle(Map::iterator it, TxnTime now, TxnActions& out);
  void arm(Map::iterator it);
  [[nodiscard]] std::optional<TxnTime> due(const Entry& entry) const;
  [[nodiscard]] Map::iterator of_ticket(TxnTicket ticket, Phase phase);

  TxnConfig config_;
  TxnTicket last_ticket_ = 0;
  Map entries_;
  std::unordered_map<TxnTicket, std::string> tickets_;
  std::set<std::pair<TxnTime, std::string>> wakes_;
};

}  // namespace spool::broker
