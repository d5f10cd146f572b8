#pragma once
/// Topics with keys, transactions and small segments, for tests of compaction.

#include <map>
#include <random>
#include <string>
#include <vector>

#include "base/crc32c.h"
#include "log/compaction/compact.h"
#include "log/lookup.h"
#include "support/log_fixture.h"

namespace spool::test {

struct KeyValue {
  std::optional<std::string> key;
  std::optional<std::string> value;
};

class CompactTest : public LogTest {
 protected:
  CompactTest() {
    tune = [](PartitionPlace& place) {
      place.config.segment_bytes = 600;
      place.config.index_interval_bytes = 50;
    };
  }

  std::unique_ptr<Process> with_topic(Fs& fs = fast_fs(), const std::string& policy = "compact") {
    auto p = new_process(fs);
    (void)p->create("t", 1, {{"cleanup.policy", policy}});
    return p;
  }
  static MutableBytes sealed(BatchBuilder& builder, const std::vector<KeyValue>& records,
                             TimestampMs at, Codec codec = Codec::kNone) {
    builder.reset();
    for (const KeyValue& r : records)
      builder.add(at, r.key, r.value);
    Compressor compressor(codec);
    return must(builder.seal(codec, &compressor));
  }
  void put(Appender& appender, const std::vector<KeyValue>& records, Codec codec = Codec::kNone) {
    BatchBuilder builder;
    must(appender.append(sealed(builder, records, clock.now(), codec)));
  }
  /// As a client of a broker would have it stored: of a producer, in a transaction if it says so.
  void put_as(Appender& appender, std::int64_t producer, bool transactional,
              const std::vector<KeyValue>& records) {
    BatchBuilder builder;
    builder.reset();
    builder.set_producer(producer, 0, sequences_[producer]);
    for (const KeyValue& r : records)
      builder.add(clock.now(), r.key, r.value);
    sequences_[producer] += static_cast<std::int32_t>(records.size());
    MutableBytes batch = must(builder.seal(Codec::kNone, nullptr));
    if (transactional) set_attributes(batch, batch_attribute::kTransactional);
    must(appender.append(batch));
  }
  /// The end of a transaction.
  void end(Appender& appender, std::int64_t producer, bool commit) {
    BatchBuilder builder;
    builder.reset();
    builder.set_producer(producer, 0, -1);
    const std::string key{'\0', '\0', '\0', commit ? '\1' : '\0'};
    builder.add(clock.now(), key, std::string(6, '\0'));
    MutableBytes batch = must(builder.seal(Codec::kNone, nullptr));
    set_attributes(batch, batch_attribute::kTransactional | batch_attribute::kControl);
    must(appender.append(batch));
  }
  static void set_attributes(MutableBytes batch, int bits) {
    store_be<std::uint16_t>(batch.data() + batch_field::kAttributes,
                            static_cast<std::uint16_t>(bits));
    store_be<std::uint32_t>(batch.data() + batch_field::kCrc,
                            crc32c(Bytes(batch).subspan(batch_field::kAttributes)));
  }
  Result<Compacted> try_compact(Process& p, bool end_segment = true) {
    return compact(p.store->env(), p.place("t"), rules, {.end_segment = end_segment});
  }
  Compacted run(Process& p, bool end_segment = true) { return must(try_compact(p, end_segment)); }
  CompactPlan plan(Process& p) {
    return must(plan_compaction(p.store->env(), p.place("t"), rules));
  }
  /// Headers of all batches.
  std::vector<BatchHeader> batches(Process& p) {
    std::vector<BatchHeader> out;
    const PartitionPlace place = p.place("t");
    Cursor cursor(p.store->env(), place, Offset(0));
    while (must(cursor.next()) == Cursor::Step::kBatch)
      out.push_back(cursor.batch().header);
    return out;
  }
  static std::string text(const std::vector<Seen>& records) {
    std::string out;
    for (const Seen& s : records)
      out += fmt::format("{}:{}={} ", s.offset, s.key.value_or("null"), s.value.value_or("null"));
    return out;
  }
  std::string text(Process& p) { return text(p.read("t").records); }
  std::vector<std::string> files(const std::string& part) {
    std::vector<std::string> out;
    for (const std::string& name : names_in(folder()))
      if (name.find(part) != std::string::npos) out.push_back(name);
    return out;
  }

  CompactRules rules{.producers = {.idempotent_ms = -1, .transactional_ms = -1}};

 private:
  std::map<std::int64_t, std::int32_t> sequences_;
};

}  // namespace spool::test
