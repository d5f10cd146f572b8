#pragma once
/// A Producer that can send one transaction while it holds the records of the next.
///
/// Only the sending is in the background. The caller's thread still adds the offsets and commits,
/// so the group's generation is the one in which it has just checked its partitions.

namespace spool {

/// Requires ProducerOptions::commits_offsets.
class OverlappingProducer {
 public:
  virtual ~OverlappingProducer() = default;

  /// Begins a transaction with the held records; false if it cannot now. Until commit_transaction()
  /// succeeds, it commits only those, and discard() drops only later ones. abort_transaction()
  /// drops both. A failure to send is reported by the commit.
  [[nodiscard]] virtual bool send_ahead() = 0;
  /// Whether a commit would have to wait for acknowledgements.
  [[nodiscard]] virtual bool is_sending() const = 0;
};

}  // namespace spool
