#include "engine/stages/jq/jq_pool.h"

#include <condition_variable>
#include <deque>
#include <mutex>

#include "engine/stages/core/queued_record.h"

namespace spool {
namespace {

constexpr std::size_t kPiecesPerThread = 4;
constexpr std::size_t kPieceResultBytesMax = std::size_t{256} << 10;

std::size_t bytes_of(const JsonResults& results) {
  return results.text.size() + results.entries.size() * sizeof(JsonResults::Entry);
}

/// Fetches memory that another core has used last. Reading it record by record would wait for each
/// cache line in turn.
template <bool ToWrite = false>
void fetch_from_other_core(const void* data, std::size_t bytes) {
  constexpr std::size_t kCacheLine = 64;
  for (std::size_t at = 0; at < bytes; at += kCacheLine)
    __builtin_prefetch(static_cast<const char*>(data) + at, ToWrite ? 1 : 0);
}

}  // namespace

/// Holds consecutive records, and their results once a thread has evaluated them.
struct JqPool::Piece {
  static constexpr std::int32_t kNotEvaluated = -1;
  static constexpr std::int32_t kFiltered = -2;

  struct Item {
    const Sources::value_type* source;
    std::int32_t count = kNotEvaluated;  ///< The record has so many results.
  };

  Buffer records;
  std::vector<Item> items;  ///< There is one for each record.
  JsonResults results;
  bool done = false;  ///< The queue's mutex guards it.
};

/// Holds the submitted pieces in order, for any thread to evaluate. It is thread-safe.
class JqPool::Queue final : public SharedWork {
 public:
  explicit Queue(Evaluate evaluate) : evaluate_(std::move(evaluate)) {}

  void push(std::unique_ptr<Piece> piece) {
    const std::lock_guard guard(mutex_);
    piece->done = false;
    pieces_.push_back(std::move(piece));
  }
  /// Removes and returns the oldest piece. The caller evaluates pieces until that one is done.
  [[nodiscard]] std::unique_ptr<Piece> pop() {
    std::unique_lock guard(mutex_);
    while (!pieces_.front()->done)
      if (!work(guard)) done_.wait(guard);
    auto piece = std::move(pieces_.front());
    pieces_.pop_front();
    --begun_;
    return piece;
  }
  bool help() override {
    std::unique_lock guard(mutex_);
    return work(guard);
  }

 private:
  bool work(std::unique_lock<std::mutex>& guard) {
    if (begun_ == pieces_.size()) return false;
    Piece& piece = *pieces_[begun_++];
    guard.unlock();
    try {
      evaluate(piece);
    } catch (const std::bad_alloc&) {
      for (Piece::Item& item : piece.items)
        item.count = Piece::kNotEvaluated;
    }
    guard.lock();
    piece.done = true;
    done_.notify_one();
    return true;
  }

  void evaluate(Piece& piece) const {
    std::vector<HeaderView> headers;
    JsonResults one;
    JsonResults& all = piece.results;
    fetch_from_other_core(piece.records.data(), piece.records.size());
    fetch_from_other_core<true>(piece.items.data(), piece.items.size() * sizeof(Piece::Item));
    fetch_from_other_core<true>(all.entries.data(),
                                all.entries.size() * sizeof(JsonResults::Entry));
    all.text.clear();
    all.entries.clear();
    const std::byte* at = piece.records.data();
    for (auto& [source, count] : piece.items) {
      const RecordView record = read_queued(at, headers);
      at += QueuedHead::at(at).bytes();
      if (!record.value) continue;
      const Outcome outcome = evaluate_(
          {*record.value, &record, source->second.topic, source->second.partition.value()}, one);
      if (outcome == Outcome::kFailed) return;  // The command may stop at this record.
      if (outcome == Outcome::kFiltered) {
        count = Piece::kFiltered;
        continue;
      }
      if (bytes_of(all) + bytes_of(one) > kPieceResultBytesMax) return;
      count = static_cast<std::int32_t>(one.entries.size());
      for (const JsonResults::Entry& entry : one.entries)
        all.entries.emplace_back(entry).begin += all.text.size();
      all.text += one.text;
    }
  }

  const Evaluate evaluate_;
  std::mutex mutex_;  ///< It guards the members below.
  std::condition_variable done_;
  std::deque<std::unique_ptr<Piece>> pieces_;
  std::size_t begun_ = 0;  ///< Threads have begun so many pieces at the front.
};

JqPool::JqPool(Evaluate evaluate, OnRecord on_record)
    : on_record_(std::move(on_record)), queue_(std::make_shared<Queue>(std::move(evaluate))) {}

JqPool::JqPool(std::span<const JsonQuery> where, const JsonQuery& query, OnRecord on_record)
    : JqPool(
          [where, query](const JsonInput& input, JsonResults& out) {
            for (const JsonQuery& test : where)
              if (const auto match = test.match(input); match != true)
                return match ? Outcome::kFiltered : Outcome::kFailed;
            return query.transform(input, out) ? Outcome::kResults : Outcome::kFailed;
          },
          std::move(on_record)) {}

JqPool::~JqPool() = default;

void JqPool::add(const InputRecord& record) {
  if (open_ && open_->records.size() >= kPieceBytes) {
    submit();
    crew_.ask(queue_);
    if (submitted_ > kPiecesPerThread * crew_.size()) deliver_oldest();
  }
  if (!open_) {
    if (spare_.empty()) spare_.push_back(std::make_unique<Piece>());
    open_ = std::move(spare_.back());
    spare_.pop_back();
  }
  const RecordView& r = record.stored;
  append_queued(
      open_->records,
      {.offset = r.offset.value(), .partition = record.partition.value_or(PartitionId(-1)).value()},
      {r.timestamp, r.key, r.value, *r.headers});
  if (last_source_ == nullptr || last_source_->first != record.id)
    last_source_ = &*sources_.try_emplace(record.id, record.at).first;
  open_->items.push_back({last_source_});
}

/// The last piece wakes no thread, so a trickle of records needs none.
void JqPool::drain() {
  if (open_) submit();
  while (submitted_ > 0)
    deliver_oldest();
  sources_.clear();
  last_source_ = nullptr;
}

void JqPool::submit() {
  queue_->push(std::move(open_));
  ++submitted_;
}

void JqPool::deliver_oldest() {
  Piece& piece = *spare_.emplace_back(queue_->pop());
  --submitted_;
  fetch_from_other_core(piece.items.data(), piece.items.size() * sizeof(Piece::Item));
  fetch_from_other_core(piece.results.entries.data(),
                        piece.results.entries.size() * sizeof(JsonResults::Entry));
  std::vector<HeaderView> headers;
  std::span<const JsonResults::Entry> entries = piece.results.entries;
  const std::byte* at = piece.records.data();
  for (const auto& [source, count] : piece.items) {
    const QueuedHead head = QueuedHead::at(at);
    const RecordView stored = read_queued(at, headers);
    at += head.bytes();
    InputRecord record{source->first, source->second, stored, stored.value.value_or("")};
    record.partition = PartitionId(head.partition);
    if (head.partition < 0) record.partition.reset();
    Evaluated known;
    if (count == Piece::kFiltered) known = {.results = &piece.results, .matches = false};
    if (count >= 0) known = {&piece.results, entries.first(static_cast<std::size_t>(count))};
    entries = entries.subspan(known.entries.size());
    on_record_(record, known);
  }
  fetch_from_other_core<true>(piece.records.data(), piece.records.size());  // for the next add()
  piece.records.clear();
  piece.items.clear();
}

}  // namespace spool
