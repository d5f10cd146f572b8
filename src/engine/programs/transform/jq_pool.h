#pragma once
/// Evaluates --jq on other cores, and gives the records back in their order. It keeps only results
/// without a failure or a doubt. The caller evaluates any other record again, so errors, warnings
/// and dead letters have one path.
///
/// The pool is not used if a schema or a filter of consume has already parsed the record.

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "engine/programs/program_input.h"
#include "format/jq/json_query.h"
#include "runtime/crew.h"

namespace spool {

/// The results of one record. Borrows everything.
struct Evaluated {
  const JsonResults* results = nullptr;  ///< null if the record has yet to be evaluated
  std::span<const JsonResults::Entry> entries = {};
};

/// For one thread.
class JqPool {
 public:
  /// Records are evaluated in pieces of about this size. Only a smaller record may be added.
  static constexpr std::size_t kPieceBytes = std::size_t{16} << 10;
  using OnRecord = std::function<void(const InputRecord&, const Evaluated&)>;

  /// `reads_table` is as in RunnerOptions.
  JqPool(const JsonQuery& query, bool reads_table, OnRecord on_record);
  ~JqPool();
  JqPool(const JqPool&) = delete;
  JqPool& operator=(const JqPool&) = delete;

  /// Copies a record that no schema has decoded. May give back earlier ones.
  void add(const InputRecord& record);
  /// Gives back all records.
  void drain();
  [[nodiscard]] bool empty() const { return !open_ && submitted_ == 0; }

 private:
  struct Piece;
  class Queue;
  void submit();
  void give_back_oldest();

  const OnRecord on_record_;
  const std::shared_ptr<Queue> queue_;
  std::size_t submitted_ = 0;  ///< pieces in the queue
  std::unique_ptr<Piece> open_;
  std::vector<std::unique_ptr<Piece>> spare_;
  Crew crew_;
};

}  // namespace spool
