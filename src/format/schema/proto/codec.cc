/// The Codec of one message type.

#include <google/protobuf/dynamic_message.h>
#include <memory>
#include <utility>
#include <vector>

#include "format/schema/proto/direct.h"
#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {
namespace {

/// What a codec has in common with its snapshots.
struct MessageParts {
  MessageParts(const Host& host, std::shared_ptr<const Type> message)
      : type(std::move(message)), direct(host, *type) {}

  const std::shared_ptr<const Type> type;
  const DirectJson direct;
  pb::DynamicMessageFactory factory;  ///< thread-safe
  /// A JsonType is for one thread at a time, and queries remember its address. So a snapshot leaves
  /// its type to the next one. Only the thread that makes and destroys snapshots uses the list.
  std::vector<std::shared_ptr<const JsonType>> idle_types;
};

class MessageCodec final : public Codec {
 public:
  MessageCodec(const Host& host, std::shared_ptr<MessageParts> parts)
      : host_(host), parts_(std::move(parts)), type_(*parts_->type) {
    auto& idle = parts_->idle_types;
    json_type_ = idle.empty() ? json_type(parts_->type, host.declared_names) : idle.back();
    if (!idle.empty()) idle.pop_back();
  }
  ~MessageCodec() override { parts_->idle_types.push_back(std::move(json_type_)); }
  MessageCodec(const MessageCodec&) = delete;
  MessageCodec& operator=(const MessageCodec&) = delete;

  Result<> decode(std::string_view data, std::string& out) override {
    if (!parts_->direct.append(data, out))
      TRY(guarded([&] { to_json(host_, parts_->factory, type_, data, reported_, out); }));
    host_.set_json_type(out, json_type_);
    return {};
  }

  std::string message_name() const override { return type_.full_name(); }

  std::shared_ptr<Codec> snapshot() const override {
    auto copy = std::make_shared<MessageCodec>(host_, parts_);
    copy->reported_ = reported_;
    if (host_.warn != nullptr)
      copy->host_.warn = [](std::string_view text) { throw Mismatch{std::string(text)}; };
    return copy;
  }

  Result<> encode(std::string_view json, std::string& out) override {
    TRY_ASSIGN(const JsonElement root, host_.parse_json(json));
    return guarded([&] { from_json(host_, type_, root, out); });
  }

  /// Protobuf's JSON takes any number as a string.
  CellType cell_type(std::string_view name) override {
    const Field* const field = find_field(type_, name, true);
    if (field == nullptr) return {};
    return {
        field->cpp_type() == Field::CPPTYPE_BOOL ? CellType::Kind::kBool : CellType::Kind::kText,
        field->cpp_type() != Field::CPPTYPE_STRING || field->has_presence(), true};
  }

 private:
  template <class Convert>
  static Result<> guarded(Convert convert) {
    try {
      convert();
      return {};
    } catch (const Mismatch& mismatch) {
      std::string_view path = mismatch.path;
      if (path.empty()) return fail(Errc::kInvalid, mismatch.cause, mismatch.hints);
      if (path.starts_with('.')) path.remove_prefix(1);
      return fail(Errc::kInvalid, fmt::format("field '{}': {}", excerpt(path), mismatch.cause),
                  mismatch.hints);
    } catch (const pb::FatalException& fatal) {
      return fail(Errc::kInvalid, "libprotobuf: " + fatal.message());
    }
  }

  Host host_;
  const std::shared_ptr<MessageParts> parts_;
  const Type& type_;
  std::shared_ptr<const JsonType> json_type_;
  UnknownFields reported_;
};

}  // namespace

std::unique_ptr<Codec> message_codec(const Host& host, std::shared_ptr<const Type> type) {
  return std::make_unique<MessageCodec>(host,
                                        std::make_shared<MessageParts>(host, std::move(type)));
}

}  // namespace spool::schema::proto
