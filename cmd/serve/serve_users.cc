/// `spool serve users`.

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "base/printable.h"
#include "base/shell_words.h"
#include "cli/console.h"
#include "format/values.h"
#include "security/scram.h"
#include "serve/password.h"
#include "serve/security_command.h"

namespace spool {
namespace {

constexpr std::size_t kNewUserBytesMax = 255;
constexpr std::array kUserMechanisms{security::ScramMechanism::kSha256,
                                     security::ScramMechanism::kSha512};

std::string scram_name(security::ScramMechanism mechanism) {
  return mechanism == security::ScramMechanism::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

Error no_such_user(const std::string& name) {
  return {Errc::kNotFound, 0, fmt::format("user '{}' does not exist", name)};
}

Result<void> check_new_user(const std::string& name) {
  if (name.empty() || name.size() > kNewUserBytesMax || printable(name) != name)
    return fail(Errc::kUsage, fmt::format("a user name must be 1 to {} bytes of printable UTF-8",
                                          kNewUserBytesMax));
  if (name == "*" || name == "ANONYMOUS")
    return fail(Errc::kUsage, fmt::format("the name '{}' has a special meaning in ACLs", name));
  if (name.starts_with("User:")) return fail(Errc::kUsage, "give the user name without 'User:'");
  return {};
}

Result<SecurityAdmin::Credentials> read_wanted_credentials(const SecurityCall& call) {
  std::int64_t iterations = security::kScramIterationsMin;
  if (const auto text = call.args.value("iterations")) {
    TRY_ASSIGN(iterations, read_number("iterations", *text, security::kScramIterationsMin,
                                       security::kScramIterationsMax));
  }
  SecurityAdmin::Credentials out;
  for (const std::string& name : call.comma_list("mechanism")) {
    const auto* const found = std::ranges::find_if(
        kUserMechanisms, [&](auto m) { return same_keyword(name, scram_name(m)); });
    if (found == kUserMechanisms.end())
      return fail(Errc::kUsage,
                  fmt::format("--mechanism takes SCRAM-SHA-256 or SCRAM-SHA-512, not '{}'", name));
    out[*found] = static_cast<std::int32_t>(iterations);
  }
  if (out.empty())
    for (const auto mechanism : kUserMechanisms)
      out[mechanism] = static_cast<std::int32_t>(iterations);
  return out;
}

Result<int> users_set_password(SecurityCall& call) {
  const bool creating = call.action == "create";
  // A second argument may be a password, so it is not quoted.
  if (call.words.size() != 1)
    return fail(Errc::kUsage, fmt::format("{} takes one user name", call.action),
                {"the password comes from a prompt, stdin or --password-file"});
  const std::string& name = call.words.front();
  if (creating) TRY(check_new_user(name));
  TRY_ASSIGN(SecurityAdmin::Credentials wanted, read_wanted_credentials(call));
  TRY_ASSIGN(const std::string password,
             read_password(call.args.value("password-file").value_or("-")));
  TRY(call.open());
  TRY_ASSIGN(const SecurityAdmin::Users users, call.admin->users());
  if (users.contains(name) == creating) {
    if (call.args.has("if-not-exists") || call.args.has("if-exists")) return status::kOk;
    if (!creating) return fail(no_such_user(name));
    return fail(
        Errc::kExists, fmt::format("user '{}' already exists", name),
        {"to change the password, run: " + spool_command("serve users alter " + shell_word(name))});
  }
  if (!creating && !call.args.has("iterations"))
    for (auto& credential : wanted)
      for (const auto& old : users.at(name))
        credential.second = std::max(credential.second, old.second);
  TRY(call.admin->set_user(name, password, wanted));
  return status::kOk;
}

Table user_table(const SecurityAdmin::Users& users) {
  Table table{{"user", "mechanism", "iterations"}, {}};
  for (const auto& [name, credentials] : users)
    for (const auto& [mechanism, iterations] : credentials)
      table.rows.push_back({name, scram_name(mechanism), std::int64_t{iterations}});
  return table;
}

void warn_of_remaining_acls(const SecurityCall& call, const SecurityAdmin::Users& deleted) {
  const auto acls = call.admin->acls().value_or(SecurityAdmin::Acls{});
  for (const auto& user : deleted)
    if (std::ranges::count(acls, "User:" + user.first, &security::Acl::principal) > 0)
      console().event(
          fmt::format("user '{}' still has ACLs, which apply to open connections", user.first),
          {"to remove them, run: " +
           spool_command("serve acls delete --principal " + shell_word("User:" + user.first))});
}

}  // namespace

Result<int> serve_users(SecurityCall& call) {
  if (call.action == "create" || call.action == "alter") return users_set_password(call);
  const std::set<std::string> names(call.words.begin(), call.words.end());
  if (call.action == "delete" && names.empty()) return fail(Errc::kUsage, "no user to delete");
  TRY(call.open());
  TRY_ASSIGN(SecurityAdmin::Users users, call.admin->users());
  if (!names.empty()) std::erase_if(users, [&](const auto& u) { return !names.contains(u.first); });
  int result = status::kOk;
  for (const std::string& name : names)
    if (!users.contains(name) && !call.args.has("if-exists"))
      result = of_several(report_error(no_such_user(name)), names.size());
  if (call.action == "list" || call.args.has("dry-run"))
    return std::max(result, call.print(user_table(users)));
  TRY(call.confirm_delete(user_table(users), "credentials"));
  for (const auto& user : users)
    TRY(call.admin->set_user(user.first, {}, {}));
  warn_of_remaining_acls(call, users);
  return result;
}

}  // namespace spool
