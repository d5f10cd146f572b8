#pragma once
/// The two objects that a job keeps in PostgreSQL, under one name: a publication, which selects its
/// tables, and a replication slot, which keeps the log until the job has stored it.

#include "engine/capture/change_stream.h"
#include "engine/capture/table_source.h"

namespace spool {

/// Returns a name that depends on the machine and the resume file. So a job that is started over
/// takes the slot of its predecessor, instead of leaving it to fill the server's disk.
[[nodiscard]] std::string new_slot_name(const CaptureOptions& options);

class ServerObjects {
 public:
  /// Borrows `db`. `name` needs no quotes.
  ServerObjects(Database& db, std::string name) : db_(db), name_(std::move(name)) {}

  struct Publication {
    std::uint64_t id = 0;  ///< It changes with its options, and is 0 unless they are right.
    /// Each table has a hash, which changes if it leaves and joins, and is 0 if it has a filter.
    std::map<std::uint32_t, std::uint64_t> members = {};

    bool operator==(const Publication&) const = default;
  };
  [[nodiscard]] Result<Publication> publication();
  /// Opens `stream`, and makes the publication have these tables. It changes nothing unless all
  /// else is in order. If the user lacks rights, the error has all the SQL that is needed.
  [[nodiscard]] Result<Publication> prepare(const std::vector<SourceTable>& tables,
                                            ChangeStream& stream, const std::string& url);

  /// Returns the slot's confirmed position, or nullopt if it is missing or invalidated. It waits a
  /// while for the session of a killed run to end.
  [[nodiscard]] Result<std::optional<Lsn>> slot();
  struct Snapshot {
    Lsn lsn;  ///< It sees the transactions that have committed before this.
    std::string name;
  };
  /// Makes a slot that ends with `session`, so a run that fails leaves none. With `is_kept`, it
  /// first checks that there is room for the copy of keep_slot().
  [[nodiscard]] Result<Snapshot> take_snapshot(ChangeStream& session, bool is_kept);
  [[nodiscard]] Result<void> keep_slot(ChangeStream& session);
  [[nodiscard]] Result<void> drop_slot();
  /// Tells the user of a new slot, and how to bound and remove it.
  [[nodiscard]] Result<void> announce(const Reporter& reporter);

 private:
  Database& db_;
  const std::string name_;
  std::string temporary_;
};

}  // namespace spool
