#include "broker/config/settings.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "base/check.h"
#include "io/atomic_file.h"
#include "security/config_defs.h"

namespace spool::broker {

namespace {

constexpr const char* kFile = "spool.configs";
constexpr std::string_view kHead = "spool configs 1\n";
constexpr std::string_view kAll = "all";
constexpr std::string_view kGroupScope = "group";
constexpr std::size_t kBytesMax = 64 << 20;

std::string_view word(std::string_view& line) {
  const std::size_t blank = std::min(line.find(' '), line.size());
  const std::string_view out = line.substr(0, blank);
  line.remove_prefix(std::min(blank + 1, line.size()));
  return out;
}

bool fits_a_line(std::string_view value) {
  return std::ranges::none_of(value, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

}  // namespace

Result<void> validate_dynamic_config(std::string_view name, std::string_view value) {
  const BrokerConfigDef* def = find_broker_config(name);
  if (def == nullptr && security::parse_config_name(name).def == nullptr)
    return fail(Errc::kUsage, fmt::format("broker config '{}' is unknown or not supported", name));
  if (def == nullptr || !def->dynamic)
    return fail(Errc::kUsage,
                fmt::format("broker config '{}' cannot be changed while the broker runs", name),
                {"set it with -c when the broker is started"});
  TRY(validate_broker_config(*def, value));
  if (!fits_a_line(value))
    return fail(
        Errc::kUsage,
        fmt::format("broker config '{}' must not contain a line break or other control character",
                    name));
  return {};
}

ConfigValues with_updates(ConfigValues values, const cluster::ConfigUpdates& updates) {
  for (const auto& [name, value] : updates) {
    if (value) {
      values.insert_or_assign(name, *value);
    } else {
      values.erase(name);
    }
  }
  return values;
}

Result<void> Settings::load(const LogEnv& env) {
  const std::string path = join_path(env.root, kFile);
  const auto text = read_file(env.fs, path, kBytesMax);
  if (!text && text.error().code == Errc::kNotFound) return {};
  if (!text) return fail(text.error());
  const auto intact = version_1_body(*text, "configs", path);
  if (!intact && intact.error().code == Errc::kUnsupported) return fail(intact.error());
  if (!intact)
    return fail(Errc::kCorrupt, fmt::format("'{}' is damaged", path),
                {"delete it, and set the dynamic broker configs again, which a cluster node does "
                 "by itself"});
  std::string_view body = *intact;
  const auto bad = [&](std::string_view what) {
    return fail(
        Errc::kCorrupt,
        fmt::format("'{}' is not a valid broker config file: unexpected line '{}'", path, what));
  };
  while (!body.empty()) {
    const std::string_view line = body.substr(0, body.find('\n'));
    body.remove_prefix(std::min(line.size() + 1, body.size()));
    std::string_view rest = line;
    const std::string_view whose = word(rest);
    const std::string_view name = word(rest);
    if (whose.empty() || name.empty()) return bad(line);
    if (whose == kAll) {
      all_.emplace(name, rest);
    } else if (whose == kGroupScope) {
      groups_.emplace(name, rest);
    } else if (whose == std::to_string(node_id_)) {
      mine_.emplace(name, rest);
    } else {
      others_.emplace_back(line);
    }
  }
  return {};
}

Result<void> Settings::store(const LogEnv& env, const ConfigValues& mine, const ConfigValues& all,
                             const ConfigValues& groups) const {
  std::string text(kHead);
  for (const auto& [name, value] : all)
    text += fmt::format("{} {} {}\n", kAll, name, value);
  for (const auto& [name, value] : mine)
    text += fmt::format("{} {} {}\n", node_id_, name, value);
  for (const auto& [key, value] : groups)
    text += fmt::format("{} {} {}\n", kGroupScope, key, value);
  for (const std::string& line : others_)
    text += line + "\n";
  return replace_file(env.fs, join_path(env.root, kFile), with_checksum(std::move(text)),
                      env.file_mode, Durability::kNamed);
}

std::vector<ConfigSynonym> Settings::synonyms(std::string_view name) const {
  std::vector<ConfigSynonym> out;
  const auto names = broker_config_names(name);
  {
    const std::lock_guard guard(mutex_);
    const auto add = [&](const ConfigValues& values, ConfigSource source) {
      for (const std::string_view n : names)
        if (const auto at = values.find(n); at != values.end())
          out.push_back({n, at->second, source});
    };
    add(mine_, ConfigSource::kThisBroker);
    add(all_, ConfigSource::kAllBrokers);
    add(at_start_, ConfigSource::kStart);
  }
  for (const std::string_view n : names)
    if (const auto* def = find_broker_config(n); def != nullptr && def->preset.data() != nullptr)
      out.push_back({n, std::string(def->preset), ConfigSource::kDefault});
  // As Kafka does: what stands under another name before the first of its own is not told.
  out.erase(out.begin(), std::ranges::find(out, name, &ConfigSynonym::name));
  return out;
}

std::string Settings::value(std::string_view name) const {
  const auto all = synonyms(name);
  CHECK(!all.empty());
  return all.front().value;
}

std::int64_t Settings::number(std::string_view name) const {
  const std::string text = value(name);
  std::int64_t out = 0;
  CHECK(std::from_chars(text.data(), text.data() + text.size(), out).ec == std::errc());
  return out;
}

double Settings::real(std::string_view name) const {
  const std::string text = value(name);
  double out = 0;
  CHECK(std::from_chars(text.data(), text.data() + text.size(), out).ec == std::errc());
  return out;
}

bool Settings::flag(std::string_view name) const {
  return value(name) == "true";
}

std::vector<std::string> Settings::list(std::string_view name) const {
  return config_entries(value(name));
}

std::optional<std::string> Settings::group_config(std::string_view key) const {
  const std::lock_guard guard(mutex_);
  const auto at = groups_.find(key);
  if (at == groups_.end()) return std::nullopt;
  return at->second;
}

ConfigValues Settings::group_configs() const {
  const std::lock_guard guard(mutex_);
  return groups_;
}

Result<void> Settings::change_groups(const LogEnv& env, const cluster::ConfigUpdates& updates) {
  const std::lock_guard one(change_mutex_);
  ConfigValues groups = with_updates(group_configs(), updates);
  TRY(store(env, changed(false), changed(true), groups));
  const std::lock_guard guard(mutex_);
  groups_ = std::move(groups);
  return {};
}

TopicConfig Settings::topic_defaults() const {
  TopicConfig out;
  const std::lock_guard guard(mutex_);
  for (const TopicConfigDef& t : topic_config_defs()) {
    if (t.broker_name.empty()) continue;
    // The shorter unit wins, wherever it was said.
    for (const std::string_view name : broker_config_names(t.broker_name)) {
      const std::string* said = nullptr;
      for (const ConfigValues* values : {&mine_, &all_, &at_start_})
        if (const auto at = values->find(name); said == nullptr && at != values->end())
          said = &at->second;
      if (said == nullptr) continue;
      const std::int64_t unit = find_broker_config(name)->unit;
      std::int64_t n = 0;
      if (unit != 1) (void)std::from_chars(said->data(), said->data() + said->size(), n);
      out.keep(t.name, unit == 1 ? *said : std::to_string(n < 0 ? n : n * unit));
      break;
    }
  }
  return out;
}

ConfigValues Settings::changed(bool all_brokers) const {
  const std::lock_guard guard(mutex_);
  return all_brokers ? all_ : mine_;
}

Result<void> Settings::change(const LogEnv& env, bool all_brokers, ConfigValues values,
                              bool validate_only) {
  std::erase_if(values, [](const auto& v) {
    return find_broker_config(v.first) == nullptr && is_idle_broker_config(v.first);
  });
  for (const auto& [name, value] : values)
    TRY(validate_dynamic_config(name, value));
  if (validate_only) return {};
  const std::lock_guard one(change_mutex_);
  const ConfigValues mine = all_brokers ? changed(false) : values;
  const ConfigValues all = all_brokers ? values : changed(true);
  TRY(store(env, mine, all, group_configs()));
  const std::lock_guard guard(mutex_);
  (all_brokers ? all_ : mine_) = std::move(values);
  return {};
}

Result<void> Settings::apply_replicated(const LogEnv& env, const cluster::ConfigUpdates& all,
                                        const cluster::ConfigUpdates& mine,
                                        const cluster::ConfigUpdates& groups) {
  const std::lock_guard one(change_mutex_);
  const ConfigValues new_all = with_updates(changed(true), all);
  const ConfigValues new_mine = with_updates(changed(false), mine);
  const ConfigValues new_groups = with_updates({}, groups);
  {
    const std::lock_guard guard(mutex_);
    unsaved_ = unsaved_ || new_all != all_ || new_mine != mine_ || new_groups != groups_;
    groups_ = new_groups;
    all_ = new_all;
    mine_ = new_mine;
  }
  if (unsaved_) TRY(store(env, new_mine, new_all, new_groups));
  unsaved_ = false;
  return {};
}

}  // namespace spool::broker
