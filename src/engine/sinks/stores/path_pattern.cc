#include "engine/sinks/stores/path_pattern.h"

#include <cstring>
#include <ctime>
#include <filesystem>
#include <glob.h>
#include <strings.h>

#include <climits>
#include <fmt/format.h>

#include "base/percent_encoding.h"
#include "base/text_file.h"
#include "base/time_text.h"
#include "format/format_tokens.h"

namespace spool {
namespace {

/// This is the size of ".20260131T110005.123Z".
constexpr std::size_t kFileStampBytes = 21;

Unexpected bad_path_pattern(const std::string& why) {
  return fail(Errc::kUsage, "--to-file: " + why,
              {R"(a path has times and jq expressions, as in 'out/%F/%H-\(.user).jsonl.gz')"});
}

/// `ending` is in lower case, and also matches capitals.
bool has_file_ending(std::string_view name, std::string_view ending) {
  return name.size() >= ending.size() &&
         ::strncasecmp(&name[name.size() - ending.size()], ending.data(), ending.size()) == 0;
}

/// Returns a pattern for glob(3), in which each time of `format` is a number.
std::string format_as_glob(std::string_view format, bool has_times) {
  std::string out;
  for (std::size_t i = 0; i < format.size(); ++i)
    if (has_times && format[i] == '%' && format[++i] != '%') {
      out += "[0-9]*";
    } else {
      (std::strchr("*?[\\", format[i]) != nullptr ? out += '\\' : out) += format[i];
    }
  return out;
}

}  // namespace

Result<PathPattern> PathPattern::compile(std::string text) {
  // A crontab needs the backslash, and a line copied from there must mean the same in a shell.
  for (std::size_t at = 0; (at = text.find("\\%", at)) != text.npos;)
    text.erase(at, 1);
  if (text.starts_with('~'))
    return fail(Errc::kUsage, "--to-file: the shell does not expand ~ in quotes",
                {R"(write "$HOME" before the quotes, as in "$HOME"'/out/%F.jsonl')"});
  if (text.find("://") != text.npos) return bad_path_pattern("a URL is not supported");
  if (std::error_code ignored;
      text.empty() || text.ends_with('/') ||
      (std::filesystem::exists(text, ignored) && !std::filesystem::is_regular_file(text, ignored)))
    return bad_path_pattern(fmt::format("'{}' does not name a regular file", text));
  for (const char* suffix : {".xz", ".bz2", ".lz4", ".zip", ".zstd", ".parquet", ".avro"})
    if (has_file_ending(text, suffix))
      return bad_path_pattern(
          fmt::format("cannot write {} files, only text, .gz and .zst", suffix));
  PathPattern out;
  const std::size_t slash = text.rfind('/', std::min(text.find('%'), text.find("\\(")));
  out.root_ = slash == text.npos ? "./" : text.substr(0, slash + 1);
  out.relative_ = text.substr(slash + 1);
  TRY(out.compile_parts(out.relative_));
  return out;
}

Result<void> PathPattern::compile_parts(std::string_view rest) {
  while (!rest.empty()) {
    Part& part = parts_.emplace_back();
    part.format = rest.substr(0, rest.find("\\("));
    rest.remove_prefix(part.format.size());
    for (std::size_t at = 0; (at = part.format.find('%', at)) != rest.npos; at += 2) {
      if (at + 1 == part.format.size() ||
          std::strchr("FYymdjGVHMS%", part.format[at + 1]) == nullptr)
        return bad_path_pattern(fmt::format("'{}' is none of %F %Y %y %m %d %j %G %V %H %M %S",
                                            part.format.substr(at, 2)));
      has_times_ = has_times_ || part.format[at + 1] != '%';
    }
    if (part.format.find('{') != rest.npos) return bad_path_pattern("braces have no meaning here");
    if (rest.empty()) break;
    const std::size_t size = jq_expression_end(rest.substr(2), ')');
    if (size + 2 == rest.size()) return bad_path_pattern("\\( is not closed");
    TRY_ASSIGN(part.field,
               JsonQuery::compile(rest.substr(2, size), "--to-file", JsonQuery::Role::kPath));
    rest.remove_prefix(size + 3);
  }
  // The stamp goes before the first dot after the last variable or slash.
  if (std::string& last = parts_.back().format; !parts_.back().field) {
    const std::size_t dot = last.find('.', last.find_last_of("%/") + 1);
    if (dot != last.npos) suffix_ = last.substr(dot);
    last.resize(last.size() - suffix_.size());
  }
  return {};
}

std::optional<Codec> PathPattern::codec() const {
  if (has_file_ending(suffix_, ".gz")) return Codec::kGzip;
  return has_file_ending(suffix_, ".zst") ? std::optional(Codec::kZstd) : std::nullopt;
}

bool PathPattern::names_csv() const {
  return has_file_ending(suffix_, ".csv") || has_file_ending(suffix_, ".csv.gz") ||
         has_file_ending(suffix_, ".csv.zst");
}

Result<std::string> PathPattern::stem_of(const JsonInput& input) {
  std::string out;
  for (Part& part : parts_) {
    TRY(append_time(part, input.record->timestamp, out));
    if (part.field) TRY(append_field(*part.field, input, out));
  }
  const std::size_t added = kFileStampBytes + suffix_.size();
  for (std::string_view rest = out; !rest.empty() && rest.size() + added > NAME_MAX;)
    if (const auto name = take_field(rest, '/');
        name.size() + (rest.empty() ? added : 0) > NAME_MAX)
      return fail(Errc::kInvalid, fmt::format("--to-file: a name has over {} bytes", NAME_MAX));
  return out;
}

Result<void> PathPattern::append_time(Part& part, TimestampMs time, std::string& out) {
  if (const std::time_t now = time.value() < 0 ? -1 : time.value() / 1000; part.second != now) {
    std::tm fields{};
    if (part.format.find('%') != part.format.npos &&
        (now < 0 || ::localtime_r(&now, &fields) == nullptr))
      return fail(Errc::kInvalid, "--to-file: the record has no timestamp",
                  {"--timestamp-from PATH takes the time from its value"});
    part.text.resize(8 * part.format.size() + 1);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"  // compile() has checked the format.
    part.text.resize(
        std::strftime(part.text.data(), part.text.size(), part.format.c_str(), &fields));
#pragma GCC diagnostic pop
    part.second = now;
  }
  out += part.text;
  return {};
}

Result<void> PathPattern::append_field(const JsonQuery& field, const JsonInput& input,
                                       std::string& out) {
  TRY_ASSIGN(const auto found, field.extract_optional(input, field_text_));
  if (!found || field_text_.empty())
    return fail(Errc::kInvalid, fmt::format("--to-file: \\({}) is null or empty", field.text()),
                {found ? "" : fmt::format("give it a default: \\({} // \"none\")", field.text())});
  // Without a slash or a leading dot, no text can name another folder or a hidden file.
  const bool is_dotted = field_text_.front() == '.';
  if (is_dotted) out += "%2E";
  out += percent_encode(std::string_view(field_text_).substr(is_dotted ? 1 : 0), "-._:@+");
  return {};
}

std::string PathPattern::file_of(std::string_view stem, std::int64_t commit_ms) const {
  const std::string time = utc_time_text("{:%Y%m%dT%H%M%S}", TimestampMs(commit_ms));
  return fmt::format("{}.{}.{:03}Z{}", stem, time, commit_ms % 1000, suffix_);
}

bool PathPattern::has_files() const {
  std::string pattern = format_as_glob(root_, false);
  for (const Part& part : parts_)
    pattern += format_as_glob(part.format, true) + (part.field ? "*" : "");
  pattern += ".[0-9]*T[0-9]*Z" + format_as_glob(suffix_, false) + "*";
  glob_t found{};
  const int status = ::glob(pattern.c_str(), GLOB_NOSORT, nullptr, &found);
  ::globfree(&found);
  return status != GLOB_NOMATCH;
}

}  // namespace spool
