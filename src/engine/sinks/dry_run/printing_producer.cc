#include "engine/sinks/dry_run/printing_producer.h"

#include <fmt/format.h>

#include "backend/admin.h"
#include "backend/consumer.h"
#include "backend/deletion/broker_defaults.h"
#include "backend/deletion/retention_guard.h"
#include "backend/served_defaults.h"
#include "base/check.h"
#include "engine/sinks/dry_run/dry_run.h"
#include "format/byte_scan.h"
#include "runtime/child.h"

namespace spool {
namespace {

/// Prints each record when it is sent, so commits only flush stdout. It keeps the first error.
class PrintingProducer final : public Producer {
 public:
  /// `admin` is null if the directory does not exist, and then no topic is found.
  PrintingProducer(Backend& backend, std::unique_ptr<Admin> admin, ProducerOptions options,
                   DryRun& out)
      : Producer(std::move(options)), backend_(backend), admin_(std::move(admin)), out_(&out) {}
  /// Makes a producer that prints nothing, and gets its topics from `target`.
  PrintingProducer(Backend& backend, Producer& target, ProducerOptions options,
                   const std::atomic<bool>* is_cancelled = nullptr)
      : Producer(std::move(options)),
        backend_(backend),
        target_(&target),
        is_cancelled_(is_cancelled) {}

  Result<TopicInfo> find_topic(const std::string& name) override {
    if (is_cancelled_ != nullptr && !topics().empty())
      return fail(Errc::kUsage, "the producer is detached from its target");
    if (target_ != nullptr) return target_->find_topic(name);
    if (!admin_) return fail(options().place.lacks("topic", name));
    TRY_ASSIGN(TopicInfo topic, admin_->find_topic(name));
    TRY(admin_->load_config(topic));
    return with_defaults(std::move(topic), /*exists=*/true);
  }
  int wake_fd() const override { return -1; }
  std::string_view doubt() const override { return {}; }
  void poll() override {}
  bool flush() override {
    (void)finish();
    return true;
  }
  bool failed() override { return !status_ || (is_cancelled_ != nullptr && *is_cancelled_); }
  Result<void> finish() override {
    return status_ && out_ != nullptr ? status_ = out_->flush() : status_;
  }
  Result<void> commit_transaction(const TransactionOffsets* /*offsets*/) override {
    return finish();
  }
  Result<void> close() override { return finish(); }

 private:
  class Topic final : public TopicProducer {
   public:
    Topic(PrintingProducer& owner, const TopicInfo& info)
        : TopicProducer(info, owner.options_), owner_(owner) {}

    /// Before a cluster's producer refuses a large record, it tries zstd.
    Codec codec_for(const ProducerRecord& record) const override {
      return options_.codec.value_or(
          owner_.is_cluster() ? Codec::kZstd
                              : config().compression_type().value_or(record.origin.codec));
    }
    std::int64_t sent() override { return printed_; }
    std::int64_t acknowledged() override { return printed_; }

   private:
    bool limits_timestamps() const override { return owner_.is_cluster(); }
    bool write(PartitionId /*partition*/, const ProducerRecord& record) override {
      if (owner_.out_ != nullptr && owner_.status_)
        owner_.status_ = owner_.out_->print(name(), record);
      printed_ += owner_.status_ ? 1 : 0;
      return owner_.status_.has_value();
    }
    std::optional<BatchBuilder::Taken> write_delimited(PartitionId /*partition*/,
                                                       std::optional<TimestampMs> /*timestamp*/,
                                                       std::string_view text, char delimiter,
                                                       std::size_t value_max,
                                                       const RecordOrigin& /*first*/) override {
      if (owner_.out_ != nullptr) return BatchBuilder::Taken{};
      const LineSpan lines = first_lines(text, delimiter, INT32_MAX, 0, value_max);
      printed_ += lines.count;
      return BatchBuilder::Taken{lines.bytes, static_cast<std::int32_t>(lines.count)};
    }

    PrintingProducer& owner_;
    std::int64_t printed_ = 0;
  };

