/// The store of --dry-run. It prints what a table or a folder would get, and saves no position.

#include "engine/sinks/dry_run/dry_run.h"
#include "engine/sinks/stores/record_store.h"

namespace spool {
namespace {

class PreviewStore final : public RecordStore {
 public:
  PreviewStore(std::unique_ptr<RecordStore> target, DryRun& out)
      : target_(std::move(target)), out_(out) {
    name = target_->name;
    // Each batch prints the totals that it changes.
    batch_bytes = target_->has_totals ? target_->batch_bytes : std::size_t{1} << 20;
  }

  Result<std::vector<StorePosition>> positions() override { return std::vector<StorePosition>(); }
  Result<void> notice_if_empty(bool /*forgets*/) override { return {}; }

  Result<StoreItem> prepare(const RecordContext& record, const JsonResults* results) override {
    TRY_ASSIGN(StoreItem item, target_->prepare(record, results));
    TRY(target_->preview(item, nullptr));
    return item;
  }
  Result<StagedBatch> stage(StoreItems items, PositionMoves /*moves*/,
                            std::int64_t /*streak_max*/) override {
    staged_.assign(items.begin(), items.end());
    TRY_ASSIGN(derived_, target_->derive(items));
    if (!derived_) return StagedBatch();
    staged_.clear();
    for (const StoreItem& row : derived_->rows)
      staged_.push_back(&row);
    return StagedBatch{derived_->refusals, derived_->refusals.empty()};
  }
  Result<void> commit() override {
    for (const StoreItem* item : std::exchange(staged_, {}))
      TRY(preview(*item, &out_));
    return out_.flush();
  }
  void abandon() override { staged_.clear(); }

  Result<void> inspect() override { return target_->inspect(); }
  Result<void> preview(const StoreItem& item, DryRun* out) override {
    return target_->preview(item, out);
  }

 private:
  const std::unique_ptr<RecordStore> target_;
  DryRun& out_;
  std::optional<DerivedBatch> derived_;
  std::vector<const StoreItem*> staged_;
};

}  // namespace

Result<std::unique_ptr<RecordStore>> open_preview_store(std::unique_ptr<RecordStore> target,
                                                        DryRun& out) {
  TRY(target->inspect());
  return std::make_unique<PreviewStore>(std::move(target), out);
}

}  // namespace spool
