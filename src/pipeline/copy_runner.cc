/// -g --to without a program: copies records in the transactions that commit them.

#include "pipeline/results.h"
#include "pipeline/runner.h"

namespace spool {
namespace {

class CopyRunner final : public Runner {
 public:
  explicit CopyRunner(RunnerContext& context) : context_(context), results_(context) {}

  bool take(const InputRecord& record) override {
    status_ = results_.records.copy(record);
    if (status_) results_.complete(record.id, record.at, record.stored.offset + 1, 1);
    if (!status_ && is_bad_record(status_.error()))
      context_.failed_record = context_.input.place(record.at, record.stored.offset);
    return status_.has_value();
  }
  bool accepts(int /*id*/) const override { return results_.accepts() && !results_.full(); }
  bool busy(int id) const override { return results_.has(id); }
  bool idle() const override { return results_.empty(); }
  bool working() const override { return !idle() && !results_.lingers(); }
  Result<void> settle() override { return results_.settle(); }

  Result<void> poll() override { return results_.commit_if_due(caught_up()); }
  void prepare_wait(WaitSet& wait) override { results_.prepare_wait(wait, caught_up()); }
  Result<void> finish(bool /*clean*/) override {
    const auto finished = results_.finish();
    if (!finished || !results_.accepts()) context_.failed_record.reset();
    return status_ ? finished : status_;
  }

 private:
  bool caught_up() const { return !context_.input.has_records(); }

  RunnerContext& context_;
  Results results_;
  Result<void> status_;
};

}  // namespace

std::unique_ptr<Runner> make_copy_runner(RunnerContext& context) {
  return std::make_unique<CopyRunner>(context);
}

}  // namespace spool
