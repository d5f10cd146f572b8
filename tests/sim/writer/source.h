#pragma once
/// The input of a job, real files or a topic on the simulated disk. It keeps the ledger up to date.

#include <memory>

#include "ledger.h"

namespace spool::sim {

class Source {
 public:
  virtual ~Source() = default;
  /// The command's arguments that name it.
  [[nodiscard]] virtual std::vector<std::string> names() const = 0;
  virtual void append(int stream, int count) = 0;
  /// `fault` is one of those of a source that the plan has.
  virtual void suffer(Fault fault, int stream) = 0;
};

/// Replaces the files in `folder`.
[[nodiscard]] std::unique_ptr<Source> make_files(World& world, const Plan& plan, Ledger& ledger,
                                                 const std::string& folder);
[[nodiscard]] std::unique_ptr<Source> make_source_topic(World& world, const Plan& plan,
                                                        Ledger& ledger);

}  // namespace spool::sim
