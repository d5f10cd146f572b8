#pragma once
/// Decides when produce, replay or `consume --to` gives the notice about absent fields. The notice
/// names fields that --where, --jq, --key-from or --timestamp-from use but that no record has had,
/// which usually means a typing error. JsonQuery collects those fields and prints the notice.
///
/// An attended run always gets the notice. An unattended job that saves its position gets it only
/// in the first run that reads records with these expressions. That run saves their hash, in the
/// resume file or in the metadata of its commits. Any other run gets it only if no result has data.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "format/jq/json_query.h"

namespace spool {

struct GroupOptions;

/// One object covers all expressions of a command. It is thread-safe.
class FieldNotice {
 public:
  struct Options {
    bool is_attended =
        false;  ///< This is a dry run, or it shows routine messages, as on a terminal.
    bool saves_position = false;         ///< The job has --resume or a group.
    bool follows = false;                ///< The command has -f.
    JsonQuery::Job::RedoHint redo_hint;  ///< Returns a hint on how to process the records again.
  };
  /// Makes the queries collect their absent fields. Construct it before the first record.
  FieldNotice(std::vector<JsonQuery> queries, Options options);

  /// Receives the hash that an earlier run has saved. A hash of other expressions is ignored, and
  /// so is any hash once this run has read a record.
  void remember_saved_hash(std::string_view hash);
  /// Returns the hash of the expressions, or an empty string until this run or an earlier one has
  /// read a record with them.
  [[nodiscard]] std::string hash_to_save() const;
  /// Does the work of the last two functions for a resume file, whose `keys` name the advice that
  /// the job has been given. The new hash replaces that of any other expressions.
  void update_advised(std::set<std::string>& keys);
  /// Returns whether an earlier run has read records with these expressions.
  [[nodiscard]] bool is_known() const { return is_known_; }

  /// Returns a bit for each field or pattern that the expressions need, for FieldEvidence::needed.
  [[nodiscard]] std::uint64_t needed() const { return job_->needed; }
  /// Returns whether an expression needs an environment variable that is not set.
  [[nodiscard]] bool lacks_variable() const { return job_->lacks_variable; }
  /// Prints the notice if it is due, at most once. Does nothing before the first record.
  void report() const;

 private:
  const std::vector<JsonQuery> queries_;
  const bool is_attended_;
  const std::shared_ptr<JsonQuery::Job> job_ = std::make_shared<JsonQuery::Job>();
  std::string hash_;
  std::atomic<bool> is_known_ = false;
};

/// Marks the job as caught up in its health reports, and prints the notice if it is due. A command
/// with -f calls this whenever it has done all the work that it knows of.
void on_caught_up(const GroupOptions& options);

}  // namespace spool
