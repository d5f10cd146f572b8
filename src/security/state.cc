#include "security/state.h"

#include <utility>

#include "security/acl_index.h"

namespace spool::security {

namespace {

/// Sets or erases `table[row][column]`, and leaves no empty row.
void update_cell(auto& table, const auto& row, const auto& column, const auto& value) {
  auto& cells = table[row];
  if (value)
    cells[column] = *value;
  else
    cells.erase(column);
  if (cells.empty()) table.erase(row);
}

}  // namespace

State::State() : acls_(std::make_shared<const AclIndex>(std::set<Acl>())) {}

State State::with(const Changes& changes) const {
  State out = *this;
  for (const Changes::Credential& c : changes.credentials)
    update_cell(out.users_, c.user, c.mechanism, c.verifier);
  for (const Changes::Quota& q : changes.quotas)
    update_cell(out.quotas_, q.entity, q.key, q.value);
  if (changes.delete_acls.empty() && changes.create_acls.empty()) return out;
  std::set<Acl> all = acls();
  for (const Acl& acl : changes.delete_acls)
    all.erase(acl);
  all.insert(changes.create_acls.begin(), changes.create_acls.end());
  out.acls_ = std::make_shared<const AclIndex>(std::move(all));
  return out;
}

const ScramVerifier* State::verifier(std::string_view user, ScramMechanism mechanism) const {
  const auto own = users_.find(user);
  if (own == users_.end()) return nullptr;
  const auto at = own->second.find(mechanism);
  return at == own->second.end() ? nullptr : &at->second;
}

const std::set<Acl>& State::acls() const {
  return acls_->acls();
}

std::vector<Acl> State::acls(const AclFilter& filter) const {
  auto at = acls().begin();
  auto end = acls().end();
  // Tools delete with one filter for each ACL, so avoid a full scan for each.
  if (filter.type != ResourceType::kAny && filter.name && filter.pattern != PatternType::kMatch) {
    const bool by_principal = filter.principal && filter.pattern != PatternType::kAny;
    Acl bound{filter.type, *filter.name, by_principal ? filter.pattern : PatternType::kUnknown,
              filter.principal.value_or(""), ""};
    at = acls().lower_bound(bound);
    (by_principal ? bound.principal : bound.name) += '\0';
    end = acls().lower_bound(bound);
  }
  std::vector<Acl> out;
  for (; at != end; ++at)
    if (filter.matches(*at)) out.push_back(*at);
  return out;
}

}  // namespace spool::security
