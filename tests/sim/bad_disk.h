#pragma once
/// The faults that destroy synced data. Only one machine of a schedule has them, so that another
/// one always has each committed record.

#include "node.h"

namespace spool::sim {

class BadDisk {
 public:
  BadDisk(World& world, Machine& machine) : world_(world), machine_(machine) {}

  [[nodiscard]] Machine& machine() { return machine_; }
  /// Changes a byte of a file of the partition. With `may_shorten`, for which the node must be
  /// down, it may truncate or delete the file instead.
  void damage(bool may_shorten);
  void back_up();
  [[nodiscard]] bool has_backup() const { return !backup_.empty(); }

  // The node must be down for these.
  /// Unpacks the backup on an empty disk, or over the directory.
  void restore();
  void replace();

 private:
  void write(const std::string& path, const std::string& content);

  World& world_;
  Machine& machine_;
  const bool spares_segments_ = world_.chance(20);
  std::map<std::string, std::optional<std::string>> backup_;  ///< nullopt for a folder
  broker::Watermark backup_watermark_;
  Uuid backup_directory_;
};

}  // namespace spool::sim
