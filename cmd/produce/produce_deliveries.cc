/// What ProduceLoop does at the start and the end of a delivery, and how it takes one back.

#include "produce/produce_hints.h"
#include "produce/produce_loop.h"

namespace spool {

void ProduceLoop::begin_delivery(const TrackedFile& file, bool defers) {
  if (!defers) return;
  numbers_->select(file.source);
  const auto [source, number] = numbers_->upcoming();
  before_delivery_ = {source, number, taken_};
  numbers_->deferred.begin();
  if (program_ != nullptr) program_->defer_to(numbers_->deferred);
}

Result<TextTaker::Yield> ProduceLoop::end_delivery() {
  if (program_ != nullptr) TRY(program_->drain());
  return retention_->yield();
}

void ProduceLoop::forget_delivery(std::int32_t source) {
  forget_saved_letters();
  account_.dead_letter(-static_cast<std::int64_t>(std::erase_if(
      run_.unsaved_letters, [&](const auto& letter) { return letter.first == source; })));
  run_.skipped.erase(source);
  std::erase_if(run_.counted_refusals, [&](const auto& record) { return record.first == source; });
  std::erase_if(run_.restarts.refusals,
                [&](const auto& refusal) { return refusal.first.first == source; });
}

bool ProduceLoop::roll_back(const TrackedFile& file) {
  DeferredRecords& deferred = numbers_->deferred;
  if (!deferred.is_active() || (program_ != nullptr && !program_->roll_back(deferred, file.home)))
    return false;
  deferred.drop();
  numbers_->take_back(file.source, before_delivery_.number);
  forget_delivery(before_delivery_.source);
  if (program_ == nullptr) account_.write(before_delivery_.taken - taken_);
  if (program_ != nullptr) count_stored(true);
  account_.give_back_pending();
  taken_ = before_delivery_.taken;
  run_has_text_ = at_refusal_ = saves_refusal_ = chose_partition_ = false;
  return true;
}

/// After a delivery that has failed or changed: the next attempt reads again what was held.
void ProduceLoop::start_over(std::int32_t dropped_source) {
  (void)downstream_.finish();
  (void)producer_.close();
  forget_delivery(dropped_source);
  count_stored(true);
  account_.give_back_pending();
  run_.restarts.again();
}

std::string ProduceLoop::rerun_hint(const TrackedFile& file, OptionChanges changes) {
  return (options_.follow ? "stop this command and run: " : "run: ") +
         command_for_file(options_, args_, file.rotated() ? file.path : file.name,
                          std::move(changes));
}

}  // namespace spool
