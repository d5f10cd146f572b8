#pragma once
/// The ways in which a change of topic configs can delete records that are stored already.

#include "store/store.h"

namespace spool {

/// Whether the change names a config that can have one of the effects below.
[[nodiscard]] bool may_delete_records(const TopicChange& change);
/// Whether it names such configs only to make the retention unlimited.
[[nodiscard]] bool only_lifts_limits(TopicChange change);
/// The retention.bytes that applies, or -1.
[[nodiscard]] std::int64_t size_limit(const TopicInfo& topic);

struct ConfigEffects {
  bool shortens_age = false;
  bool shortens_size = false;
  bool starts_compacting = false;
  bool purges_tombstones = false;  ///< sooner than before, or with the next compaction but one
  /// Retention or compaction reaches records sooner, as it also does if a segment rolls earlier.
  bool hastens_cleanup = false;
  bool applies_size = false;      ///< alter itself does
  bool drops_offloaded = false;   ///< tiering is turned off
  bool elects_uncleanly = false;  ///< a partition without a leader may lose its end

  [[nodiscard]] bool any() const {
    return hastens_cleanup || applies_size || drops_offloaded || elects_uncleanly;
  }
};

/// Both topics have the broker's defaults among their configs, if there is a broker.
[[nodiscard]] ConfigEffects config_effects(const TopicInfo& before, const TopicInfo& after);

}  // namespace spool
