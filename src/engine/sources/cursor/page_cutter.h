#pragma once
/// Decides how much of a page `spool produce --paged` stores. A page is the output of one run of
/// the command. It may end among records that share a cursor value, and a command that compares
/// with > would then skip the rest of them. So a page is cut after its last-but-one new value, and
/// the next run prints the last value's records again. With the values 4, 5, 5, 6 and 6, three
/// records are stored. A page with one new value is stored whole.
///
/// The cutter reads ahead of CursorLoader with its own Framer and CursorRun. It counts entries,
/// which are records and malformed records, and releases those that are sure to be stored.

#include "engine/sources/cursor/cursor.h"
#include "format/framing.h"

namespace spool {

/// Serves one page, on one thread.
class PageCutter {
 public:
  /// `framing` is that of the loader, and `run` is a copy of the loader's, before any record.
  PageCutter(FramingOptions framing, CursorRun run);
  PageCutter(const PageCutter&) = delete;
  PageCutter& operator=(const PageCutter&) = delete;

  /// Reads what is new in `text`, which begins at the first byte that the loader has not parsed.
  /// `eof` says that the page ends here.
  void read_ahead(std::string_view text, bool eof);
  /// Notes that the loader has removed so many bytes from the front of its text.
  void on_parsed(std::size_t bytes) { read_bytes_ -= std::min(bytes, read_bytes_); }
  /// Returns how many bytes of that text the cutter has read.
  [[nodiscard]] std::size_t read_bytes() const { return read_bytes_; }

  /// Returns how many entries of the page the loader may parse, or INT64_MAX for all of them.
  [[nodiscard]] std::int64_t released() const { return released_; }
  /// Returns whether the entries after the released ones are left to the next run.
  [[nodiscard]] bool is_cut() const { return is_cut_; }
  /// Returns the run that has admitted all records, including those after the cut.
  [[nodiscard]] const CursorRun& run() const { return run_; }

 private:
  [[nodiscard]] Result<void> read_entries(std::string_view text, bool eof);
  [[nodiscard]] Result<void> add_record(std::string_view json);
  void add_entry(bool has_value);

  Framer framer_;
  CursorRun run_;
  std::size_t read_bytes_ = 0;  ///< How far the cutter is ahead of the loader.
  std::int64_t entries_ = 0;
  std::int64_t value_end_ = 0;  ///< The entries up to the last one of the present value.
  std::int64_t released_ = 0;
  /// Records without a value precede the one that has it, as a transaction's changes precede its
  /// commit. Otherwise they belong to the value before them, and a cut must not leave them out.
  bool values_come_last_ = false;
  bool is_cut_ = false;
};

}  // namespace spool
