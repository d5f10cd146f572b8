#pragma once
/// Tells the RecordSource of a replay about its partitions. Without --follow, a turn reads a whole
/// partition, which is only open meanwhile. With it, each partition with new records gets a turn of
/// about 1 MiB, so that none starves.

#include "engine/replay/replay_follower.h"
#include "engine/sources/topics/record_source.h"

namespace spool {

/// It borrows its arguments.
class ReplayReaders final : public RecordSource<ReplaySource>::Owner {
 public:
  using Source = RecordSource<ReplaySource>;

  /// `follower` is null without --follow.
  ReplayReaders(ReplaySources& sources, const ConsumeOptions& options, ReplayFollower* follower)
      : sources_(sources), options_(options), follower_(follower) {}

  [[nodiscard]] Source make_source();
  [[nodiscard]] Source::Readers all() const;

  bool is_readable(const ReplaySource& s) const override {
    return follower_ != nullptr ? s.has_news() : !s.finished;
  }
  bool all_finished() const override {
    return std::ranges::all_of(sources_, &ReplaySource::finished);
  }
  /// --pipe has a run for each target, so only the sources of one target are merged.
  Source::Readers take_next_merge(Source::Readers& waiting) override;
  Result<void> begin_turn(ReplaySource& s) override {
    return s.is_open() || follower_ != nullptr ? Result<void>() : s.open(s.start, Access::kScan, 1);
  }
  void on_input(ReplaySource& s) override {
    if (follower_ != nullptr) follower_->on_input(s);
  }
  bool end_turn(ReplaySource& s, bool is_drained) override {
    if (is_drained) on_unmerged(s);
    return true;
  }
  void on_unmerged(ReplaySource& s) override;
  Result<void> reopen(ReplaySource& s) override {
    if (follower_ == nullptr) return {};
    return s.open(s.position(), Access::kInterleaved, sources_.size());
  }
  Result<void> on_deleted(const std::string& topic, const Error& error) override {
    return follower_ != nullptr ? sources_.drop_deleted(topic) : fail(error);
  }

 private:
  ReplaySources& sources_;
  const ConsumeOptions& options_;
  ReplayFollower* const follower_;
};

}  // namespace spool
