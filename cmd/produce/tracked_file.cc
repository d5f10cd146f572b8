#include "produce/tracked_file.h"

#include <sstream>

#include <fmt/format.h>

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

bool TrackedFile::idle_for(std::int64_t ms) const {
  return SystemClock().now().value() - version.modified_ns / 1'000'000 >= ms ||
         steady_ms() - changed_ms >= ms;
}

/// Fields are separated by blanks. A text starts with a quote, and has \xNN for awkward bytes.
std::string TrackedFile::note() const {
  std::string out = "file";
  each_saved_field(*this, [&]<class Field>(const Field& field) {
    if constexpr (std::is_same_v<Field, std::string>) {
      out += " '";
      for (const char c : field)
        if (c > ' ' && c <= '~' && c != '\\') {
          out += c;
        } else {
          out += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
        }
    } else {
      out += fmt::format(" {:d}", field);
    }
  });
  return out;
}

std::optional<TrackedFile> TrackedFile::from_note(const std::string& note) {
  std::istringstream in(note);
  std::string word;
  bool good = in >> word && word == "file";
  TrackedFile out;
  each_saved_field(out, [&]<class Field>(Field& field) {
    good = good && in >> field;
    if constexpr (std::is_same_v<Field, std::string>) {
      const auto text = unescape(field);
      good = good && text && text->starts_with('\'');
      if (good) field = text->substr(1);
    } else if constexpr (std::is_signed_v<Field>) {
      good = good && field >= 0;
    }
  });
  if (!good || in >> word) return std::nullopt;
  return out;
}

}  // namespace spool
