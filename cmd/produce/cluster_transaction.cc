#include "produce/cluster_transaction.h"

#include <fmt/format.h>

#include "base/uuid.h"
#include "cli/context.h"
#include "record/batch.h"

namespace spool {

namespace {

constexpr std::size_t kBatchBytes = std::size_t{256} << 10;

}  // namespace

ClusterTransaction::ClusterTransaction()
    : id_("spool-" + Uuid::random().text()), held_(environment("TMPDIR").value_or("/tmp")) {}

Result<void> ClusterTransaction::hold(remote::Producer::Topic& topic, PartitionId partition,
                                      TimestampMs timestamp, std::optional<std::string_view> key,
                                      std::optional<std::string_view> value,
                                      std::span<const HeaderView> headers) {
  const auto [at, is_new] = lane_of_.try_emplace({&topic, partition}, lanes_.size());
  if (is_new) {
    Lane& lane = lanes_.emplace_back();
    lane.topic = &topic;
    lane.partition = partition;
  }
  BatchBuilder& builder = lanes_[at->second].builder;
  builder.add(timestamp, key, value, headers);
  ++records_;
  return builder.size() < kBatchBytes ? Result<void>() : seal(at->second);
}

Result<void> ClusterTransaction::seal(std::size_t number) {
  BatchBuilder& builder = lanes_[number].builder;
  if (builder.empty()) return {};
  TRY_ASSIGN(const MutableBytes batch, builder.seal(Codec::kNone, nullptr));
  TRY(held_.add(number, batch));
  builder.reset();
  builder.shrink(4 * kBatchBytes);
  batch_done_ = true;
  return {};
}

Result<void> ClusterTransaction::send(remote::Producer& producer) {
  Decompressor decompressor;
  Buffer scratch;
  const auto add = [&](std::size_t number, MutableBytes raw) -> Result<void> {
    const Lane& lane = lanes_[number];
    const BatchView batch{BatchHeader::decode(raw.data()), raw};
    TRY_ASSIGN(RecordIterator records, open_records(batch, decompressor, raw.size(), scratch));
    while (const RecordView* r = records.next())
      if (!producer.add(*lane.topic, lane.partition, r->timestamp, r->key, r->value, *r->headers))
        return fail(Errc::kCancelled, "not all records were taken");  // finish() knows why
    return {};
  };
  return held_.each(client::HeldBatches::Order::kAsAdded, add);
}

Result<void> ClusterTransaction::commit(remote::Producer& producer,
                                        const std::function<bool()>& give_up, const Also& also) {
  for (std::size_t i = 0; i < lanes_.size(); ++i)
    TRY(seal(i));
  if (held_.empty() && !also) return {};
  remote::Transactions transactions(producer);
  if (!begun_) TRY(transactions.init());
  begun_ = true;
  TRY(transactions.begin());
  const auto sent = send(producer);
  auto done = producer.finish(give_up);
  if (done && !sent) done = sent;
  if (done && also) done = also(transactions);
  const bool complete = done.has_value();
  if (complete) done = transactions.commit();
  in_doubt_ = complete && !done && done.error().code == Errc::kCancelled;
  committed_ = committed_ || done;
  // Else the cluster does it when the time is up.
  if (!done && !in_doubt_) (void)transactions.abort();
  return done;
}

void ClusterTransaction::drop() {
  held_.clear();
  for (Lane& lane : lanes_)
    lane.builder.reset();
  records_ = 0;
}

}  // namespace spool
