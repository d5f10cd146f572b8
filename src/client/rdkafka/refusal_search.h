#pragma once
/// Finds the record that a broker has refused in a resumable job that only librdkafka can send.
///
/// librdkafka fails a whole batch, and its transaction with it. The job starts again from its
/// checkpoint, and sends a sample of that batch's records alone, which also splits the others into
/// smaller batches. That repeats until a lone record is refused. Each attempt either changes how
/// the next one sends, or ends the search.

#include <set>

#include "client/rdkafka/producer.h"

namespace spool::remote {

/// For one attempt, on one thread.
class RefusalSearch {
 public:
  /// Continues from what the earlier attempts of the job with this resume file have found.
  explicit RefusalSearch(const std::string& resume_path);

  /// Applies the codec and the limits that earlier refusals call for.
  void configure(Producer::Options& options);
  /// Called for each record that is sent: whether it needs a batch of its own.
  [[nodiscard]] bool sends_alone(Mark record);
  /// A record exceeds librdkafka's limit, which cannot change during a transaction.
  void note_oversized(std::size_t bytes);
  /// Nor can the codec. The next attempt then has zstd until its first commit.
  void note_needs_zstd();
  [[nodiscard]] bool needs_zstd() const { return findings_.needs_zstd; }
  void note_commit();
  /// After a refusal: whether another attempt will get further.
  [[nodiscard]] bool needs_another_attempt(Producer& producer);
  /// If none is needed: the refused record, unless no single one is the cause.
  [[nodiscard]] static std::optional<Mark> refused(const Producer& producer);

 private:
  using Record = std::pair<std::int32_t, Offset>;
  struct Findings {
    std::set<Record> alone;
    std::optional<Codec> codec;
    std::optional<std::size_t> batch_bytes;
    std::size_t message_bytes = 0;
    bool needs_zstd = false;
  };
  [[nodiscard]] static Findings& findings_of(const std::string& resume_path);
  [[nodiscard]] bool adapt(Producer& producer);

  Findings& findings_;
  std::set<Record> sent_alone_;  ///< in the open transaction
  bool codec_given_ = false;
  bool adapted_ = false;
};

}  // namespace spool::remote
