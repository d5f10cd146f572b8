#pragma once
/// Decides when produce, replay or `consume -g` prints the notice about absent fields. The notice
/// names each field that an expression uses but that no record has had, such as the typing error in
/// `--where .staus`. The expressions are those of --where, --jq, --key-from and --timestamp-from.
/// FieldWatch collects the absent fields and prints the notice.
///
/// Whether a run gets the notice depends on how it is run:
/// - An attended run, which a person watches, as on a terminal, always gets it.
/// - An unattended job that saves its position gets it in the first run that reads records with
///   these expressions. To tell later runs, that run saves a hash of the expressions in its resume
///   file or in the metadata of its commits.
/// - An unattended run that saves no position gets it only if none of its results has data.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "format/jq/query_watch.h"
#include "runtime/engine_context.h"

namespace spool {

/// One object covers all expressions of a command. It is thread-safe.
class FieldNotice {
 public:
  struct Options {
    /// This is a dry run, or it shows routine messages, as on a terminal.
    bool is_attended = false;
    bool saves_position = false;     ///< The job has --resume or a group.
    bool follows = false;            ///< The command has -f.
    WatchedJob::RedoHint redo_hint;  ///< Returns a hint on how to process the records again.
  };
  /// Makes the queries collect their absent fields. Construct it before the first record.
  FieldNotice(std::vector<JsonQuery> queries, Options options);

  /// Suppresses the notice of an unattended run if `hash`, which an earlier run has saved, is that
  /// of these expressions. Does nothing once this run has read a record.
  void remember_saved_hash(std::string_view hash);
  /// Returns the hash of the expressions, or an empty string until this run or an earlier one has
  /// read a record with them.
  [[nodiscard]] std::string hash_to_save() const;
  /// Loads or saves the hash for a job with a resume file, in place of the two functions above.
  /// `keys` is the file's list of messages that the job has already printed. If the hash is in
  /// `keys`, it is remembered. Otherwise, once a record has been read, it replaces any older hash
  /// there.
  void update_advised(std::set<std::string>& keys);
  /// Prints the notice if it is due, at most once. Does nothing before the first record.
  void report() const;

 private:
  const std::vector<JsonQuery> queries_;
  const bool is_attended_;
  const std::shared_ptr<WatchedJob> job_ = std::make_shared<WatchedJob>();
  std::string hash_;
  std::atomic<bool> is_known_ = false;
};

/// Prints the notice in `options` if it is due, and marks the job as caught up in its health
/// reports. A command with --follow calls this whenever it has processed all the input that it
/// knows of.
void on_caught_up(const EngineContext& engine);

}  // namespace spool
