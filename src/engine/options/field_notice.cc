#include "engine/options/field_notice.h"

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/job_pulse.h"
#include "engine/options/job_options.h"

namespace spool {
namespace {

constexpr std::string_view kExpressionsKey = "expressions:";

}  // namespace

FieldNotice::FieldNotice(std::vector<JsonQuery> queries, Options options)
    : queries_(std::move(queries)), is_attended_(options.is_attended) {
  using Audience = WatchedJob::Audience;
  job_->follows = options.follows;
  job_->audience = is_attended_ || options.saves_position ? Audience::kUser : Audience::kScript;
  job_->redo_hint = std::move(options.redo_hint);
  std::string all;
  for (const JsonQuery& query : queries_) {
    watch_fields(query, job_);
    all.append(query.text()) += '\0';
  }
  hash_ = fmt::format("{:08x}", crc32c(as_bytes(all)));
}

void FieldNotice::remember_saved_hash(std::string_view hash) {
  // After its first record, a run may meet the hash that it has saved itself.
  if (hash != hash_ || job_->has_read) return;
  is_known_ = true;
  if (!is_attended_) job_->audience = WatchedJob::Audience::kNobody;
}

std::string FieldNotice::hash_to_save() const {
  return is_known_ || job_->has_read ? hash_ : "";
}

void FieldNotice::update_advised(std::set<std::string>& keys) {
  const std::string own = std::string(kExpressionsKey) + hash_;
  if (keys.contains(own)) return remember_saved_hash(hash_);
  if (!job_->has_read) return;
  std::erase_if(keys, [](const std::string& key) { return key.starts_with(kExpressionsKey); });
  keys.insert(own);
}

void FieldNotice::report() const {
  for (const JsonQuery& query : queries_)
    report_absent_fields(query);
}

void on_caught_up(const EngineContext& engine) {
  job_pulse::on_caught_up();
  if (engine.notice) engine.notice->report();
}

}  // namespace spool
