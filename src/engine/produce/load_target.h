#pragma once
/// The topics that one attempt of produce writes, and what prepares a record for them.

#include <memory>
#include <optional>

#include "engine/files/record_numbers.h"
#include "engine/produce/load_observer.h"
#include "engine/produce/produce_options.h"
#include "engine/produce/retention_validator.h"
#include "engine/programs/records/record_shaper.h"

namespace spool {

/// For one thread. Borrows everything but `serdes`.
class LoadTarget {
 public:
  LoadTarget(Backend& backend, Producer& producer, schema::Serdes serdes,
             const ProduceOptions& options, const EngineContext& common, LoadObserver& observer);

  /// Opens the topics that the command line names.
  [[nodiscard]] Result<void> open();
  /// Makes this the topic(), for a record that names it.
  [[nodiscard]] Result<void> select_topic(std::string_view name);
  /// With --resume, once the topics are open and a program has stored its held results.
  void begin_numbering(RecordNumbers::Processed processed);
  /// Lets a CSV reader report its columns. If its rows are `encoded`, they get the schema's types.
  void attach(CsvOptions& csv, bool encoded);

  [[nodiscard]] Producer& producer() const { return producer_; }
  [[nodiscard]] TopicProducer& topic() const { return *topic_; }
  /// Null without --dead-letter.
  [[nodiscard]] TopicProducer* dead_letters() const { return dead_letters_; }
  [[nodiscard]] const std::shared_ptr<RecordShaper>& shaper() const { return shaper_; }

  // Set by begin_numbering().
  std::optional<RecordNumbers> numbers;
  std::optional<RetentionValidator> retention;

 private:
  Backend& backend_;
  Producer& producer_;
  const ProduceOptions& options_;
  const bool strict_;
  const Reporter reporter_;
  LoadObserver& observer_;
  const std::shared_ptr<RecordEncoder> encoder_;
  const std::shared_ptr<RecordShaper> shaper_;
  TopicProducer* topic_ = nullptr;
  TopicProducer* dead_letters_ = nullptr;
};

}  // namespace spool
