#pragma once
/// Converts between what a job is and the facts of its resume file. Only this codec knows what it
/// means if the file of an older release lacks a fact.

#include <set>

#include "backend/job_definition.h"
#include "backend/resume/resume_file.h"

namespace spool {

/// Decodes all fields but the schema ids, which SchemaIds::update_saved() reads and writes.
[[nodiscard]] JobDefinition saved_definition(const std::set<SavedFact>& facts);
/// Gives the file each of the selection, the program and the period that `job` has.
void save_definition(ResumeFile& file, const JobDefinition& job);

}  // namespace spool
