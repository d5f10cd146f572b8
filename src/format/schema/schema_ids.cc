#include "format/schema/schema_ids.h"

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/text_file.h"

namespace spool::schema {

std::string SchemaIds::open(std::string_view part, std::string_view schema_text) {
  std::string name = fmt::format("{}:{:08x}", part, crc32c(as_bytes(schema_text)));
  const std::lock_guard guard(mutex_);
  files_[name].is_open = true;
  return name;
}

std::string SchemaIds::id_of(const std::string& file, const std::string& id, bool decodes) {
  const std::lock_guard guard(mutex_);
  std::string& own = files_[file].id;
  if (own.empty() && decodes) own = id;
  return own;
}

std::string SchemaIds::text() const {
  const std::lock_guard guard(mutex_);
  std::string out;
  for (const auto& [name, file] : files_)
    if (file.is_open && !file.id.empty())
      out += fmt::format("{}{}:{}", out.empty() ? "" : ",", name, file.id);
  return out;
}

void SchemaIds::remember(std::string_view text) {
  while (!text.empty()) {
    const std::string_view entry = take_field(text, ',');
    const std::size_t colon = entry.rfind(':');
    // Any client can write a commit's metadata.
    if (colon == entry.npos ||
        entry.find_first_not_of("0123456789abcdef-", colon + 1) != entry.npos)
      continue;
    (void)id_of(std::string(entry.substr(0, colon)), std::string(entry.substr(colon + 1)), true);
  }
}

void SchemaIds::update_saved(std::set<std::string>& keys) {
  const std::string prefix = "avro:";
  const auto is_own = [&](const std::string& key) { return key.starts_with(prefix); };
  for (const std::string& key : keys)
    if (is_own(key)) remember(std::string_view(key).substr(prefix.size()));
  if (const std::string now = text(); !now.empty()) {
    std::erase_if(keys, is_own);
    keys.insert(prefix + now);
  }
}

}  // namespace spool::schema
