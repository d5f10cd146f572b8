#pragma once
/// Adds topics whose partitions were prepared in another folder, all in one step, while other
/// processes keep writing to the directory.
///
/// The catalogue first lists them as deleted, so that their folders are nobody's, and whatever a
/// kill leaves is removed as after a deletion. A second catalogue then makes them visible.

#include <functional>
#include <string>
#include <vector>

#include "store/store.h"

namespace spool {

struct ImportedTopic {
  CatalogueEntry entry;
  bool ours = true;  ///< false: it gets its folders, and stays out of the catalogue
};

/// `from` is a durable log directory on the same file system, and its checkpoints apply.
/// `before_commit` runs under the `topics` lock, and must replace any committed offsets in these
/// topics. Errc::kExists if a name is taken.
[[nodiscard]] Result<void> import_topics(Store& store, const std::string& from,
                                         const std::vector<ImportedTopic>& topics,
                                         const std::function<Result<void>()>& before_commit);

}  // namespace spool
