/// What --from-table does without a job: the check before a topic is created, and --dry-run.

#include "engine/sources/tables/capture.h"
#include "engine/sources/tables/column_exclusions.h"

namespace spool {
namespace {

/// Describes the tables as a first run would.
Result<std::vector<SourceTable>> describe_anew(const CaptureOptions& options, TableSource& source,
                                               bool applies_exclusions) {
  TRY_ASSIGN(std::vector<SourceTable> tables, source.describe());
  TRY(source.check(tables));
  if (applies_exclusions) TRY(apply_exclusions(options, {}, Reporter(), tables));
  return tables;
}

/// Returns false if no snapshot could be taken.
Result<bool> preview_snapshot(const CaptureContext& context, TableSource& source,
                              const std::vector<SourceTable>& tables) {
  TRY_ASSIGN(const TableSource::Start start, source.begin_snapshot({}, tables));
  if (start != TableSource::Start::kReady) return false;
  CaptureCommits commits(context);
  const RowEvent event{"compare", SystemClock().now()};
  for (std::size_t i = 0; i < tables.size(); ++i) {
    TableTopic topic(context, commits,
                     *context.producer.topics().at(context.options.tables[i].topic));
    TRY(topic.preview({std::bind_front(&TableSource::scan, &source, std::cref(tables[i])), event}));
  }
  return true;
}

}  // namespace

Result<void> check_before_new_topics(const CaptureOptions& options, Producer& producer) {
  const auto exists = [&](const CaptureOptions::Table& table) {
    const auto found = producer.find_topic(table.topic);
    return found || found.error().code != Errc::kNotFound;  // Opening it reports other errors.
  };
  const ResumeFile* const file = producer.resume_file();
  if (file == nullptr || std::ranges::all_of(options.tables, exists)) return {};
  TableSource source(options);
  TRY(source.open());
  TRY(describe_anew(options, source, !file->loaded()));
  return {};
}

Result<void> preview_capture(const CaptureContext& context) {
  TableSource source(context.options);
  TRY(source.open());
  TRY_ASSIGN(const auto tables, describe_anew(context.options, source, true));
  auto done = preview_snapshot(context, source, tables);
  const bool is_whole = source.end_snapshot();
  if (done && *done) return {};
  if (!done && is_whole) return done.take_error();
  return fail(Errc::kConflict, "the dry run has given way to a session that locks the table",
              {"run it again"});
}

}  // namespace spool
