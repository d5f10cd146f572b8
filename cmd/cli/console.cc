#include "cli/console.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/job_pulse.h"
#include "base/shell_words.h"
#include "engine/health/record_errors.h"
#include "runtime/child.h"
#include "runtime/output.h"
#include "runtime/report_policy.h"

namespace spool {
namespace {

std::mutex stderr_mutex;
bool status_shown = false;
std::atomic<bool> colored{false};

constexpr std::string_view kWipeLine = "\r\x1b[K";

void write_stderr(const std::string& text) {
  // Where stderr is closed there is nobody to tell.
  [[maybe_unused]] const ssize_t n = ::write(STDERR_FILENO, text.data(), text.size());
}

/// A name that somebody else chose must not drive the terminal, nor look like a second message.
std::string message_line(std::string_view prefix, int color, std::string_view text) {
  std::string shown = escape_for_terminal(text);
  for (std::size_t at = shown.find('\n'); at != std::string::npos; at = shown.find('\n', at))
    shown.replace(at, 1, "\\n");
  return colored ? fmt::format("\x1b[1;{}m{}\x1b[0m {}\n", color, prefix, shown)
                 : fmt::format("{} {}\n", prefix, shown);
}

/// Precedes the text of each error and warning. It is set before any thread is started.
std::string& job_prefix() {
  static auto* const prefix = new std::string;  // threads may outlive main()
  return *prefix;
}

void print_diagnostic(const Diagnostic& diagnostic) {
  constexpr int kRed = 31, kYellow = 33, kCyan = 36;
  if (diagnostic.level == Level::kError)
    job_pulse::on_error(diagnostic.code ? without_record_text(*diagnostic.code, diagnostic.text)
                                        : diagnostic.text);
  const std::string label = diagnostic.level == Level::kWarning ? "warning: " + job_prefix() : "";
  std::string lines = diagnostic.level == Level::kError
                          ? message_line("spool:", kRed, job_prefix() + diagnostic.text)
                          : message_line("spool:", kYellow, label + diagnostic.text);
  for (const std::string& hint : diagnostic.hints)
    if (!hint.empty()) lines += message_line("hint:", kCyan, hint);
  const std::lock_guard guard(stderr_mutex);
  if (std::exchange(status_shown, false)) lines.insert(0, kWipeLine);
  write_stderr(lines);
}

/// Empty unless a connection needs it. Messages end up in mail and logs, so a value that may be a
/// secret is left for the user to fill in.
std::string property_for_hint(const std::string& property) {
  const std::string name = property.substr(0, property.find('='));
  const auto has = [&](std::string_view part) { return name.find(part) != std::string::npos; };
  constexpr auto kHarmless = std::to_array<std::string_view>(
      {"bootstrap.servers", "broker.list", "security.protocol", "sasl.mechanism", "sasl.username",
       ".location", ".type", "connect.to", "endpoint.identification", "certificate.verification",
       "kerberos.service.name", "kerberos.principal", "kerberos.keytab"});
  constexpr auto kConnects = std::to_array<std::string_view>(
      {"bootstrap.servers", "metadata.broker.list", "connect.to", "security.", "ssl.", "sasl.",
       "enable.ssl.", "enable.sasl."});
  if (std::ranges::none_of(kConnects, [&](auto start) { return name.starts_with(start); }))
    return {};
  return shell_word(std::ranges::any_of(kHarmless, has) ? property : name + "=...");
}

/// The file of a shell's <(COMMAND) ends with this command.
bool is_descriptor_path(std::string_view path) {
  return path.starts_with("/dev/fd/") || path.starts_with("/proc/self/fd/");
}

std::string location_options_of(const Args& args) {
  constexpr auto kSpellings = std::to_array<std::pair<OptionName, std::string_view>>(
      {{OptionName("dir"), "-d"},
       {OptionName("bootstrap-server"), "-b"},
       {OptionName("profile"), "--profile"},
       {OptionName("command-config"), "--command-config"}});
  std::vector<std::string> words;
  for (const auto& [name, spelling] : kSpellings)
    if (const auto value = args.value(name)) {
      words.push_back(
          fmt::format("{} {}", spelling, is_descriptor_path(*value) ? "..." : shell_word(*value)));
    }
  for (const std::string& route : args.list("connect-to"))
    words.push_back("--connect-to " + shell_word(route));
  for (const std::string& property : args.list("property"))
    if (const std::string word = property_for_hint(property); !word.empty() && !args.has("dir"))
      words.push_back("-X " + word);
  return fmt::format("{}", fmt::join(words, " "));
}

struct Console {
  std::shared_ptr<ReportPolicy> policy = std::make_shared<ReportPolicy>(print_diagnostic);
  Reporter reporter{policy};
};

Console& the_console() {
  static auto* const instance = new Console;  // threads may outlive main()
  return *instance;
}

}  // namespace

const Reporter& console() {
  return the_console().reporter;
}

void configure_console(std::string_view command, const Args& args) {
  const bool commits = command == "consume" && (args.has("group") || args.has("offsets-file"));
  const bool resumes = args.has("resume") || args.has("verbatim");
  the_console().policy->configure({.quiet = args.has("quiet"),
                                   .verbose = args.has("verbose"),
                                   .terminal = is_attended(),
                                   .saves_position = commits || resumes});
  set_location_options(location_options_of(args));
  if (const std::string name = args.value("name").value_or(""); !name.empty())
    job_prefix() = fmt::format("job '{}': ", name);
}

std::string other_properties_for_hint(const Args& args) {
  constexpr auto kSecrets = std::to_array<std::string_view>(
      {"password", "secret", "token", "user.info", "key", "header"});
  std::string out;
  for (const std::string& property : args.list("property")) {
    if (!property_for_hint(property).empty()) continue;
    const std::string name = property.substr(0, property.find('='));
    const bool is_secret =
        property.find('@') != property.npos ||
        std::ranges::any_of(kSecrets, [&](auto part) { return name.find(part) != name.npos; });
    out += " -X " + shell_word(is_secret ? name + "=..." : property);
  }
  return out;
}

std::string command_without_program(std::string_view command, const std::vector<std::string>& words,
                                    const Args& args, OptionNames dropped) {
  const auto is_among = [](const OptionDef& o, OptionNames names) {
    return std::count(names.begin(), names.end(), o.name) > 0;
  };
  const auto is_kept = [&](const OptionDef* o) {
    return args.has(*o) && o->heading != declared::kPrograms[0].heading &&
           o->heading != declared::kTotalsHeading && o->heading != declared::kRetries[0].heading &&
           !is_among(*o, {"linger", "rate", "dead-letter", "follow"}) &&
           !is_among(*o, {"name", "expect-run", "expect-result"}) && !is_among(*o, dropped);
  };
  const CommandDef& definition = *find_command(command);
  // A variable without any expression would be a usage error.
  const bool keeps_variables =
      std::ranges::any_of(options_named(definition, declared::kAnExpression), is_kept);
  std::string out(command);
  for (const std::string& word : words)
    out += ' ' + shell_word(word);
  for (const OptionDef& o : definition.options) {
    if (!is_kept(&o)) continue;
    if (o.kind == OptionKind::kPairs) {
      if (keeps_variables) out += pairs_as_typed(args, o);
      continue;
    }
    const std::vector<std::string> values = args.list(o);
    if (values.empty()) out += fmt::format(" --{}", o.name);
    for (const std::string& value : values) {
      const bool has_login = o.value == "URL" && value.find('@') != value.npos;
      out += fmt::format(" --{}{}{}", o.name, takes_value(o) ? ' ' : '=',
                         has_login || is_descriptor_path(value) ? "..." : shell_word(value));
    }
  }
  return spool_command(out + other_properties_for_hint(args));
}

bool wants_color(std::string_view when, int fd) {
  return when == "always" || (when == "auto" && ::isatty(fd) == 1 &&
                              environment("TERM") != "dumb" && !environment("NO_COLOR"));
}

void set_color(std::string_view when) {
  colored = wants_color(when, STDERR_FILENO);
}

bool is_attended() {
  return ::isatty(STDERR_FILENO) == 1;
}

bool shows_progress() {
  return console().shows(Level::kEvent) && is_attended();
}

void show_status(std::string_view text) {
  const std::lock_guard guard(stderr_mutex);
  if (text.empty() && !status_shown) return;
  status_shown = !text.empty();
  write_stderr(fmt::format("{}{}", kWipeLine, text));
}

std::optional<std::size_t> terminal_columns(int fd) {
  constexpr std::size_t kUsualColumns = 80;
  winsize size{};
  if (::ioctl(fd, TIOCGWINSZ, &size) != 0) return std::nullopt;
  return size.ws_col == 0 ? kUsualColumns : size.ws_col;
}

}  // namespace spool
