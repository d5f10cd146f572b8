#include "tier/broker_request.h"

#include <fmt/format.h>

#include "base/text_file.h"

namespace spool::tier {

namespace {

template <class Enum>
bool take_enum(std::string_view& text, Enum& out, Enum last) {
  int value = 0;
  if (!number(take_field(text), value) || value < 0 || value > static_cast<int>(last)) return false;
  out = static_cast<Enum>(value);
  return true;
}

}  // namespace

std::string format_request(const BrokerRequest& r) {
  return fmt::format("{} {} {} {} {}", static_cast<int>(r.kind), r.id.text(), r.topic.text(),
                     r.partition, r.url);
}

std::optional<BrokerRequest> parse_request(std::string_view text) {
  BrokerRequest::Kind kind{};
  if (!take_enum(text, kind, BrokerRequest::Kind::kRollAndOffload)) return std::nullopt;
  const auto id = Uuid::parse(take_field(text));
  const auto topic = Uuid::parse(take_field(text));
  std::int32_t partition = 0;
  if (!id || !topic || !number(take_field(text), partition)) return std::nullopt;
  return BrokerRequest{kind, *id, *topic, partition, std::string(text)};
}

std::string format_status(const Result<JobStatus>& s) {
  if (s) return fmt::format("ok {} {} {}", static_cast<int>(s->state), s->done, s->total);
  return fmt::format("error {} {}", static_cast<int>(s.error().code), s.error().message());
}

Result<JobStatus> parse_status(std::string_view text) {
  const std::string_view word = take_field(text);
  if (Errc code{}; word == "error" && take_enum(text, code, Errc::kUsage))
    return fail(code, std::string(text));
  if (JobStatus s; word == "ok" && take_enum(text, s.state, JobStatus::State::kBlocked) &&
                   number(take_field(text), s.done) && number(text, s.total))
    return s;
  return fail(Errc::kIo, "the broker's response does not match the request");
}

}  // namespace spool::tier
