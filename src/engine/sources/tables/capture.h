#pragma once
/// Runs `spool produce --from-table`, which keeps topics equal to the tables of a database.
///
/// Only two things write to such a topic. A comparison makes it equal to a snapshot of its table,
/// and is the answer to everything that the log of changes does not show: the first run, a kill
/// during that, ALTER TABLE, a lost slot, a restore and a new --exclude-column. In between, a
/// ChangeReader stores each change. Records are committed in one transaction with the CaptureState,
/// and PostgreSQL is only ever told a position that is saved.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/shaping/record_shaper.h"
#include "runtime/restarts.h"

namespace spool {

struct CaptureOptions {
  struct Table {
    std::string name;  ///< It is as the user has written it.
    std::string topic;
  };
  std::vector<Table> tables;
  std::string database;               ///< This is the value of --db, which may have a password.
  std::vector<std::string> excluded;  ///< These are the values of --exclude-column.
  bool only_compares = false;         ///< The job has no slot, because of --compare or SQLite.
  bool has_key_from = false;
  bool follow = false;
  std::optional<std::int64_t> linger_ms;
  /// If set, it is told now and then how many bytes of log the server keeps for the job's slot.
  std::function<void(std::int64_t)> on_slot_bytes;
};

/// What one attempt works with. All is borrowed.
struct CaptureContext {
  const CaptureOptions& options;
  const EngineContext& engine;
  Backend& backend;
  /// It has opened the topics. Except in a dry run, it is transactional and has a resume file.
  Producer& producer;
  Restarts& restarts;
  RecordShaper& shaper;
  bool& timed_out;  ///< It is set if --timeout passes without a record.
};

/// Fails if a table is missing or cannot be captured, so that a mistake creates no topic. Call it
/// before the topics are opened. It does nothing if they all exist.
[[nodiscard]] Result<void> check_before_new_topics(const CaptureOptions& options,
                                                   Producer& producer);

/// Stores what has changed, and with -f goes on until a signal, --timeout or Restarts::wanted().
/// Whatever is not committed by then is discarded, and the next run reads it again.
[[nodiscard]] Result<void> run_capture(const CaptureContext& context);

/// For --dry-run: sends the rows of a snapshot, and creates nothing in the database.
[[nodiscard]] Result<void> preview_capture(const CaptureContext& context);

}  // namespace spool
