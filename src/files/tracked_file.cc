#include "files/tracked_file.h"

#include <algorithm>
#include <iterator>
#include <sstream>

#include <fmt/format.h>

#include "backend/resume_file.h"
#include "base/clock.h"
#include "format/escapes.h"

namespace spool {
namespace {

/// Calls `visit` for each saved field, in the order of the note.
void each_saved_field(auto& f, auto visit) {
  const auto all = [&](auto&... fields) { (visit(fields), ...); };
  all(f.source, f.name, f.origin, f.home, f.path, f.version.id.inode, f.version.id.birth,
      f.version.size, f.version.modified_ns, f.since_ns, f.gone, f.done);
  for (auto* sample : {&f.stored, &f.lead, &f.head, &f.tail})
    all(sample->bytes, sample->crc);
  all(f.mark.number, f.mark.context, f.dialect, f.cut);
}

}  // namespace

Sample TrackedFile::lead_of(std::string_view start) {
  return Sample::of(start.substr(0, std::min(start.find('\n'), kLeadBytes - 1) + 1));
}

bool TrackedFile::idle_for(std::int64_t ms) const {
  return SystemClock().now().value() - version.modified_ns / 1'000'000 >= ms ||
         steady_ms() - changed_ms >= ms;
}

/// Fields are separated by blanks. A text starts with a quote, and has \xNN for awkward bytes; `=`
/// repeats the text before it.
std::string TrackedFile::note() const {
  std::string out = "file";
  std::string_view last;
  each_saved_field(*this, [&]<class Field>(const Field& field) {
    if constexpr (std::is_same_v<Field, std::string>) {
      const bool same = std::exchange(last, field) == field;
      out += same ? " =" : " '";
      if (same) return;
      for (const char c : field)
        if (c > ' ' && c <= '~' && c != '\\') {
          out += c;
        } else {
          out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
        }
    } else {
      fmt::format_to(std::back_inserter(out), " {:d}", field);
    }
  });
  fmt::format_to(std::back_inserter(out), " {}", static_cast<int>(fate));
  out.shrink_to_fit();
  return out;
}

std::optional<TrackedFile> TrackedFile::from_note(const std::string& note) {
  std::istringstream in(note);
  std::string word;
  bool good = in >> word && word == "file";
  TrackedFile out;
  std::string last;
  each_saved_field(out, [&]<class Field>(Field& field) {
    good = good && in >> field;
    if constexpr (std::is_same_v<Field, std::string>) {
      const auto text = unescape(field);
      good = good && text && (text == "=" || text->starts_with('\''));
      if (good && text != "=") last = text->substr(1);
      field = last;
    } else if constexpr (std::is_signed_v<Field>) {
      good = good && field >= 0;
    }
  });
  // Older versions did not note whether records were skipped.
  if (!(in >> word)) word = out.stored.bytes > 0 ? "1" : "0";
  if (word != "0" && word != "1" && word != "2") return std::nullopt;
  out.fate = static_cast<Fate>(word[0] - '0');
  if (!good || out.source > kSourceIdBits || in >> word) return std::nullopt;
  return out;
}

}  // namespace spool
