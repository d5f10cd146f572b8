#include "replication/quorum/message.h"

#include <utility>

#include "base/bytes.h"

namespace spool::quorum {

namespace {

constexpr std::size_t kTextBytesMax = 4096;  ///< addresses, ids, reasons
constexpr std::size_t kPeersMax = 1000;
/// Of an entry: term, type, length.
constexpr std::size_t kEntryBytesMin = 8 + 1 + 4;

class Writer {
 public:
  template <class T>
  Writer& put(T value) {
    std::byte bytes[sizeof(T)];
    store_be(bytes, value);
    out_.append(as_text(bytes));
    return *this;
  }
  Writer& bytes(const void* data, std::size_t size) {
    if (size > 0) out_.append(static_cast<const char*>(data), size);
    return *this;
  }
  /// With its length.
  Writer& text(std::string_view text) {
    put(static_cast<std::uint32_t>(text.size()));
    return bytes(text.data(), text.size());
  }
  [[nodiscard]] std::string take() { return std::move(out_); }

 private:
  std::string out_;
};

/// After the first length that does not fit all is 0, and done() is false.
class Reader {
 public:
  explicit Reader(std::string_view text) : left_(text) {}
  template <class T>
  [[nodiscard]] T get() {
    const std::string_view raw = take(sizeof(T));
    return raw.empty() ? T{} : load_be<T>(as_bytes(raw).data());
  }
  [[nodiscard]] std::string_view take(std::size_t size) {
    if (size > left_.size()) {
      ok_ = false;
      left_ = {};
      return {};
    }
    const std::string_view out = left_.substr(0, size);
    left_.remove_prefix(size);
    return out;
  }
  [[nodiscard]] std::string text() {
    const auto size = get<std::uint32_t>();
    if (size > kTextBytesMax) ok_ = false;
    return std::string(take(size));
  }
  [[nodiscard]] std::size_t left() const { return left_.size(); }
  [[nodiscard]] bool done() const { return ok_ && left_.empty(); }

