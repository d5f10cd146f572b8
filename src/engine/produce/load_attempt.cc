#include "engine/produce/load_attempt.h"

#include <algorithm>

#include "engine/produce/direct_load_sink.h"
#include "engine/produce/pipe_loader.h"

namespace spool {

LoadAttempt::LoadAttempt(const Destination& to, Framer framer, schema::Serdes serdes,
                         RestartState& memory, const ProduceOptions& options,
                         const EngineContext& common, LoadObserver& observer)
    : memory_(memory),
      options_(options),
      common_(common),
      framer_(std::move(framer)),
      target_(to.backend, to.producer, std::move(serdes), options, common, observer),
      waiter_(input_, to.program != nullptr ? static_cast<Downstream&>(*to.program) : to.producer,
              options, common.timeout_ms, observer) {
  if (to.program != nullptr) {
    intake_ = std::make_unique<ProgramLoadSink>(*to.program, framer_, target_, rejects_,
                                                memory.program, memory.restarts, options, common);
  } else {
    intake_ = std::make_unique<DirectLoadSink>(framer_, target_, rejects_, options, common);
  }
  const RecordLoader::Parts parts{framer_,         *intake_, rejects_, target_, waiter_,
                                  memory.restarts, observer, options,  common};
  if (options.cursor) {
    if (!memory.cursor) memory.cursor.emplace(*options.cursor, common, to.backend.scratch_dir());
    loader_ = std::make_unique<CursorLoader>(parts, *memory.cursor, memory.rejects);
  } else if (options.piped) {
    loader_ = std::make_unique<PipeLoader>(parts, static_cast<ProgramLoadSink&>(*intake_));
  } else {
    loader_ = std::make_unique<RecordLoader>(parts);
  }
  if (memory.program.failure) loader_->only_catch_up();
  stream_.emplace(input_, framer_, *loader_, waiter_, options, common.reporter);
}

Result<void> LoadAttempt::open_input() {
  if (!options_.read_input || !options_.command.empty()) return {};
  if (!options_.tracks_files()) return input_.open_next();
  const FileText::Decoding decoding = options_.file_decoding(framer_);
  TRY_ASSIGN(files_,
             FileLoader::open({input_options_, decoding, framer_, *loader_, waiter_.downstream(),
                               *common_.account, memory_.files, common_.reporter}));
  return {};
}

Result<void> LoadAttempt::open_target() {
  TRY(target_.open());
  TRY(intake_->start(files_.get()));
  const ResumeFile* const file = target_.producer().resume_file();
  if (file == nullptr) return {};
  if (input_options_.framing.mode == FramingOptions::Mode::kCsv)
    framer_.csv().keeps_old_rules = target_.numbers->keeps_old_table_rules();
  rejects_.begin_attempt();
  const std::int64_t stored = file->state().done.target.count;
  const std::int64_t letters = common_.account->totals().dead_lettered - rejects_.unsaved_letters();
  if (!memory_.stored_before) memory_.stored_before = stored;
  taken_earlier_ = std::max<std::int64_t>(stored - *memory_.stored_before - letters, 0);
  loader_->count_stored(taken_earlier_);
  return {};
}

Result<void> LoadAttempt::read_source(const OptionSignature& settings) {
  if (options_.cursor) {
    auto done = static_cast<CursorLoader&>(*loader_).run();
    if (options_.program.jq) static_cast<ProgramLoadSink&>(*intake_).program().uncount_unsaved();
    return done;
  }
  if (!options_.read_input) return loader_->take_given();
  waiter_.note_input();
  if (loader_->count_reached()) return {};
  return files_ ? files_->run(settings, target_.numbers ? &*target_.numbers : nullptr)
                : stream_->run();
}

Result<void> LoadAttempt::read(const OptionSignature& settings) {
  auto done = read_source(settings);
  if (std::string dialect; waiter_.timed_out()) (void)loader_->end_run(done, dialect);
  if (memory_.program.failure) return fail(*memory_.program.failure);
  return done;
}

bool LoadAttempt::start_over() {
  const auto dropped = files_ ? files_->dropped_delivery() : std::nullopt;
  if (!dropped) return false;
  (void)waiter_.downstream().finish();
  (void)target_.producer().close();
  rejects_.forget_delivery(*dropped);
  rejects_.count_stored(true);
  common_.account->give_back_pending();
  memory_.restarts.again();
  return true;
}

bool LoadAttempt::absorb(const Error& error) {
  Restarts& restarts = memory_.restarts;
  if (!intake_->holds_back_log()) {
    if (restarts.absorb_refusal(waiter_.downstream(), error)) return true;
    if ((options_.resume || (options_.follow && taken() == 0)) && restarts.absorb(error))
      return true;
    if (!intake_->must_catch_up(error)) return false;
  }
  restarts.again();
  return true;
}

void LoadAttempt::prepare_restart() {
  if (files_) files_->remember_handles();
}

void LoadAttempt::report_mistakes() const {
  if (options_.filter) options_.filter->report_mistakes(common_.reporter);
  if (options_.program.jq) options_.program.jq->report_mistakes(common_.reporter);
  target_.shaper()->times().report();
}

}  // namespace spool
