#pragma once
/// Holds the topics that one attempt of `spool produce` writes, and what prepares records for them:
/// the RecordShaper and its schema encoder. LoadAttempt owns it, and the loaders and sinks share
/// it.

#include <memory>
#include <optional>

#include "engine/files/record_numbers.h"
#include "engine/produce/load_observer.h"
#include "engine/produce/produce_options.h"
#include "engine/produce/retention_validator.h"
#include "engine/programs/records/record_shaper.h"

namespace spool {

/// Call open() first, and then begin_numbering(). It is for one thread, and borrows all of its
/// arguments but `serdes`.
class LoadTarget {
 public:
  LoadTarget(Backend& backend, Producer& producer, schema::Serdes serdes,
             const ProduceOptions& options, const EngineContext& engine, LoadObserver& observer);

  /// Opens the target topic, if the command line names one, and the topic of --dead-letter. Fails
  /// with Errc::kUsage if the latter is compacted, because dead letters have no key.
  [[nodiscard]] Result<void> open();
  /// Opens a topic and makes it topic(). Without a topic on the command line, each record names
  /// one.
  [[nodiscard]] Result<void> select_topic(std::string_view name);
  /// Sets `numbers` and `retention` with --resume, and does nothing without. A program must first
  /// have stored the results that an earlier run has left on disk. `processed` is empty without
  /// one.
  void begin_numbering(RecordNumbers::Processed processed);
  /// Sets the callbacks by which a CSV reader reports its columns and gives advice. With `encoded`,
  /// its rows are stored as they are read, so their cells get the types of the topic's schema.
  void attach(CsvOptions& csv, bool encoded);

  [[nodiscard]] Producer& producer() const { return producer_; }
  [[nodiscard]] TopicProducer& topic() const { return *topic_; }
  /// Returns the topic of --dead-letter, or null.
  [[nodiscard]] TopicProducer* dead_letters() const { return dead_letters_; }
  [[nodiscard]] const std::shared_ptr<RecordShaper>& shaper() const { return shaper_; }

  // begin_numbering() sets these two with --resume.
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
