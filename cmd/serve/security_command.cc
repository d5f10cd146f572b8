#include "serve/security_command.h"

#include <algorithm>
#include <cctype>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "cli/confirm.h"
#include "cli/subcommands.h"
#include "commands.h"

namespace spool {
namespace {

std::string as_heading(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    c = c == '_' ? '-' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return out;
}

std::string text_with_headings(Table table) {
  if (table.rows.empty()) return {};
  std::ranges::transform(table.columns, table.columns.begin(), as_heading);
  return format_table(table, TableFormat::kText);
}

Result<int> dispatch_security_command(const CommandDef& command, const Args& args) {
  TRY_ASSIGN(const std::string_view action, read_action(command, args));
  TRY_ASSIGN(Endpoint endpoint, read_endpoint(command.name, args));
  SecurityCall call{
      args, std::move(endpoint), action, {args.words().begin() + 1, args.words().end()}};
  // An unset shell variable must not select everything, or the default entity.
  for (const OptionDef& o : command.options)
    for (const std::string& value : args.list(o))
      if (value.empty()) return fail(Errc::kUsage, fmt::format("--{} must not be empty", o.name));
  if (last_word(command) == "users") return serve_users(call);
  if (!call.words.empty())
    return fail(Errc::kUsage, fmt::format("unexpected '{}'", call.words.front()));
  return last_word(command) == "acls" ? serve_acls(call) : serve_quotas(call);
}

}  // namespace

Result<void> SecurityCall::open() {
  if (action == "delete") TRY(may_ask(args, "delete"));
  Intent intent = action == "create" || args.has("config") ? Intent::kCreate : Intent::kWrite;
  if (action == "list" || args.has("dry-run")) intent = Intent::kRead;
  TRY_ASSIGN(backend, endpoint.open(intent));
  TRY_ASSIGN(admin, open_security_admin(*backend));
  return {};
}

int SecurityCall::print(Table table) const {
  const TableFormat format = table_format(args.value("format").value_or("text"));
  if (format != TableFormat::kText) return print_out(format_table(table, format));
  return print_out(text_with_headings(std::move(table)));
}

Result<void> SecurityCall::confirm_delete(Table table, std::string_view what) const {
  if (args.has("yes") || table.rows.empty()) return {};
  if (write_all(STDERR_FILENO, text_with_headings(std::move(table))) &&
      confirmed(args, endpoint.place(), fmt::format("delete these {}?", what)))
    return {};
  return fail(Errc::kCancelled, "nothing was deleted");
}

std::vector<std::string> SecurityCall::comma_list(OptionName option) const {
  std::vector<std::string> out;
  for (const std::string& value : args.list(option))
    for (const std::string_view part : split(value, ','))
      out.emplace_back(part);
  return out;
}

bool same_keyword(std::string_view a, std::string_view b) {
  const auto letters = [](std::string_view text) {
    std::string out = as_heading(text);
    std::erase(out, '-');
    return out;
  };
  return letters(a) == letters(b);
}

int run_security_command(std::string_view name, const Args& args) {
  const auto result = dispatch_security_command(*find_command(name), args);
  return result ? *result : report_failure(name, result.error());
}

}  // namespace spool
