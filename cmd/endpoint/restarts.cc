#include "endpoint/restarts.h"

#include <algorithm>

#include <fmt/format.h>

#include "backend/consumer.h"
#include "base/backoff.h"
#include "base/human_time.h"

namespace spool {
namespace {

constexpr std::int64_t kRestartPauseMinMs = 100;
constexpr std::int64_t kRestartPauseMaxMs = 5000;
/// A leader change or an idle week costs an epoch. So many in a row are not worth a message, and
/// without -f so many end the command.
constexpr int kQuietEpochs = 2;
constexpr int kEpochsMax = 8;
constexpr std::size_t kSaidMax = 10'000;

}  // namespace

void Restarts::attach(Endpoint& endpoint) {
  if (!endpoint.common.verbose) endpoint.tell = std::bind_front(&Restarts::say_once, this);
  if (follows_) endpoint.on_outage = std::bind_front(&Restarts::begin_outage, this);
}

bool Restarts::absorb(const Error& error) {
  if (error.code == Errc::kProducerLost && error.subject == kRewound) {
    again();
    return true;
  }
  const Recovery recovery = recovery_of(error.code);
  if (recovery == Recovery::kStop || (strict_ && error.code == Errc::kOutOfRange)) return false;
  if (!follows_ && (recovery == Recovery::kRetry || failures_ >= kEpochsMax)) return false;
  if (pending_signal() == 0) {
    // A new epoch is worth trying even after a long outage: it needs no waiting.
    const bool lasts = recovery == Recovery::kRetry || failures_ >= kEpochsMax;
    if (lasts && timeout_ms_ && in_outage() && steady_ms() - outage_since_ms_ >= *timeout_ms_)
      return false;
    if (recovery == Recovery::kRetry || failures_ >= kQuietEpochs)
      begin_outage(error.message() + "; trying again");
  }
  next_ = Next::kPauseFirst;
  return true;
}

bool Restarts::absorb_refusal(Downstream& producer, const Error& error) {
  const auto record = producer.refused();
  if (!record || producer.resume_file() == nullptr) return false;
  // A result that was sealed in a directory cannot be traced to its record.
  if (record->source >= 0 &&
      producer.resume_file()->source(record->source).at.topic == kResultsTopic)
    return false;
  if (producer.resume_file()->options.at_least_once)
    say_once("warning: without transactions, a refused record makes others be stored twice");
  if (record->source == RecordOrigin::kUntraced)
    traces_refusal_ = true;
  else
    refusals.try_emplace({record->source, record->offset}, error);
  again();
  return true;
}

void Restarts::count_stored(Producer& producer, Account& account) {
  std::int64_t stored = 0;
  if (const ResumeFile* const file = producer.resume_file()) {
    stored = std::max(file->state.done.count, producer.stored_before());
    stored_at_start_ = std::min(stored_at_start_.value_or(stored), stored);
  } else {
    for (const auto& [name, topic] : producer.topics())
      stored += topic->acknowledged();
  }
  stored -= stored_at_start_.value_or(0);
  if (dead_letters_in_target) stored -= std::min(stored, account.totals().dead_lettered);
  account.set_written(stored);
}

int Restarts::run(const std::function<int()>& attempt, const std::function<void()>& waiting) {
  for (;;) {
    next_ = Next::kExit;
    const int result = attempt();
    if (result != status::kOk || next_ == Next::kExit || pending_signal() != 0) return result;
    if (next_ == Next::kAgain) continue;
    if (waiting) waiting();
    WaitSet wait;
    wait.add(signal_fd());
    wait.at_most(
        Backoff(kRestartPauseMinMs, kRestartPauseMaxMs).after(std::min(failures_, kEpochsMax)));
    failures_ = std::min(failures_ + 1, kEpochsMax);
    wait.wait();
    if (pending_signal() != 0) return result;
  }
}

void Restarts::begin_outage(const std::string& message) {
  std::int64_t none = -1;
  if (outage_since_ms_.compare_exchange_strong(none, steady_ms()) && !quiet_) say(message);
}

void Restarts::note_working() {
  worked_ = true;
  failures_ = 0;
  const std::int64_t since = outage_since_ms_.exchange(-1);
  if (since >= 0 && !quiet_)
    say(fmt::format("{} again after {}", activity_, human_seconds((steady_ms() - since) / 1000)));
}

void Restarts::say_once(const std::string& message) {
  const std::lock_guard guard(mutex_);
  if (said_.size() >= kSaidMax) said_.clear();
  if (said_.insert(message).second && !quiet_) say(message);
}

Result<std::optional<ResumeOptions>> read_resume(const Args& args, ResumeKind kind) {
  const auto path = args.value("resume");
  for (const std::string_view name : {"resend-doubtful", "skip-doubtful", "at-least-once"})
    if (args.has(name) && !path)
      return fail(Errc::kUsage, fmt::format("--{} requires --resume", name));
  if (!path) return std::nullopt;
  if (path->empty()) return fail(Errc::kUsage, "--resume requires a file name, not ''");
  return std::optional(ResumeOptions{.path = *path,
                                     .kind = kind,
                                     .is_users = true,
                                     .resend_doubtful = args.has("resend-doubtful"),
                                     .skip_doubtful = args.has("skip-doubtful"),
                                     .at_least_once = args.has("at-least-once"),
                                     .has_program = args.has("exec")});
}

}  // namespace spool
