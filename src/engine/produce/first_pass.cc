#include "engine/produce/first_pass.h"

#include <algorithm>
#include <mutex>
#include <unistd.h>

#include "backend/signals.h"
#include "engine/produce/keyless_input.h"
#include "engine/produce/parallel_check.h"
#include "engine/sinks/dry_run/printing_producer.h"

namespace spool {
namespace {

/// Holds back the messages of the pass, which may explain its error.
class FirstPassMessages final : public LoadObserver {
 public:
  [[nodiscard]] Reporter reporter() {
    return Reporter::to([this](const Diagnostic& diagnostic) {
      const std::lock_guard guard(mutex_);
      if (diagnostic.level >= Level::kAdvice) diagnostics_.push_back(diagnostic);
    });
  }
  void inspect(const std::string& path, std::string_view start) override {
    last_path_ = path;
    last_start_ = start;
  }
  void release(const InspectInput& inspect_input, const Reporter& reporter) {
    if (!last_start_.empty()) inspect_input(last_path_, last_start_);
    for (const Diagnostic& diagnostic : diagnostics_)
      reporter.report(diagnostic);
  }

 private:
  std::mutex mutex_;
  std::vector<Diagnostic> diagnostics_;
  std::string last_path_;
  std::string last_start_;
};

bool needs_first_pass(const ProduceOptions& options) {
  return options.read_input && !options.tracks_files() && !options.producer.transactional &&
         !options.program.has_command() && !options.piped &&
         options.program.bad_records.stops(RecordFault::kMalformed);
}

/// Returns the options of the pass, which reads only the files that have an entry in `input_ends`.
ProduceOptions first_pass_options(ProduceOptions options, const Reporter& reporter) {
  options.is_first_pass = true;
  std::erase_if(options.files,
                [&](const std::string& path) { return !options.input_ends.contains(path); });
  options.rate.reset();
  options.tee = options.report = false;
  options.framing.reporter = options.producer.reporter = reporter;
  return options;
}

bool limits_new_topic(const Producer& producer) {
  return std::ranges::any_of(producer.topics(), [&](const auto& topic) {
    return producer.has_created(topic.first) && topic.second->config().max_message_bytes();
  });
}

Result<void> parse_files(Backend& backend, Producer& target, schema::Serdes& serdes,
                         const ProduceOptions& options, const EngineContext& engine,
                         LoadObserver& observer) {
  const auto producer = open_validating_producer(backend, target, options.producer);
  LoadAttempt::RestartState state{Restarts(engine, /*follows=*/false, "checking")};
  std::unique_ptr<ProgramDriver> program;
  if (options.program.has_program()) {
    TRY_ASSIGN(program, ProgramDriver::open(*producer, options.program, backend, engine,
                                            state.restarts.result_refusal));
  }
  TRY_ASSIGN(Framer framer, Framer::make(options.framing));
  LoadAttempt load({backend, *producer, program.get()}, std::move(framer), std::move(serdes), state,
                   options, engine, observer);
  auto done = load.open_input();
  if (done) done = load.open_target();
  if (done) {
    done = load.read({});
    // --jq fails at an earlier record than the reader does.
    if (auto finished = load.waiter().downstream().finish(); !finished) done = std::move(finished);
    if (!done) {
      // The message of --jq already ends with the line from which nothing is stored.
      const bool names_line = program && program->program_failed() && is_bad_record(done.error());
      done = fail(done.error().code,
                  done.error().summary() + (names_line ? ", or before it" : "; nothing is stored"),
                  done.error().hints);
      drop_futile_skip_hint(options, *producer, done.error());
      if (done.error().code == Errc::kTooLarge && limits_new_topic(*producer))
        done.error().hints.emplace_back(
            "the topic is not created yet, so use --config-topic max.message.bytes=N");
    }
  }
  serdes = load.take_serdes();
  if (!done && pending_signal() == 0) load.report_mistakes();
  return done;
}

}  // namespace

Result<void> run_first_pass(Backend& backend, Producer& target, schema::Serdes& serdes,
                            ProduceOptions& options, const EngineContext& engine,
                            const InspectInput& inspect) {
  if (!needs_first_pass(options)) return {};
  options.input_ends = Input::find_ends(options.files);
  if (options.input_ends.empty()) return {};
  FirstPassMessages messages;
  EngineContext silent = engine;
  silent.reporter = messages.reporter();
  silent.counters = std::make_shared<RecordCounters>(silent.reporter);
  const ProduceOptions checking = first_pass_options(options, silent.reporter);
  if (passes_parallel_check(backend, target, checking, silent)) return {};
  const off_t stdin_position = ::lseek(STDIN_FILENO, 0, SEEK_CUR);
  auto done = parse_files(backend, target, serdes, checking, silent, messages);
  if (options.input_ends.contains("-")) (void)::lseek(STDIN_FILENO, stdin_position, SEEK_SET);
  if (done || pending_signal() != 0) return {};
  messages.release(inspect, engine.reporter);
  return done;
}

}  // namespace spool
