#include "format/schema/proto/direct.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <utility>

namespace spool::schema::proto {
namespace {

// These stay far from the limits of to_json(), which decides about anything larger.
constexpr std::size_t kDirectBytesMax = std::size_t{256} << 10;
constexpr std::size_t kDirectJsonMax = std::size_t{16} << 20;
constexpr int kDirectDepthMax = kDepthMax / 2;
constexpr int kOneofsMax = 64;

/// Of at most `most` bytes and 64 bits.
[[gnu::always_inline]] inline bool take_varint(std::string_view& data, std::uint64_t& out,
                                               std::size_t most = 10) {
  out = 0;
  for (std::size_t i = 0; i < std::min(most, data.size()); ++i) {
    const auto byte = static_cast<std::uint8_t>(data[i]);
    out |= std::uint64_t{byte & 0x7fU} << (7 * i);
    if (byte >= 0x80) continue;
    data.remove_prefix(i + 1);
    return i < 9 || byte <= 1;
  }
  return false;
}

bool take_delimited(std::string_view& data, std::string_view& out) {
  std::uint64_t size = 0;
  if (!take_varint(data, size, 4) || size > data.size()) return false;
  out = data.substr(0, size);
  data.remove_prefix(size);
  return true;
}

bool take_number(std::string_view& data, Wire::WireType wire, std::uint64_t& out) {
  if (wire == Wire::WIRETYPE_VARINT) return take_varint(data, out);
  const std::size_t size = wire == Wire::WIRETYPE_FIXED32 ? 4 : 8;
  if (data.size() < size) return false;
  out = 0;
  for (std::size_t i = 0; i < size; ++i)
    out |= std::uint64_t{static_cast<std::uint8_t>(data[i])} << (8 * i);
  data.remove_prefix(size);
  return true;
}

/// The JSON of a field without presence that is not on the wire.
std::string default_json(const Field& field) {
  if (field.is_repeated()) return field.is_map() ? "{}" : "[]";
  switch (field.cpp_type()) {
    case Field::CPPTYPE_INT64:
    case Field::CPPTYPE_UINT64:
      return R"("0")";
    case Field::CPPTYPE_BOOL:
      return "false";
    case Field::CPPTYPE_STRING:
      return R"("")";
    case Field::CPPTYPE_ENUM:
      return is_null_enum(field) ? "null" : '"' + field.default_value_enum()->name() + '"';
    default:
      return "0";
  }
}

}  // namespace

/// Each function returns false to give up.
class DirectJson::Writer {
 public:
  Writer(const Host& host, std::string& out)
      : host_(host), out_(out), size_max_(out.size() + kDirectJsonMax) {}

  bool message(const Plan& plan, std::string_view data, int depth) {
    if (!plan.is_ordinary || depth > kDirectDepthMax) return time(plan.special, data, depth);
    out_ += '{';
    std::uint64_t oneofs = 0;
    auto next = plan.slots.begin();
    const Slot* last = nullptr;
    while (!data.empty()) {
      std::uint64_t tag = 0;
      if (!take_varint(data, tag, 5)) return false;
      if (last != nullptr && last->is_repeated && last->number == tag >> 3) {
        out_ += ',';
      } else {
        end_member(last);
        for (; next != plan.slots.end() && next->number < tag >> 3; ++next)
          out_ += next->if_omitted;
        // The last value of a single field or of a oneof replaces the others.
        if (next == plan.slots.end() || next->number != tag >> 3 || !next->is_ordinary ||
            (oneofs & next->oneof) != 0)
          return false;
        last = &*next++;
        oneofs |= last->oneof;
        out_ += last->name;
        if (last->is_repeated) out_ += '[';
      }
      const bool is_packed = (tag & 7) == Wire::WIRETYPE_LENGTH_DELIMITED && last->is_repeated;
      if (!((tag & 7) == last->wire ? value(*last, data, depth) : is_packed && packed(*last, data)))
        return false;
    }
    end_member(last);
    for (; next != plan.slots.end(); ++next)
      out_ += next->if_omitted;
    if (out_.back() == ',') out_.pop_back();
    out_ += '}';
    return true;
  }

 private:
  void end_member(const Slot* slot) {
    if (slot == nullptr) return;
    if (slot->is_repeated) out_ += ']';
    out_ += ',';
  }

  bool packed(const Slot& slot, std::string_view& data) {
    std::string_view numbers;
    if (!take_delimited(data, numbers) || numbers.empty()) return false;
    for (; !numbers.empty(); out_ += ',')
      if (!number(slot, numbers)) return false;
    out_.pop_back();
    return true;
  }

  bool value(const Slot& slot, std::string_view& data, int depth) {
    if (slot.wire != Wire::WIRETYPE_LENGTH_DELIMITED) return number(slot, data);
    std::string_view bytes;
    if (!take_delimited(data, bytes) || is_too_long()) return false;
    if (slot.message != nullptr) return message(*slot.message, bytes, depth + 1);
    if (slot.type == Field::TYPE_STRING) {
      const std::size_t begin = out_.size();
      host_.append_json_string(bytes, out_);
      return out_[begin] == '"';  // or else it is not UTF-8
    }
    out_ += '"';
    host_.append_base64(bytes, Padding::kPadded, out_);
    out_ += '"';
    return true;
  }

