#include "backend/directory/directory_batches.h"

#include "backend/directory/server_options.h"
#include "backend/directory/txn_files.h"
#include "log/cursor.h"
#include "log/lookup.h"

namespace spool {

Result<StoredBatches::Bounds> DirectoryBatches::bounds(const TopicInfo& topic,
                                                       PartitionId partition) {
  const PartitionPlace place = store_.place(topic, partition);
  TRY_ASSIGN(const PartitionView view, view_partition(store_.env(), place));
  return Bounds{view.log_start, view.log_end, place.dense_now()};
}

Result<void> DirectoryBatches::read(const TopicInfo& topic, PartitionId partition, Offset from,
                                    const Visit& visit) {
  const PartitionPlace place = store_.place(topic, partition);
  for (Cursor cursor(store_.env(), place, from);;) {
    TRY_ASSIGN(const Cursor::Step step, cursor.next());
    if (step == Cursor::Step::kEnd) return {};
    TRY_ASSIGN(const bool more, visit(cursor.batch()));
    if (!more) return {};
    TRY(store_.env().go_on());
  }
}

Result<void> DirectoryBatches::end_abandoned() {
  TRY(client::end_abandoned(store_, server_options()));
  return {};
}

}  // namespace spool
