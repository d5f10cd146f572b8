#include "engine/produce/one_pass_input.h"

#include <algorithm>
#include <cerrno>
#include <termios.h>
#include <unistd.h>

#include <fmt/format.h>

#include "engine/sources/files/file_loader.h"
#include "format/readers/indented_json.h"
#include "runtime/write_all.h"

namespace spool {
namespace {

constexpr int kBulkPauseReads = 16;
/// After a signal, a pipe is read for at most this long.
constexpr std::int64_t kRestOfPipeMs = 1000;
/// Linux keeps this much of a line that is typed at a terminal, and silently drops the rest.
constexpr std::size_t kTerminalLineMax = 4095;
constexpr std::size_t kBufferKeep = std::size_t{1} << 20;

}  // namespace

bool OnePassInput::pipes_open_input() const {
  const bool reads_stdin =
      options_.files.empty() || options_.files == std::vector<std::string>{"-"};
  const bool waits_for_end = options_.piped && !options_.live_pipe;
  return waits_for_end && !options_.producer.transactional && reads_stdin && !input_.reads_file();
}

std::string OnePassInput::following_hint() const {
  return fmt::format("with -f{}, results are stored as input arrives, and totals are per run",
                     options_.files.empty() ? "" : " in place of '-'");
}

/// Rejects the last read if it is a line that the terminal has truncated. Each read gives one line.
Result<void> OnePassInput::reject_truncated_line(std::size_t from) {
  termios mode{};
  if (buffer_.size() - from != kTerminalLineMax + 1 || !input_.name().empty() ||
      ::tcgetattr(STDIN_FILENO, &mode) != 0 || (mode.c_lflag & ICANON) == 0)
    return {};
  const std::string line(buffer_.text().substr(from));
  buffer_.resize(from);
  return loader_.reject_line(
      line, {.code = Errc::kTooLarge,
             .context = fmt::format("the terminal has cut the line at {} bytes", kTerminalLineMax),
             .hints = {"put it in a file, or pipe it to spool"}});
}

/// Copies input to stdout. If that fails, this input is still stored, but the load stops. Nothing
/// is copied after a failure, so the copy has no gap.
void OnePassInput::tee(std::string_view text) {
  if (!options_.tee || text.empty()) return;
  if (tee_lost_ == 0) {
    if (write_shown(text)) return;
    waiter_.remember_tee_errno(errno);
  }
  tee_lost_ += text.size();
}

/// Fails if the input begins with indented JSON. Returns true while its first line, which a pipe
/// may deliver alone, leaves that open.
Result<bool> OnePassInput::awaits_second_line(bool eof) {
  if (!may_be_indented_) return false;
  const std::optional<bool> is_indented = begins_indented_json(buffer_.text());
  may_be_indented_ = !is_indented && !eof && pending_signal() == 0;
  if (is_indented != true) return may_be_indented_;
  const std::string& name = input_.name();
  return fail(indented_input_error(name.empty() ? "the input" : fmt::format("'{}'", name)));
}

/// Parses the records in the first `bytes` of the buffer, and removes their text.
Result<bool> OnePassInput::parse_buffer(std::size_t bytes, bool eof) {
  TRY_ASSIGN(const bool waits, awaits_second_line(eof));
  if (waits) return true;
  buffer_.make_room(JsonRecordParser::kPadding);
  framer_.invalid = decoder_.invalid_in(buffer_.text());
  TextSink::ParseProgress progress;
  auto goes_on = loader_.parse_text(buffer_.text().substr(0, bytes), eof, progress);
  buffer_.consume_front(progress.used);
  if (buffer_.empty()) buffer_.shrink(kBufferKeep);
  return goes_on;
}

/// Waits for input. With -f on standard input, a pause completes the whole lines in the buffer.
Result<bool> OnePassInput::wait_for_text() {
  if (input_.readable_now()) return true;
  if (const std::size_t lines = options_.live_pipe ? buffer_.text().rfind('\n') + 1 : 0;
      lines > 0) {
    if (!waiter_.wait(steady_ms() + kRecordIdleMs)) return false;
    if (input_.readable_now()) return true;
    if (auto goes_on = parse_buffer(lines, true); goes_on != true) return goes_on;
  }
  return waiter_.wait();
}

/// Stores part of a large file of plain lines on two threads. Returns false if it stored nothing.
bool OnePassInput::send_in_bulk() {
  if (options_.tee || !decoder_.passes_unchanged()) return false;
  if (bulk_pause_ > 0) {
    --bulk_pause_;
    return false;
  }
  const auto records = loader_.send_in_bulk(input_, buffer_);
  if (!records) return false;
  waiter_.on_input();
  loader_.show_progress(input_.bytes_read(), total_bytes_);
  if (*records == 0) bulk_pause_ = kBulkPauseReads;
  return *records > 0;
}

/// Copies, converts and parses the bytes that a read has added to the buffer, from `from` on.
Result<bool> OnePassInput::parse_fresh(std::size_t from, bool eof) {
  TRY(reject_truncated_line(from));
  const std::string_view fresh = buffer_.text().substr(from);
  // The input after -c is given back to its next reader, so -T must not copy that part.
  std::string held;
  if (options_.tee && options_.count && input_.gives_back()) {
    held = fresh;
  } else {
    tee(fresh);
  }
  TRY(decoder_.convert(buffer_, from, eof));
  if (buffer_.size() > from && !std::exchange(inspected_, true))
    loader_.inspect(input_.name(), buffer_.text().substr(from));
  auto goes_on = parse_buffer(buffer_.size(), eof);
  if (goes_on == false && loader_.count_reached()) {
    const std::size_t rest = decoder_.input_bytes(buffer_.text());
    input_.give_back(rest);
    held.resize(held.size() - std::min(held.size(), rest));
  }
  tee(held);
  return goes_on;
}

/// Reads a pipe to its end after a signal, because its writer will not send that text again, and
/// may flush more as it exits. Only whole lines are parsed, since the writer may have been killed.
Result<void> OnePassInput::parse_rest_of_pipe(bool has_ended) {
  const std::int64_t until_ms = steady_ms() + kRestOfPipeMs;
  set_signal_grace(kSignalGraceMs + kRestOfPipeMs);
  bool goes_on = true;
  while (goes_on && !has_ended && input_.wait_until(until_ms)) {
    const std::size_t before = buffer_.size();
    // Compressed input is truncated if its writer was killed.
    has_ended = input_.read(buffer_, Input::kReadBytes) != Input::Got::kData;
    TRY_ASSIGN(goes_on, parse_fresh(before, false));
    waiter_.downstream().poll();
  }
  if (const std::size_t lines = buffer_.text().rfind('\n') + 1;
      goes_on && lines > 0 && framer_.joins_lines())
    TRY(parse_buffer(lines, true));
  if (loader_.count_reached()) buffer_.clear();  // The rest is unwanted, not an unfinished record.
  return {};
}

Result<bool> OnePassInput::read_file() {
  InputFile file{input_.name(), {}};
  if (options_.shape.inherits_times) file.modified = modification_time(file.name);
  loader_.begin_input(file.name, file);
  decoder_ = TextDecoder(options_.decoding(framer_));
  inspected_ = false;
  may_be_indented_ = options_.assumes_lines;
  for (;;) {
    TRY_ASSIGN(const bool is_readable, wait_for_text());
    if (!is_readable || waiter_.must_stop()) {
      if (waiter_.wants_rest_of_pipe()) TRY(parse_rest_of_pipe(false));
      return false;
    }
    if (send_in_bulk()) continue;
    const std::size_t before = buffer_.size();
    TRY_ASSIGN(const Input::Got got,
               input_.read(buffer_, options_.rate ? Input::kRatedReadBytes : Input::kReadBytes));
    if (got == Input::Got::kEnd) return false;
    const bool eof = got == Input::Got::kFileEnd;
    if (eof && waiter_.wants_rest_of_pipe()) {
      TRY(parse_fresh(before, false));
      TRY(parse_rest_of_pipe(true));
      return false;
    }
    if (eof) waiting_.reset();
    waiter_.on_input();
    waiter_.on_read(buffer_.text().substr(before));
    if (auto goes_on = parse_fresh(before, eof); goes_on != true) return goes_on;
    waiter_.downstream().poll();
    loader_.show_progress(input_.bytes_read(), total_bytes_);
    const bool enough = loader_.drops_rest_of_input();
    if (std::string dialect; eof || enough) return loader_.end_run({}, dialect) && !enough;
  }
}

Result<void> OnePassInput::read_all() {
  for (;;) {
    TRY_ASSIGN(const bool goes_on, read_file());
    if (!goes_on) return {};
    if (auto opened = input_.open_next(); !opened)
      return pending_signal() != 0 ? Result<void>() : opened;
  }
}

Result<void> OnePassInput::run() {
  TRY(input_.open_next());
  if (!options_.piped && options_.framing.mode == FramingOptions::Mode::kWhole &&
      input_.size_hint() > 0)
    buffer_.reserve(
        std::min(static_cast<std::size_t>(input_.size_hint()), options_.framing.record_bytes_max) +
        (std::size_t{1} << 19));
  if (pipes_open_input() && options_.program.pipes_all())
    waiting_.emplace(
        "the end of standard input, before which --pipe stores nothing; " + following_hint(),
        Level::kRoutine);
  auto read = read_all();
  waiting_.reset();
  return read;
}

std::int64_t OnePassInput::count_rest() {
  if (buffer_.empty() || loader_.count_reached()) return 0;
  framer_.on_skip = nullptr;
  framer_.invalid = {};
  std::int64_t rest = 0;
  ParsedRecord record;
  std::size_t used = 0;
  for (;;) {
    const auto step = framer_.next(buffer_.text().substr(used), false, record);
    if (!step || step->got == Framer::Got::kNeedMore || step->got == Framer::Got::kEnd) break;
    used += step->consumed;
    if (step->got == Framer::Got::kRecord) ++rest;
  }
  buffer_.consume_front(used);
  return rest;
}

}  // namespace spool
