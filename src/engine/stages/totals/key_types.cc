#include "engine/stages/totals/key_types.h"

#include "format/json_members.h"

namespace spool {
namespace {

/// Calls `each` with the index, the JSON and the text without quotes of every part that has two
/// spellings.
template <class Each>
void for_each_scalar_part(std::string_view key, Each each) {
  thread_local std::vector<JsonMember> parts;
  if (!take_json_members(key, parts)) return;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const std::string_view json = parts[i].value;
    const std::string_view bare = json.starts_with('"') ? json.substr(1, json.size() - 2) : json;
    const bool is_number = !bare.empty() && bare.find_first_not_of("0123456789+-.eE") == bare.npos;
    if (is_number || bare == "true" || bare == "false") each(i, json, bare);
  }
}

}  // namespace

void KeyTypes::note(std::string_view key) {
  for_each_scalar_part(key, [&](std::size_t i, std::string_view json, std::string_view bare) {
    if (seen_.size() <= i) seen_.resize(i + 1);
    seen_[i] |= json == bare ? kBare : kQuoted;
  });
}

std::vector<std::string> KeyTypes::other_spellings(std::string_view key) {
  note(key);
  std::vector<std::string> out;
  if (!std::ranges::contains(seen_, kBare | kQuoted)) return out;
  out.emplace_back(key);
  for_each_scalar_part(key, [&](std::size_t i, std::string_view json, std::string_view bare) {
    if (seen_[i] != (kBare | kQuoted)) return;
    // Earlier parts may have changed their length, so the place counts from the end.
    const auto from_end = static_cast<std::size_t>(key.data() + key.size() - json.data());
    const std::string other = json == bare ? '"' + std::string(bare) + '"' : std::string(bare);
    for (std::string spelling : std::vector(out))
      out.push_back(spelling.replace(spelling.size() - from_end, json.size(), other));
  });
  out.erase(out.begin());
  return out;
}

std::string bare_spelling(std::string_view key) {
  std::string out(key);
  for_each_scalar_part(key, [&](std::size_t, std::string_view json, std::string_view bare) {
    const auto from_end = static_cast<std::size_t>(key.data() + key.size() - json.data());
    out.replace(out.size() - from_end, json.size(), bare);
  });
  return out;
}

}  // namespace spool
