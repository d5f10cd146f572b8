#pragma once
/// Decides when a job that stores says which fields its expressions name in vain. A job with a
/// saved position says so in its first run that reads records with them, and saves their hash.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "format/jq/json_query.h"

namespace spool {

struct GroupOptions;

/// Thread-safe.
class FieldNotice {
 public:
  struct Options {
    bool is_attended = false;  ///< a dry run, or on a terminal
    bool saves_position = false;
    bool follows = false;
    JsonQuery::Job::RedoHint redo_hint;
  };
  /// Before the first record.
  FieldNotice(std::vector<JsonQuery> queries, Options options);

  /// What an earlier run has saved of hash_to_save(). Before the first record.
  void note_saved_hash(std::string_view hash);
  /// Empty until a run has read a record with these expressions.
  [[nodiscard]] std::string hash_to_save() const;
  /// Both of those, for ResumeOptions::update_advised.
  void update_advised(std::set<std::string>& keys);
  /// Whether an earlier run has read records with these expressions.
  [[nodiscard]] bool is_known() const { return is_known_; }

  /// For FieldEvidence::needed.
  [[nodiscard]] std::uint64_t needed() const { return job_->needed; }
  [[nodiscard]] bool lacks_variable() const { return job_->lacks_variable; }
  /// Gives the notice, unless no record was read yet.
  void report() const;

 private:
  const std::vector<JsonQuery> queries_;
  const bool is_attended_;
  const std::shared_ptr<JsonQuery::Job> job_ = std::make_shared<JsonQuery::Job>();
  std::string hash_;
  std::atomic<bool> is_known_ = false;
};

/// For a command with -f, when it has done all the work that it knows of.
void note_caught_up(const GroupOptions& options);

}  // namespace spool
