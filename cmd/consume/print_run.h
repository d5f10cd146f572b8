#pragma once
/// Many batches in a row, filtered and printed by two threads. Each of them
/// takes whole pieces of the log from reading to writing: a piece that went from thread to thread
/// would go from one processor's cache to the other's, which can take longer than all the rest.
///
/// Only what is plainly in order is taken: whole batches outside open transactions, each where it
/// is due. Whatever else comes, and whatever is wrong, ends the run before it, and is the caller's.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "group/offset_store.h"
#include "log/record_stream.h"
#include "reading/printer.h"
#include "runtime/output.h"

namespace spool {

class PrintRun {
 public:
  /// `before_write` is told the offset behind a piece and how many bytes it prints, before they are
  /// written; by either thread, in turns. The output must not escape.
  PrintRun(const ConsumeOptions& options, const Printer& printer, Output& output,
           std::function<void(Offset next, std::size_t bytes)> before_write);

  /// Whether print() can be used with these options.
  [[nodiscard]] bool supported() const { return printers_.size() == 2; }

  struct Counts {
    std::int64_t read = 0;
    std::int64_t printed = 0;  ///< the others were filtered out
  };
  /// Prints what there is of a long run below `limit`, and lets the stream go on behind it; nullopt
  /// where there is no such run. False ends up in output.failed().
  [[nodiscard]] std::optional<Counts> print(RecordStream& stream, const TopicPartition& at,
                                            Offset limit);

 private:
  std::vector<Printer> printers_;  ///< one for each thread; their failure counts are not reported
  std::string required_;           ///< a value without these bytes fails --grep
  const bool values_only_;         ///< nothing else of a record is filtered or printed
  Output& output_;
  const std::function<void(Offset, std::size_t)> before_write_;
  int pause_ = 0;  ///< turns until it is worth to look again
};

}  // namespace spool
