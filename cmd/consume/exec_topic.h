#pragma once
/// Turns the output of `consume --exec` commands into records for the --to topic. The output is
/// split by the same delimiters as the commands' input; with -J it is JSON.

#include <memory>

#include "backend/producer.h"
#include "consume/consume_options.h"
#include "format/framing.h"

namespace spool {

class ExecTopic {
 public:
  /// Creates the topic if it is missing.
  [[nodiscard]] static Result<std::unique_ptr<ExecTopic>> open(Backend& backend,
                                                               const ConsumeOptions& options);

  /// Adds the records of the whole file `output` to the producer's transaction. Errc::kInvalid and
  /// Errc::kTooLarge name the bad record.
  [[nodiscard]] Result<void> hold(int output);
  [[nodiscard]] Producer& producer() { return *producer_; }

 private:
  [[nodiscard]] Result<void> send(const ParsedRecord& parsed, TimestampMs now, Framer& framer);

  std::unique_ptr<Producer> producer_;
  TopicProducer* topic_ = nullptr;
  FramingOptions framing_;
};

}  // namespace spool
