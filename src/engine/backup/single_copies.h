#pragma once
/// What the loss of one machine would take from a cluster.

#include "store/store.h"

namespace spool::backup {

/// Silent unless `root` is the directory of a running node among several.
void report_single_copies(const Store::Options& options, const std::string& root,
                          const Reporter& reporter);

}  // namespace spool::backup
