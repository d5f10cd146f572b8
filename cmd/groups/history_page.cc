#include "groups/history_page.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "engine/options/offset_spec.h"
#include "io/owner.h"

namespace spool {
namespace {

/// As in "+487", "+20, -5", "2 set" or "unfinished".
std::string move_distance(const Move& move) {
  std::int64_t forward = 0;
  std::int64_t back = 0;
  int set = 0;
  int removed = 0;
  for (const auto& [at, after] : move.after) {
    const std::optional<Offset> before = move.before.at(at).offset;
    if (before && after) (*after > *before ? forward : back) += std::abs(*after - *before);
    if (before.has_value() != after.has_value()) ++(after ? set : removed);
  }
  std::vector<std::string> parts;
  if (forward > 0) parts.push_back(fmt::format("+{}", forward));
  if (back > 0) parts.push_back(fmt::format("-{}", back));
  if (set > 0) parts.push_back(fmt::format("{} set", set));
  if (removed > 0) parts.push_back(fmt::format("{} removed", removed));
  if (move.after.size() < move.before.size()) parts.emplace_back("unfinished");
  return fmt::to_string(fmt::join(parts, ", "));
}

Cell offset_or_null(const std::optional<Offset>& offset) {
  return offset ? Cell(offset->value()) : Cell(std::monostate());
}

}  // namespace

std::string history_page(const std::vector<Move>& moves, TableFormat format) {
  const bool text = format == TableFormat::kText;
  if (text && moves.empty()) return {};
  Table table{{"MOVE", "TIME", "USER", "COMMAND", "PARTITIONS", "OFFSETS"}, {}, {"PARTITIONS"}};
  if (!text)
    table.columns = {"move",  "time",      "user",       "command",
                     "topic", "partition", "old_offset", "new_offset"};
  std::map<std::uint32_t, std::string> users;
  for (auto move = moves.rbegin(); move != moves.rend(); ++move) {
    std::string& user = users[move->user_id];
    if (user.empty()) user = user_name(move->user_id);
    if (text) {
      const std::string time = instant_text(move->time.value(), true);
      table.rows.push_back({move->number, time.substr(0, time.find('.')), user, move->command,
                            std::ssize(move->before), move_distance(*move)});
      continue;
    }
    for (const auto& [at, before] : move->before)
      table.rows.push_back(
          {move->number, move->time.value(), user, move->command, at.topic,
           std::int64_t{at.partition.value()}, offset_or_null(before.offset),
           offset_or_null(move->after.contains(at) ? move->after.at(at) : std::nullopt)});
  }
  return format_table(table, format);
}

}  // namespace spool
