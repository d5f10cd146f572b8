#include "log/walk.h"

#include "log/find_batch.h"

namespace spool {

Result<WalkEnd> walk_segment(
    BatchReader& reader, std::optional<Offset> expected, Offset next_offset, const WalkRules& rules,
    const std::function<Result<void>(std::int64_t position, const BatchView&)>& on_batch,
    const std::function<void(const Rot&)>& on_rot) {
  WalkEnd end{reader.position(), next_offset, false};
  bool dense = rules.dense;
  for (;;) {
    TRY_ASSIGN(const BatchReader::Item item, reader.next());
    if (item == BatchReader::Item::kEnd) return end;
    if (item == BatchReader::Item::kBatch && offset_fits(reader.view().header, expected, dense) &&
        !(expected &&
          offset_grown(reader.shared_file(), reader.view().header, reader.position(), *expected))) {
      if (on_batch) TRY(on_batch(reader.batch_position(), reader.view()));
      end.size = reader.position();
      end.next_offset = reader.view().header.next_offset();
      expected = end.next_offset;
      continue;
    }
    if (dense && item == BatchReader::Item::kBatch && rules.still_dense &&
        offset_fits(reader.view().header, expected, false) && !rules.still_dense()) {
      dense = false;
      reader.seek(end.size);
      continue;
    }
    end.bytes_left = true;
    if (!rules.pass_rot && end.next_offset >= rules.rot_below) return end;
    // A batch within a record of the bad one is believed only where nothing else is found, and
    // where all was on disk once.
    const Sought sought{end.next_offset, dense && expected};
    TRY_ASSIGN(auto found, find_behind(reader.file(), end.size, sought, false));
    if (!found && end.next_offset < rules.rot_below) {
      TRY_ASSIGN(found, find_behind(reader.file(), end.size, sought, true));
      if (found && found->header.base_offset >= rules.rot_below) found.reset();
    }
    if (!found) return end;
    if (rules.stop_at_holes && end.next_offset >= rules.rot_below) {
      TRY_ASSIGN(const bool hole, has_hole(reader.file(), end.size, found->position));
      if (hole) return end;
    }
    if (on_rot) on_rot({end.size, end.next_offset, *found});
    end = {found->position, found->header.base_offset, false};
    expected = end.next_offset;
    reader.seek(found->position);
  }
}

}  // namespace spool
