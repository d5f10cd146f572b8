#pragma once
/// The transactional writes of `consume --exec`: dead letters, and the commands' output for --to.
/// The output is split by the same delimiters as the commands' input; with -J it is JSON.

#include <memory>
#include <string>

#include "backend/producer.h"
#include "consume/consume_options.h"
#include "consume/exec_job.h"
#include "format/framing.h"

namespace spool {

class ExecTopic {
 public:
  /// Creates the topics if they are missing.
  [[nodiscard]] static Result<std::unique_ptr<ExecTopic>> open(Backend& backend,
                                                               const ConsumeOptions& options);

  /// Adds the records of the whole file `output` to the producer's transaction. Errc::kInvalid and
  /// Errc::kTooLarge name the bad record.
  [[nodiscard]] Result<void> hold(int output);
  /// Adds the job's current record to the transaction, with headers that describe its failure.
  [[nodiscard]] Result<void> hold_dead_letter(const ExecJob& job, int exit_status);
  [[nodiscard]] Producer& producer() { return *producer_; }

 private:
  [[nodiscard]] Result<void> send(const ParsedRecord& parsed, TimestampMs now, Framer& framer);

  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  TopicProducer* dead_letters_ = nullptr;
  GroupOptions group_;
  FramingOptions framing_;
};

}  // namespace spool