  bool number(const Slot& slot, std::string_view& data) {
    std::uint64_t bits = 0;
    if (!take_number(data, slot.wire, bits) || is_too_long()) return false;
    const auto low = static_cast<std::uint32_t>(bits);
    switch (slot.type) {
      case Field::TYPE_BOOL:
        out_ += bits != 0 ? "true" : "false";
        return true;
      case Field::TYPE_DOUBLE:
        append_real(std::bit_cast<double>(bits), out_);
        return true;
      case Field::TYPE_FLOAT:
        append_real(std::bit_cast<float>(low), out_);
        return true;
      case Field::TYPE_ENUM: {
        const auto* known = slot.field->enum_type()->FindValueByNumber(static_cast<int>(low));
        if (known != nullptr) out_.append(1, '"').append(known->name()) += '"';
        return known != nullptr;
      }
      case Field::TYPE_INT32:
      case Field::TYPE_SFIXED32:
        return integer(static_cast<std::int32_t>(low));
      case Field::TYPE_SINT32:
        return integer(Wire::ZigZagDecode32(low));
      case Field::TYPE_UINT32:
      case Field::TYPE_FIXED32:
        return integer(low);
      case Field::TYPE_SINT64:
        return integer(Wire::ZigZagDecode64(bits));
      case Field::TYPE_UINT64:
      case Field::TYPE_FIXED64:
        return integer(bits);
      default:
        return integer(static_cast<std::int64_t>(bits));
    }
  }

  /// Those of 64 bits are quoted.
  bool integer(auto n) {
    const fmt::format_int text(n);
    if (sizeof n == 8) out_ += '"';
    out_.append(text.data(), text.size());
    if (sizeof n == 8) out_ += '"';
    return true;
  }

  bool time(Type::WellKnownType kind, std::string_view data, int depth) {
    const bool is_duration = kind == Type::WELLKNOWNTYPE_DURATION;
    if ((!is_duration && kind != Type::WELLKNOWNTYPE_TIMESTAMP) || depth > kDirectDepthMax)
      return false;
    const auto take = [&](char tag, std::uint64_t& out) {
      return !data.starts_with(tag) || take_varint(data = data.substr(1), out);
    };
    std::uint64_t seconds = 0;
    std::uint64_t nanos = 0;
    return take(1 << 3, seconds) && take(2 << 3, nanos) && data.empty() &&
           append_time(is_duration, static_cast<std::int64_t>(seconds),
                       static_cast<std::int32_t>(nanos), out_);
  }

  [[nodiscard]] bool is_too_long() const { return out_.size() > size_max_; }

  const Host& host_;
  std::string& out_;
  const std::size_t size_max_;
};

DirectJson::DirectJson(const Host& host, const Type& type) : host_(host), root_(plans_[&type]) {
  // Not by recursion, because a schema may have a chain of thousands of messages.
  for (std::vector<const Type*> unplanned{&type}; !unplanned.empty();) {
    const Type& next = *unplanned.back();
    unplanned.pop_back();
    Plan& plan = plans_[&next];
    plan.special = well_known(next);
    plan.is_ordinary = plan.special == Type::WELLKNOWNTYPE_UNSPECIFIED &&
                       next.real_oneof_decl_count() <= kOneofsMax;
    for (int i = 0; i < next.field_count() && plan.is_ordinary; ++i) {
      const Field& field = *next.field(i);
      plan.is_ordinary = !field.is_required();
      Slot& slot = plan.slots.emplace_back();
      slot.field = &field;
      slot.number = static_cast<std::uint64_t>(field.number());
      host.append_json_string(printed_name(field, host.declared_names), slot.name);
      slot.name += ':';
      if (!field.has_presence()) slot.if_omitted = slot.name + default_json(field) + ',';
      slot.is_ordinary =
          !field.is_map() && field.type() != Field::TYPE_GROUP && !is_null_enum(field);
      if (!slot.is_ordinary) continue;
      slot.type = field.type();
      slot.wire = wire_type(field);
      slot.is_repeated = field.is_repeated();
      if (const auto* oneof = field.real_containing_oneof())
        slot.oneof = std::uint64_t{1} << oneof->index();
      if (field.message_type() == nullptr) continue;
      const auto [child, is_new] = plans_.try_emplace(field.message_type());
      if (is_new) unplanned.push_back(field.message_type());
      slot.message = &child->second;
    }
    std::ranges::sort(plan.slots, {}, &Slot::number);
  }
}

bool DirectJson::append(std::string_view data, std::string& out) const {
  const std::size_t start = out.size();
  if (data.size() <= kDirectBytesMax && Writer(host_, out).message(root_, data, 1)) return true;
  out.resize(start);
  return false;
}

}  // namespace spool::schema::proto