 private:
  std::string_view left_;
  bool ok_ = true;
};

}  // namespace

std::string encode(const Envelope& envelope, const consensus_message& m) {
  Writer out;
  out.put(static_cast<std::uint8_t>(m.type))
      .put(static_cast<std::uint8_t>((m.yes != 0 ? 1 : 0) | (m.trial != 0 ? 2 : 0)))
      .put(envelope.from)
      .put(envelope.to)
      .put(m.term)
      .put(m.index)
      .put(m.index_term)
      .put(m.other);
  if (m.type == CONSENSUS_APPEND) {
    out.put(static_cast<std::uint32_t>(m.entry_count));
    for (unsigned i = 0; i < m.entry_count; ++i) {
      const consensus_entry& e = m.entries[i];
      out.put(e.term)
          .put(static_cast<std::uint8_t>(e.type))
          .put(static_cast<std::uint32_t>(e.size))
          .bytes(e.data, e.size);
    }
  }
  if (m.type == CONSENSUS_INSTALL)
    out.put(static_cast<std::uint32_t>(m.snapshot.members_size))
        .bytes(m.snapshot.members, m.snapshot.members_size)
        .put(static_cast<std::uint64_t>(m.snapshot.state_size))
        .bytes(m.snapshot.state, m.snapshot.state_size);
  return out.take();
}

std::unique_ptr<Received> decode(std::string_view text) {
  Reader in(text);
  auto out = std::make_unique<Received>();
  consensus_message& m = out->message;
  m.type = in.get<std::uint8_t>();
  const auto flags = in.get<std::uint8_t>();
  m.yes = flags & 1;
  m.trial = (flags & 2) >> 1;
  out->envelope.from = in.get<std::uint64_t>();
  out->envelope.to = in.get<std::uint64_t>();
  m.term = in.get<std::uint64_t>();
  m.index = in.get<std::uint64_t>();
  m.index_term = in.get<std::uint64_t>();
  m.other = in.get<std::uint64_t>();
  if (m.type == CONSENSUS_APPEND) {
    const auto count = in.get<std::uint32_t>();
    if (count > in.left() / kEntryBytesMin) return nullptr;
    out->entries.reserve(count);
    for (std::uint32_t i = 0; i < count; ++i) {
      consensus_entry e{};
      e.term = in.get<std::uint64_t>();
      e.type = in.get<std::uint8_t>();
      const std::string_view data = in.take(in.get<std::uint32_t>());
      e.data = data.data();
      e.size = data.size();
      out->entries.push_back(e);
    }
    m.entries = out->entries.data();
    m.entry_count = count;
  }
  if (m.type == CONSENSUS_INSTALL) {
    const std::string_view members = in.take(in.get<std::uint32_t>());
    const std::string_view state = in.take(in.get<std::uint64_t>());
    m.snapshot = {m.index,        m.index_term, m.other,     members.data(),
                  members.size(), state.data(), state.size()};
  }
  return in.done() ? std::move(out) : nullptr;
}

std::string encode(const Question& question) {
  return Writer().put(kQuestion).put(question.from).take();
}

std::string encode(const Answer& answer) {
  Writer out;
  out.put(static_cast<std::uint8_t>(answer.state))
      .text(answer.cluster_id)
      .put(answer.member)
      .put(answer.leader)
      .put(static_cast<std::uint8_t>(answer.unknown_to_leader ? 1 : 0))
      .put(static_cast<std::uint32_t>(answer.peers.size()));
  for (const NodeId peer : answer.peers)
    out.put(peer);
  return out.take();
}

std::string encode(const Application& application) {
  return Writer().put(kApplication).put(application.from).text(application.address).take();
}

std::string encode(const Verdict& verdict) {
  return Writer().put(verdict.leader).text(verdict.address).text(verdict.refusal).take();
}

std::string encode(const Order& order) {
  return Writer().put(kOrder).put(static_cast<std::uint8_t>(order.wish)).put(order.node).take();
}

std::string encode(const Candidacy& candidacy) {
  return Writer().put(kCandidacy).put(candidacy.term).take();
}

std::string encode(const Result<std::uint64_t>& outcome) {
  if (outcome) return Writer().put(std::uint8_t{0}).put(*outcome).take();
  const Error& e = outcome.error();
  return Writer()
      .put(static_cast<std::uint8_t>(1 + static_cast<int>(e.code)))
      .text(e.message())
      .take();
}

std::string encode(const Description& description) {
  Writer out;
  out.put(description.leader).put(description.term).put(description.high_watermark);
  for (const Description::Replica& r : description.replicas)
    out.put(r.member.id)
        .put(static_cast<std::uint8_t>(r.member.role))
        .text(r.member.address.host)
        .put(r.member.address.port)
        .put(r.log_end)
        .put(r.contact_age_ms)
        .put(r.caught_up_age_ms);
  return out.take();
}

std::optional<Description> decode_description(std::string_view text) {
  Reader in(text);
  Description out;
  out.leader = in.get<NodeId>();
  out.term = in.get<std::uint64_t>();
  out.high_watermark = in.get<std::int64_t>();
  while (in.left() > 0 && out.replicas.size() < kPeersMax) {
    Description::Replica& r = out.replicas.emplace_back();
    r.member.id = in.get<NodeId>();
    r.member.role = in.get<std::uint8_t>() == 0 ? Role::kVoter : Role::kSpare;
    r.member.address.host = in.text();
    r.member.address.port = in.get<decltype(net::Address::port)>();
    r.log_end = in.get<std::int64_t>();
    r.contact_age_ms = in.get<std::int64_t>();
    r.caught_up_age_ms = in.get<std::int64_t>();
  }
  return in.done() ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<Question> decode_question(std::string_view text) {
  Reader in(text);
  if (in.get<std::uint8_t>() != kQuestion) return std::nullopt;
  const Question out{in.get<std::uint64_t>()};
  return in.done() ? std::optional(out) : std::nullopt;
}

std::optional<Answer> decode_answer(std::string_view text) {
  Reader in(text);
  Answer out;
  const auto state = in.get<std::uint8_t>();
  out.state = static_cast<State>(state);
  out.cluster_id = in.text();
  out.member = in.get<MemberId>();
  out.leader = in.get<NodeId>();
  out.unknown_to_leader = in.get<std::uint8_t>() != 0;
  const auto peers = in.get<std::uint32_t>();
  if (peers > kPeersMax || state > static_cast<std::uint8_t>(State::kWithSettings))
    return std::nullopt;
  for (std::uint32_t i = 0; i < peers; ++i)
    out.peers.push_back(in.get<NodeId>());
  return in.done() ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<Application> decode_application(std::string_view text) {
  Reader in(text);
  if (in.get<std::uint8_t>() != kApplication) return std::nullopt;
  Application out;
  out.from = in.get<std::uint64_t>();
  out.address = in.text();
  return in.done() ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<Verdict> decode_verdict(std::string_view text) {
  Reader in(text);
  Verdict out;
  out.leader = in.get<NodeId>();
  out.address = in.text();
  out.refusal = in.text();
  return in.done() ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<Order> decode_order(std::string_view text) {
  Reader in(text);
  if (in.get<std::uint8_t>() != kOrder) return std::nullopt;
  const auto wish = in.get<std::uint8_t>();
  const Order out{static_cast<Wish>(wish), in.get<NodeId>()};
  return in.done() && wish <= static_cast<std::uint8_t>(Wish::kForceRemove) ? std::optional(out)
                                                                            : std::nullopt;
}

std::optional<Candidacy> decode_candidacy(std::string_view text) {
  Reader in(text);
  if (in.get<std::uint8_t>() != kCandidacy) return std::nullopt;
  const Candidacy out{in.get<std::uint64_t>()};
  return in.done() ? std::optional(out) : std::nullopt;
}

Result<std::uint64_t> decode_outcome(std::string_view text) {
  Reader in(text);
  const int code = in.get<std::uint8_t>() - 1;
  const std::uint64_t index = code < 0 ? in.get<std::uint64_t>() : 0;
  std::string why = code < 0 ? std::string() : in.text();
  if (!in.done() || code > static_cast<int>(Errc::kUsage))
    return fail(Errc::kInvalid, "the quorum leader sent an invalid response");
  if (code < 0) return index;
  return fail(static_cast<Errc>(code), std::move(why));
}

}  // namespace spool::quorum
