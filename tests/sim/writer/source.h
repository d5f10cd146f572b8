#pragma once
/// The input of a job: real files, or a topic on the simulated disk or in the simulated cluster. It
/// keeps the ledger up to date.

#include <memory>

#include "cluster_topic.h"
#include "ledger.h"

namespace spool::sim {

class Source {
 public:
  virtual ~Source() = default;
  /// The command's arguments that name it.
  [[nodiscard]] virtual std::vector<std::string> names() const = 0;
  [[nodiscard]] virtual int streams() const = 0;
  virtual void append(int stream, int count) = 0;
  /// `fault` is one of those of a source that the plan has.
  virtual void suffer(Fault fault, int stream) = 0;
  /// The resume file is back at a version from when the ledger had so many records.
  virtual void note_restored_state(std::size_t /*records*/) {}
  /// Takes note of the losses that a command has reported.
  virtual void read_messages(const std::string& /*said*/) {}
  /// Throws if the job has saved a position that it cannot have reached.
  virtual void judge_checkpoint() {}
};

/// Replaces the files in `folder`.
[[nodiscard]] std::unique_ptr<Source> make_files(World& world, const Plan& plan, Ledger& ledger,
                                                 const std::string& folder);
[[nodiscard]] std::unique_ptr<Source> make_source_topic(World& world, const Plan& plan,
                                                        Ledger& ledger);
[[nodiscard]] std::unique_ptr<Source> make_cluster_source(World& world, const Plan& plan,
                                                          Ledger& ledger, ClusterTopic& topic);

}  // namespace spool::sim
