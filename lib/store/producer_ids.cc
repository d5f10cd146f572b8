#include "store/producer_ids.h"

#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {

namespace {

constexpr std::int64_t kBlock = 1000;
/// Brokers of Kafka count from 0, in blocks of a thousand: they do not get here, so that producers
/// of both are told apart in a directory that was a broker's, or becomes one's.
constexpr std::int64_t kFirst = std::int64_t{1} << 40;
/// More than are ever given. What begins so stays below the ids of clusters until the year 2109.
constexpr std::int64_t kIdsAMillisecond = 64;
constexpr std::string_view kHead = "spool producer-ids 1\nnext ";

/// What the file says; nullopt where it does not read, or is missing.
Result<std::optional<std::int64_t>> read_next(const LogEnv& env, const std::string& path) {
  const auto text = read_file(env.fs, path);
  if (!text && text.error().code == Errc::kNotFound) return std::optional<std::int64_t>();
  if (!text) return fail(text.error());
  const auto body = version_1_body(*text, "producer-ids", path);
  if (!body && body.error().code == Errc::kUnsupported) return fail(body.error());
  std::string_view lines = body.value_or("");
  std::string_view line = next_line(lines);
  if (std::int64_t next = -1; take_field(line) == "next" && number(line, next) && next >= 0)
    return std::optional(next);
  env.reporter.event(
      fmt::format("'{}' is damaged: new producer ids will start above all that were issued", path));
  return std::optional<std::int64_t>();
}

}  // namespace

Result<std::int64_t> ProducerIds::next() {
  const std::lock_guard guard(mutex_);
  if (next_ < end_) return next_++;
  TRY_ASSIGN(const auto operation, env_.locks.begin());
  TRY_ASSIGN(const auto byte, env_.locks.lock_byte("producer-ids"));
  const std::string path = join_path(env_.root, kProducerIdsFile);
  TRY_ASSIGN(const auto noted, read_next(env_, path));
  const std::int64_t from = noted ? *noted : kFirst + env_.clock.now().value() * kIdsAMillisecond;
  TRY(replace_file(env_.fs, path, with_checksum(fmt::format("{}{}\n", kHead, from + kBlock)),
                   env_.file_mode, Durability::kNamed));
  next_ = from;
  end_ = from + kBlock;
  return next_++;
}

}  // namespace spool
