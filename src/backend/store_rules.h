#pragma once
/// Rules that span topics and groups, for every process that opens a log directory.

#include "group/offset_store.h"
#include "tier/remote_reader.h"

namespace spool {

/// Options under which deleting a topic deletes its committed offsets, as in Kafka, and offloaded
/// segments can be read.
[[nodiscard]] inline Store::Options base_store_options(Fs& fs, Clock& clock) {
  Store::Options options{fs, clock, {}, {}, false};
  options.on_deleted = [](Store& store, const std::set<std::string>& topics) {
    return OffsetStore(store).remove_topics(topics);
  };
  options.segment_source = &tier::segment_source();
  return options;
}

}  // namespace spool
