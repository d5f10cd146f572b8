#pragma once
/// A log directory as a Backend. Reads always use the files; writes go through the broker while one
/// serves the directory.

#include "backend/backend.h"
#include "backend/directory/dir_owner.h"
#include "store/store.h"

namespace spool {

class DirectoryBackend final : public Backend {
 public:
  /// `options` are those that the store was opened with.
  DirectoryBackend(std::unique_ptr<Store> store, Store::Options options, bool verbose)
      : store_(std::move(store)), options_(std::move(options)), verbose_(verbose) {}

  Result<std::unique_ptr<Consumer>> consumer(const ConsumerOptions& options) override;

  Result<std::unique_ptr<Producer>> producer(const ProducerOptions& options) override;

  Result<std::unique_ptr<Admin>> admin() override;

  Store* store() override { return store_.get(); }
  Result<std::string> cluster_id() override { return cluster_of(store_->env()); }
  std::string scratch_dir() const override { return store_->root(); }

  [[nodiscard]] const Store::Options& store_options() const { return options_; }
  [[nodiscard]] bool verbose() const { return verbose_; }

 private:
  const std::unique_ptr<Store> store_;
  const Store::Options options_;
  const bool verbose_;
};

}  // namespace spool
