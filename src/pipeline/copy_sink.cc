/// -g --to without --exec: copies records in the transactions that commit them.

#include "pipeline/results.h"
#include "reading/sink.h"

namespace spool {
namespace {

class CopySink final : public Sink {
 public:
  CopySink(SinkContext& context, Backend& backend)
      : context_(context), results_(context, backend) {}

  bool deliver(ConsumedPartition& p, const RecordView& /*record*/, bool /*bulk*/) override {
    status_ = results_.copy(p);
    if (!status_) return false;
    ++context_.records;
    p.delivered = p.record().offset + 1;
    results_.complete(p.id, p.delivered, 1);
    return true;
  }
  bool accepts(const ConsumedPartition& /*p*/) const override {
    return results_.accepts() && !results_.full();
  }
  bool busy(int id) const override { return results_.has(id); }
  bool idle() const override { return results_.empty(); }
  bool working() const override { return !idle(); }
  Result<void> settle() override { return results_.settle(); }

  Result<void> poll() override {
    const bool wanted = results_.due() || !results_.accepts() || !context_.has_input();
    return wanted ? results_.commit() : Result<void>();
  }
  void prepare_wait(WaitSet& wait) override {
    if (!idle()) wait.at_most(Committer::kPipeTickMs);
  }
  Result<void> finish(bool /*clean*/) override {
    const auto finished = results_.finish();
    return status_ ? finished : status_;
  }

 private:
  SinkContext& context_;
  Results results_;
  Result<void> status_;
};

}  // namespace

std::unique_ptr<Sink> make_copy_sink(SinkContext& context, Backend& backend) {
  return std::make_unique<CopySink>(context, backend);
}

}  // namespace spool