  [[nodiscard]] bool is_cluster() const {
    // The target of a dry run may be a directory that does not exist.
    if (const auto* const printing = dynamic_cast<const PrintingProducer*>(target_))
      return printing->is_cluster();
    return (admin_ || target_ != nullptr) && backend_.store() == nullptr;
  }
  /// Adds the broker's defaults for the configs that the topic does not set, as a real run does.
  [[nodiscard]] TopicInfo with_defaults(TopicInfo topic, bool exists) {
    if (!is_cluster()) {
      if (admin_ && !served_) served_.emplace(backend_.store()->env());
      return served_ ? *served_->merged(std::move(topic)) : topic;
    }
    const auto defaults = exists
                              ? broker_topic_defaults(backend_, topic.name).value_or(std::nullopt)
                              : new_topic_defaults(backend_);
    if (defaults)
      for (const auto& [name, value] : defaults->values())
        if (!topic.config.is_set(name)) topic.config.keep(name, value);
    return topic;
  }
  Result<TopicInfo> create_topic(const std::string& name, const TopicSpec& spec) override {
    TopicInfo topic;
    topic.name = name;
    topic.config = is_cluster() ? spec.config : local_topic_config(name, spec);
    topic.config_known = true;
    for (std::int32_t i = 0; i < spec.partitions; ++i)
      topic.partitions.emplace_back(i);
    return with_defaults(std::move(topic), /*exists=*/false);
  }
  Result<TopicProducer*> add_topic(const TopicInfo& topic) override {
    return open_.emplace_back(std::make_unique<Topic>(*this, topic)).get();
  }
  std::int64_t metadata_age_ms() const override { return INT32_MAX; }  // it prints no partitions
  Result<void> add_partitions(TopicProducer& /*topic*/, const TopicInfo& /*now*/) override {
    return {};
  }

  Backend& backend_;
  const std::unique_ptr<Admin> admin_;
  std::optional<ServedDefaults> served_;
  DryRun* const out_ = nullptr;
  Producer* const target_ = nullptr;                       ///< It is set if `out_` is not.
  const std::atomic<bool>* const is_cancelled_ = nullptr;  ///< It is set for a detached producer.
  std::vector<std::unique_ptr<Topic>> open_;
  Result<void> status_;
};

/// Stands for a directory that does not exist; see uncreated_directory().
class UncreatedDirectory final : public Backend {
 public:
  Result<std::unique_ptr<Consumer>> consumer(const ConsumerOptions& /*options*/) override {
    return missing();
  }
  Result<std::unique_ptr<Producer>> producer(const ProducerOptions& /*options*/) override {
    return missing();
  }
  Result<std::unique_ptr<Admin>> admin() override { return missing(); }
  Store* store() override { return nullptr; }
  Result<std::string> cluster_id() override { return std::string(); }
  std::string scratch_dir() const override { return environment("TMPDIR").value_or("/tmp"); }

 private:
  static Unexpected missing() { return fail(Errc::kNotFound, "the directory does not exist"); }
};

}  // namespace

Result<std::unique_ptr<Producer>> open_producer(Backend& backend, ProducerOptions options,
                                                const EngineContext& engine) {
  guard_retention(options, backend, engine.dry_run != nullptr);
  if (!engine.dry_run) return backend.producer(options);
  CHECK(!options.resume);
  auto admin = backend.admin();
  if (!admin && admin.error().code != Errc::kNotFound) return fail(admin.error());
  options.on_created = nullptr;
  return std::make_unique<PrintingProducer>(backend, std::move(admin).value_or(nullptr),
                                            std::move(options), *engine.dry_run);
}

std::unique_ptr<Producer> open_validating_producer(Backend& backend, Producer& target,
                                                   ProducerOptions options) {
  guard_retention(options, backend, /*is_dry_run=*/true);
  options.on_created = nullptr;
  options.on_stored = nullptr;
  return std::make_unique<PrintingProducer>(backend, target, std::move(options));
}

std::unique_ptr<Producer> open_detached_producer(Backend& backend, Producer& target,
                                                 ProducerOptions options,
                                                 const std::atomic<bool>& is_cancelled) {
  options.on_created = nullptr;
  options.on_stored = nullptr;
  options.has_crc32_keys = nullptr;
  return std::make_unique<PrintingProducer>(backend, target, std::move(options), &is_cancelled);
}

std::unique_ptr<Backend> uncreated_directory() {
  return std::make_unique<UncreatedDirectory>();
}

}  // namespace spool
