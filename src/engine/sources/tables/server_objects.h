#pragma once
/// The two objects that a job keeps in PostgreSQL, under one name: a publication, which selects its
/// tables, and a replication slot, which keeps the log until the job has stored it.

#include "engine/sources/tables/table_source.h"

namespace spool {

class ChangeStream;

/// Returns the name for a job that writes `topic`. It has the topic's ID, so a job that is started
/// over finds the slot of its predecessor, instead of leaving it to fill the server's disk.
[[nodiscard]] Result<std::string> slot_name_of(const TopicInfo& topic, Backend& backend);

/// Returns whether a value of synchronous_standby_names includes a client of this name.
[[nodiscard]] bool names_standby(std::string_view setting, std::string_view application_name);

class ServerObjects {
 public:
  /// Borrows `db`. `name` needs no quotes.
  ServerObjects(Database& db, std::string name) : db_(db), name_(std::move(name)) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  /// Returns whether the server has the slot, in any state.
  [[nodiscard]] Result<bool> has_slot();
  /// Returns whether it has the slot or the publication.
  [[nodiscard]] Result<bool> has_any();

  struct Publication {
    std::uint64_t id = 0;  ///< It changes with its options, and is 0 unless they are right.
    /// Each table has a hash, which changes if it leaves and joins, and is 0 if it has a filter.
    std::map<std::uint32_t, std::uint64_t> members = {};

    /// Returns that hash, or 0 for a table that is no member.
    [[nodiscard]] std::uint64_t membership(std::uint32_t table) const {
      return members.contains(table) ? members.at(table) : 0;
    }
    bool operator==(const Publication&) const = default;
  };
  [[nodiscard]] Result<Publication> publication();
  /// Opens `stream`, and makes the publication have these tables. It changes nothing unless all
  /// else is in order. If the user lacks rights, the error has all the SQL that is needed.
  /// Errc::kTimeout means that a table is locked, and that the call may be repeated.
  [[nodiscard]] Result<Publication> prepare(const std::vector<SourceTable>& tables,
                                            ChangeStream& stream, const std::string& url);
  /// Returns whether prepare() has created the publication.
  [[nodiscard]] bool has_made_publication() const { return has_made_publication_; }
  /// Fails if the server would make the application's commits wait for `stream`.
  [[nodiscard]] Result<void> check_not_synchronous(const ChangeStream& stream);

  /// Returns the slot's confirmed position, or nullopt if it is missing or invalidated. It waits a
  /// while for the session of a killed run to end.
  [[nodiscard]] Result<std::optional<Lsn>> slot();
  /// Returns the size of the log that the slot keeps, or nullopt if it is missing or invalidated.
  [[nodiscard]] Result<std::optional<std::int64_t>> kept_bytes();

  /// Asks for a slot that ends with `session`, so a run that fails leaves none. With `is_kept`, it
  /// first checks that there is room for the copy of keep_slot().
  [[nodiscard]] Result<void> request_snapshot(ChangeStream& session, bool is_kept);
  struct Snapshot {
    Lsn lsn;  ///< It sees the transactions that have committed before this.
    std::string name;
  };
  /// Waits a moment for the answer. It comes once the transactions that were open have ended.
  [[nodiscard]] static Result<std::optional<Snapshot>> poll_snapshot(ChangeStream& session);
  struct Blocker {
    std::string pid;
    Lsn before;  ///< The snapshot will see at least the transactions before this.
  };
  /// Returns the open transaction that the request is waiting for, if any.
  [[nodiscard]] Result<std::optional<Blocker>> blocker_of(const ChangeStream& session);
  [[nodiscard]] Result<void> keep_slot(ChangeStream& session);

  [[nodiscard]] Result<void> drop_slot();
  /// If that fails, as for a user who does not own it, it only tells the user.
  void drop_publication(const Reporter& reporter);
  /// Drops both, if they exist, and says `why`.
  [[nodiscard]] Result<void> retire(const Reporter& reporter, std::string_view why);
  /// Tells the user of a new slot, how to bound and remove it, and of spool's other inactive slots.
  [[nodiscard]] Result<void> announce(const Reporter& reporter);

 private:
  [[nodiscard]] Result<void> open_stream(ChangeStream& stream, const std::string& url,
                                         std::string& rights);

  Database& db_;
  const std::string name_;
  bool has_made_publication_ = false;
};

}  // namespace spool
