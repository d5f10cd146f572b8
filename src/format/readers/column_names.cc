#include "format/readers/column_names.h"

#include <algorithm>
#include <clocale>
#include <cwctype>
#include <set>

#include <fmt/format.h>

namespace spool {
namespace {

/// Knows the letters that take one or two bytes of UTF-8: Latin, Greek and Cyrillic.
std::string folded_name(std::string_view name) {
  static const locale_t unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  std::string out;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const auto byte = static_cast<unsigned char>(name[i]);
    if (byte == ' ' || byte == '\t') continue;
    if ((byte & 0xe0) == 0xc0 && i + 1 < name.size() && unicode != nullptr) {
      const wint_t letter = (byte & 0x1fU) << 6 | (static_cast<unsigned char>(name[++i]) & 0x3fU);
      const wint_t lower = ::towlower_l(letter, unicode);
      constexpr wint_t kNoBreakSpace = 0xa0;
      if (lower != kNoBreakSpace) out += '\xff' + std::to_string(lower) + '\xff';
    } else {
      out += byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte | 0x20) : name[i];
    }
  }
  return out;
}

}  // namespace

void ColumnNames::add(std::string_view name) {
  if (std::string key = folded_name(name); !key.empty())
    spellings_.try_emplace(std::move(key), name);
}

bool ColumnNames::knows(std::string_view name) const {
  return spellings_.contains(folded_name(name));
}

bool ColumnNames::are(std::span<const std::string> names) const {
  std::set<std::string> seen;
  for (const std::string& name : names)
    if (!name.empty() && (!knows(name) || !seen.insert(folded_name(name)).second)) return false;
  return !seen.empty() && seen.size() == spellings_.size();
}

bool ColumnNames::respell(std::vector<std::string>& names) const {
  bool changed = false;
  for (std::string& name : names) {
    const auto known = spellings_.find(folded_name(name));
    if (known == spellings_.end() || known->second == name ||
        std::ranges::count(names, known->second) > 0)
      continue;
    name = known->second;
    changed = true;
  }
  return changed;
}

std::vector<std::string> numbered_names(std::span<const std::string> names) {
  const std::set<std::string> written(names.begin(), names.end());
  std::set<std::string> used;
  std::map<std::string, int> repeats;
  std::vector<std::string> out;
  for (std::size_t i = 0; i < names.size(); ++i) {
    std::string base = names[i].empty() ? fmt::format("column_{}", i + 1) : names[i];
    for (const char reserved : std::string_view(",\"\\\t\r\n"))
      std::ranges::replace(base, reserved, '_');
    std::string& name = out.emplace_back(base);
    while ((name != names[i] && written.contains(name)) || !used.insert(name).second)
      name = fmt::format("{}_{}", base, ++repeats[base] + 1);
  }
  return out;
}

}  // namespace spool
