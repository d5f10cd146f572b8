#include "engine/sinks/stores/batch_writer.h"

namespace spool {
namespace {

/// At most so many later items are tried, to see whether the table takes any.
constexpr std::size_t kProbedItemsMax = 1000;

bool may_be_row_fault(const Error& error) {
  return error.code == Errc::kInvalid || error.code == Errc::kExists ||
         error.subject == kMaybeRowFault;
}

}  // namespace

Result<StagedBatch> BatchWriter::write(StoreItems items, std::int64_t streak_max) {
  const bool has_totals = rows.table().has_totals;
  StagedBatch out;
  std::int64_t streak = 0;
  has_savepoint_ = successes_[0].is_recent = successes_[1].is_recent = false;
  for (RefusalSearch search(items.size()); !search.done() && out.is_open;) {
    const ItemRange range = search.next();
    TRY_ASSIGN(auto refusal, attempt(items, range, RowWriter::Method::kUpsert));
    if (!refusal) {
      search.on_success();
    } else if (!refusal->ends_transaction) {
      if (refusal->error.code == Errc::kExists || !search.on_failure(refusal->blamed)) continue;
      if (!has_totals) {
        TRY_ASSIGN(refusal, attempt_in_steps(items, range, std::move(*refusal)));
      }
    }
    if (!refusal) {
      streak = 0;
      continue;
    }
    // SQLite has run all earlier rows by the time that it ends the transaction.
    out.is_open = !refusal->ends_transaction;
    const ItemRange refused = out.is_open || range.size() == 1 ? range : refusal->blamed;
    Error& error = refusal->error;
    if (refused.size() != 1) return fail(error);
    if (out.is_open && !has_totals && error.subject == kMaybeRowFault) {
      TRY_ASSIGN(error, judge(items, refused.first, std::move(error)));
    }
    if (++streak == streak_max || error.code != Errc::kInvalid) out.is_open = false;
    out.refusals.emplace_back(refused.first, std::move(error));
  }
  TRY(db_.sync());
  return out;
}

BatchWriter::Outcome BatchWriter::attempt(StoreItems items, ItemRange range,
                                          RowWriter::Method method, bool keeps) {
  if (!std::exchange(has_savepoint_, true)) TRY(db_.send("savepoint spool"));
  const RowHistory before = rows.history;
  auto applied = rows.apply(items, range, method);
  if (applied && !keeps) {
    rows.history = before;
    TRY(undo());
    return std::nullopt;
  }
  if (applied) {
    std::array<const StoreItem*, 2> last{};
    for (const StoreItem* const item : items.subspan(range.first, range.size()))
      last[item->is_tombstone ? 1 : 0] = item;
    for (std::size_t kind = 0; kind < last.size(); ++kind)
      if (last[kind] != nullptr) successes_[kind] = {true, *last[kind]};
    has_savepoint_ = false;
    TRY(db_.send("release savepoint spool"));
    return std::nullopt;
  }
  Refusal out{std::move(applied.error()), db_.blamed};
  if (!may_be_row_fault(out.error)) return fail(out.error);
  if (rows.table().is_view && out.error.hints.empty()) out.error.hints = {kPrimaryKeyHint};
  TRY_ASSIGN(const bool is_open, undo());
  out.ends_transaction = !is_open;
  return out;
}

/// Gives a single item a second try, if its `first` has failed in an upsert.
BatchWriter::Outcome BatchWriter::attempt_in_steps(StoreItems items, ItemRange range, Refusal first,
                                                   bool keeps) {
  if (first.ends_transaction || !rows.has_upserted()) return first;
  return attempt(items, range, RowWriter::Method::kSteps, keeps);
}

/// Returns to the savepoint. Returns false if the database has rolled back the whole transaction.
Result<bool> BatchWriter::undo() {
  if (!rows.has_sent()) return true;
  // The writer may have stopped before it saw the errors of its queued statements.
  if (const auto rest = db_.sync(); !rest && !may_be_row_fault(rest.error()))
    return fail(rest.error());
  if (!db_.in_transaction()) return false;
  TRY(db_.query("rollback to savepoint spool"));
  return true;
}

/// Returns the error of an item that has failed alone: as a bad record if others succeed, and
/// otherwise as one that stops the job.
Result<Error> BatchWriter::judge(StoreItems items, std::size_t index, Error error) {
  const bool is_tombstone = items[index]->is_tombstone;
  Successes& others = successes_[is_tombstone ? 1 : 0];
  const std::size_t step = 1 + (items.size() - index) / kProbedItemsMax;
  for (std::size_t i = index + 1; i < items.size() && !others.is_recent; i += step) {
    if (items[i]->is_tombstone != is_tombstone) continue;
    TRY_ASSIGN(others.is_recent, would_succeed(*items[i]));
  }
  if (!others.is_recent && others.last) {
    TRY_ASSIGN(others.is_recent, would_succeed(*others.last));
  }
  error.subject.clear();
  if (!others.is_recent)
    return error.with_hint(
        "repair the table; this record counts as bad only once the table takes another one");
  error.code = Errc::kInvalid;
  return error;
}

Result<bool> BatchWriter::would_succeed(const StoreItem& item) {
  const std::array<const StoreItem*, 1> items{&item};
  TRY_ASSIGN(auto refusal, attempt(items, {0, 1}, RowWriter::Method::kUpsert, false));
  if (refusal) {
    TRY_ASSIGN(refusal, attempt_in_steps(items, {0, 1}, std::move(*refusal), false));
  }
  if (refusal && refusal->ends_transaction)
    return fail(Errc::kIo, refusal->error.context, refusal->error.hints);
  return !refusal;
}

}  // namespace spool
