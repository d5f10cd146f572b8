#include "engine/produce/parallel_check.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <fcntl.h>
#include <thread>
#include <unistd.h>

#include "base/clock.h"
#include "engine/sinks/dry_run/printing_producer.h"
#include "runtime/crew.h"

namespace spool {
namespace {

/// A smaller share is not worth a thread.
constexpr std::int64_t kThreadShareMin = std::int64_t{1} << 20;
constexpr std::size_t kLineSearchBytes = std::size_t{64} << 10;

/// Returns whether the records are lines, or JSON values, that can be checked without earlier ones.
/// --jq has a thread pool of its own, and plain lines need no parsing.
bool suits_threads(const ProduceOptions& options) {
  using enum FramingOptions::Mode;
  const FramingOptions& framing = options.framing;
  const bool has_lines =
      framing.mode == kDelimiter && framing.delimiter == "\n" && !framing.record_start;
  return (has_lines || framing.mode == kJson || framing.mode == kJsonValues) &&
         framing.skip_lines == 0 && !framing.schemas.any() && options.encoding.empty() &&
         options.topic && !options.count && !options.program.has_program() &&
         !options.plain_lines();
}

/// A file that is to be divided into ranges.
class SplitFile {
 public:
  SplitFile(const std::string& path, const FramingOptions& framing)
      : fd_(::open(path.c_str(), O_RDONLY | O_CLOEXEC)),
        has_json_(framing.mode != FramingOptions::Mode::kDelimiter) {}

  /// Returns whether a thread that begins at `position` reads the text as it is, as it would in the
  /// middle of the file. That is not so at a byte order mark, an archive or a JSON array.
  [[nodiscard]] bool can_begin_at(std::int64_t position) const {
    const std::string start = read(position, kLineSearchBytes);
    return !start.empty() && is_plain_start(start.front()) && archive_format_of(start).empty();
  }
  /// Returns the start of a line after `position` at which a thread can begin, if one is near.
  [[nodiscard]] std::optional<std::int64_t> line_after(std::int64_t position) const {
    const std::string text = read(position, kLineSearchBytes);
    for (std::size_t at = 1; at < text.size(); ++at) {
      const std::int64_t line = position + static_cast<std::int64_t>(at);
      if (text[at - 1] == '\n' && is_plain_start(text[at]) && can_begin_at(line)) return line;
    }
    return std::nullopt;
  }

 private:
  [[nodiscard]] bool is_plain_start(char c) const {
    return has_json_ ? c == '{' : c > ' ' && c <= '~';
  }
  [[nodiscard]] std::string read(std::int64_t position, std::size_t bytes) const {
    std::string text(bytes, '\0');
    const ssize_t got = ::pread(fd_.get(), text.data(), bytes, position);
    text.resize(static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    return text;
  }

  const UniqueFd fd_;
  const bool has_json_;
};

/// Divides the files among the threads, by their sizes. Returns nothing if a file does not allow
/// it.
std::vector<Input::Ranges> divide_files(const ProduceOptions& options) {
  std::int64_t total = 0;
  for (const auto& [path, file] : options.input_ends)
    total += file.size();
  const auto threads =
      std::min(static_cast<std::int64_t>(Crew::default_size()), total / kThreadShareMin);
  if (threads < 2) return {};
  const std::int64_t share = total / threads + 1;
  std::vector<Input::Ranges> shares(1);
  std::int64_t room = share;
  for (const auto& [name, checked] : options.input_ends) {
    // Opening standard input again gives each thread a position of its own.
    const std::string path = name == "-" ? "/dev/stdin" : name;
    std::int64_t begin = name == "-" ? ::lseek(STDIN_FILENO, 0, SEEK_CUR) : 0;
    const SplitFile file(path, options.framing);
    if (!file.can_begin_at(begin)) return {};
    while (begin < checked.size()) {
      if (room <= 0) {
        shares.emplace_back();
        room = share;
      }
      const std::int64_t end =
          std::min(file.line_after(begin + room).value_or(INT64_MAX), checked.size());
      shares.back()[path] = {begin, end};
      room -= end - begin;
      begin = end;
    }
  }
  return shares;
}

/// Refuses every record that the topic's retention might delete, without a look at the topic.
class AnyExpiryCheck final : public RetentionCheck {
 public:
  explicit AnyExpiryCheck(const TopicProducer& topic) : topic_(topic) {}
  bool is_expired(TimestampMs time) override {
    return time >= TimestampMs(0) && topic_.would_expire(time, now_);
  }
  Result<void> check(PartitionId /*partition*/, TimestampMs time,
                     SourceRetention* /*source*/) override {
    return is_expired(time) ? fail(Errc::kInvalid, "the record may expire") : Result<void>();
  }

 private:
  const TopicProducer& topic_;
  const TimestampMs now_ = SystemClock().now();
};

/// The LoadAttempt of one thread, with all that it borrows.
class RangeCheck {
 public:
  RangeCheck(ProduceOptions options, Input::Ranges ranges, EngineContext engine)
      : options_(std::move(options)), engine_(std::move(engine)) {
    options_.framing.reporter = options_.producer.reporter = engine_.reporter = {};
    engine_.counters = std::make_shared<RecordCounters>(Reporter());
    options_.files.clear();
    for (const auto& [path, range] : ranges)
      options_.files.push_back(path);
    options_.input_ends.clear();
    options_.input_ranges = std::move(ranges);
    if (options_.filter) options_.filter = options_.filter->for_thread();
    if (options_.producer.brings_times)
      options_.producer.make_retention_check = [](Producer& /*producer*/, TopicProducer& topic) {
        return std::make_unique<AnyExpiryCheck>(topic);
      };
  }

  /// Only this function uses `backend` and `target`, so the threads can share them.
  [[nodiscard]] Result<void> open(Backend& backend, Producer& target,
                                  const std::atomic<bool>& has_failed) {
    producer_ = open_detached_producer(backend, target, options_.producer, has_failed);

    TRY_ASSIGN(Framer framer, Framer::make(options_.framing));
    load_.emplace(LoadAttempt::Destination{backend, *producer_}, std::move(framer),
                  schema::Serdes(), state_, options_, engine_, observer_);
    TRY(load_->open_input());
    return load_->open_target();
  }
  [[nodiscard]] bool passes() {
    try {
      return load_->read({}).has_value();
    } catch (const std::bad_alloc&) {
      return false;
    }
  }

 private:
  ProduceOptions options_;
  EngineContext engine_;
  LoadObserver observer_;
  std::unique_ptr<Producer> producer_;
  LoadAttempt::RestartState state_{Restarts(engine_, /*follows=*/false, "checking")};
  std::optional<LoadAttempt> load_;
};

}  // namespace

bool passes_parallel_check(Backend& backend, Producer& target, const ProduceOptions& options,
                           const EngineContext& engine) {
  if (!suits_threads(options) || time_is_simulated()) return false;
  std::vector<Input::Ranges> shares = divide_files(options);
  if (shares.size() < 2) return false;
  std::atomic<bool> has_failed = false;
  std::deque<RangeCheck> checks;
  for (Input::Ranges& ranges : shares)
    if (!checks.emplace_back(options, std::move(ranges), engine).open(backend, target, has_failed))
      return false;
  const auto run = [&](RangeCheck& check) {
    if (!check.passes()) has_failed = true;
  };
  std::vector<std::thread> threads;
  for (std::size_t i = 1; i < checks.size(); ++i)
    threads.emplace_back(run, std::ref(checks[i]));
  run(checks.front());
  for (std::thread& thread : threads)
    thread.join();
  return !has_failed;
}

}  // namespace spool
