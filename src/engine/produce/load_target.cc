#include "engine/produce/load_target.h"

#include "engine/programs/dead_letter.h"

namespace spool {

LoadTarget::LoadTarget(Backend& backend, Producer& producer, schema::Serdes serdes,
                       const ProduceOptions& options, const EngineContext& engine,
                       LoadObserver& observer)
    : backend_(backend),
      producer_(producer),
      options_(options),
      strict_(engine.counters->strict()),
      reporter_(engine.reporter),
      observer_(observer),
      encoder_(std::make_shared<RecordEncoder>(
          std::move(serdes), options.framing.mode == FramingOptions::Mode::kJson)),
      shaper_(std::make_shared<RecordShaper>(
          options.shape, options.framing.schemas.any() ? encoder_ : nullptr, engine.reporter)) {}

Result<void> LoadTarget::open() {
  if (options_.topic) TRY(select_topic(*options_.topic));
  // A job that goes on after refused records lets the broker decide, because its clock counts.
  if (const ShapeOptions& shape = options_.shape;
      options_.topic && (shape.timestamp_from || shape.timestamp_format) &&
      options_.program.bad_records.stops(RecordFault::kRefused))
    shaper_->times().check_target = std::bind_front(&TopicProducer::check_timestamp, topic_);
  if (!options_.dead_letter) return {};
  TopicSpec spec;
  spec.partitions = options_.producer.partition.value_or(PartitionId(0)).value() + 1;
  TRY_ASSIGN(dead_letters_,
             open_dead_letter_topic(producer_, *options_.dead_letter, std::move(spec)));
  if (!dead_letters_->needs_key()) return {};
  return fail(Errc::kUsage, "--dead-letter: topic '" + *options_.dead_letter +
                                "' is compacted, but bad records have no key");
}

Result<void> LoadTarget::select_topic(std::string_view name) {
  TRY(encoder_->prepare(name));
  const std::size_t known = producer_.topics().size();
  TRY_ASSIGN(topic_, producer_.open_topic(name));
  if (producer_.topics().size() > known) observer_.on_topic(topic_->info());
  return {};
}

void LoadTarget::begin_numbering(RecordNumbers::Processed processed) {
  ResumeFile* const file = producer_.resume_file();
  if (file == nullptr) return;
  numbers.emplace(*file, *topic_, std::move(processed));
  retention.emplace(backend_, *topic_, options_.producer, options_.after || strict_);
}

void LoadTarget::attach(CsvOptions& csv, bool encoded) {
  csv.on_column = std::bind_front(&LoadObserver::on_column, &observer_);
  ResumeFile* const file = producer_.resume_file();
  if (file != nullptr)
    csv.on_total = [file](std::string text) { file->advise_once("total", std::move(text)); };
  // A header with repeated or empty names may be a title or data. Setting this callback lets the
  // reader number such names, which is too risky for --after and --strict.
  if (!options_.after && !strict_)
    csv.on_numbered = [file, reporter = reporter_](std::string text) {
      file != nullptr ? file->advise_once("column-names", std::move(text))
                      : reporter.advice(std::move(text));
    };
  if (encoded && options_.topic)
    csv.type_of = std::bind_front(&RecordEncoder::cell_type, encoder_, *options_.topic);
}

}  // namespace spool
