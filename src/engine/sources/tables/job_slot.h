#pragma once
/// The slot of one job over its life. It chooses the name, finds out whether the slot can continue
/// the topics, and makes sure that the job leaves no other slot or publication behind.
///
/// The name is that for one of the job's topics. If that topic is recreated or leaves the job, the
/// old slot is read up to the snapshot of a new one, so the other topics miss no change.

#include "engine/sources/tables/server_objects.h"

namespace spool {

class JobSlot {
 public:
  /// Borrows its arguments. `names` has the slot_name_of() each topic, in the order of the options.
  JobSlot(const CaptureContext& context, CaptureState& state, Database& db,
          std::vector<std::string> names)
      : context_(context), state_(state), db_(db), names_(std::move(names)) {}

  /// Opens `stream`, and prepares the publication. Returns the position that the slot has
  /// confirmed, or nullopt if the job has no slot that continues its topics.
  [[nodiscard]] Result<std::optional<Lsn>> open(const std::vector<SourceTable>& tables,
                                                ChangeStream& stream);
  /// The stream has shown that the server has another log. The next open() finds a gap.
  void on_diverged();
  /// Returns whether the slot has all changes of the table since its last comparison.
  [[nodiscard]] bool follows(const SourceTable& table, const SavedTable& saved) const {
    return saved.membership != 0 && saved.membership == followed_.membership(table.id);
  }
  /// Returns whether the next snapshot's slot is to become the job's.
  [[nodiscard]] bool needs_new() const { return needs_new_; }
  /// Makes the slot of `session` the job's. The topics must equal its snapshot, which is at `lsn`.
  [[nodiscard]] Result<void> keep(ChangeStream& session, Lsn lsn);

  /// These are the objects that the job has, or is about to get. They exist from open() on.
  [[nodiscard]] ServerObjects& objects() { return *objects_; }
  [[nodiscard]] const ServerObjects::Publication& publication() const { return publication_; }
  /// Checks the server while `stream` is being read. Returns whether the publication has changed.
  [[nodiscard]] Result<bool> inspect(const ChangeStream& stream);
  /// Calls CaptureOptions::on_slot_bytes.
  [[nodiscard]] Result<void> report_size();

  /// For --compare: drops what the job and its predecessors have left.
  [[nodiscard]] Result<void> retire_all();
  /// After a run that has got no slot, drops the publication that it has made.
  void clean_up();

 private:
  [[nodiscard]] Result<std::string> choose_name();
  [[nodiscard]] Result<std::optional<Lsn>> open_previous(const std::vector<SourceTable>& tables);
  [[nodiscard]] Result<void> retire_others(const std::string& kept, std::string_view why);

  const CaptureContext& context_;
  const Reporter reporter_ = context_.restarts.reporter();
  CaptureState& state_;
  Database& db_;
  const std::vector<std::string> names_;
  std::optional<ServerObjects> objects_;
  ServerObjects::Publication publication_;
  ServerObjects::Publication followed_;  ///< This is that of CaptureState::slot.
  bool needs_new_ = false;
  std::string gap_;  ///< This says why the slot cannot continue the topics, or is empty.
};

/// Reports that changes may be missing, which fails the run at its end.
[[nodiscard]] Result<void> report_capture_gap(const CaptureContext& context,
                                              const std::string& why);

}  // namespace spool
