#pragma once
/// Runs `spool produce --from-table`, which keeps topics equal to the tables of a database.
///
/// Only two things write to such a topic. A comparison makes it equal to a snapshot of its table,
/// and is the answer to everything that the log of changes does not show: the first run, a kill
/// during that, ALTER TABLE, a lost slot, a restore and an edited --jq. In between, a ChangeReader
/// stores each change. Records are committed in one transaction with the CaptureState, and
/// PostgreSQL is only ever told a position that is saved.

#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/consume/record_filter.h"
#include "engine/programs/records/record_shaper.h"
#include "runtime/restarts.h"

namespace spool {

struct CaptureOptions {
  struct Table {
    std::string name;  ///< It is as the user has written it.
    std::string topic;
  };
  std::vector<Table> tables;
  std::string database;        ///< This is the value of --db, which may have a password.
  std::string resume_path;     ///< It is absolute.
  bool only_compares = false;  ///< The job has no slot, because of --compare or SQLite.
  bool has_key_from = false;
  bool follow = false;
  std::optional<std::int64_t> linger_ms;
};

/// What one attempt works with. All is borrowed.
struct CaptureContext {
  const CaptureOptions& options;
  const EngineContext& engine;
  Backend& backend;
  Producer& producer;  ///< It is transactional, has a resume file, and has opened the topics.
  Restarts& restarts;
  RecordShaper& shaper;
  const RecordFilter* filter;  ///< It has --where, --grep and --jq, or is null.
  bool& timed_out;             ///< It is set if --timeout passes without a record.
};

/// Stores what has changed, and with -f goes on until a signal, --timeout or Restarts::wanted().
/// Whatever is not committed by then is discarded, and the next run reads it again.
[[nodiscard]] Result<void> run_capture(const CaptureContext& context);

}  // namespace spool
