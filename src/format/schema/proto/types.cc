/// Describes the JSON of a message to queries.

#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>

#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {
namespace {

class ValueType;

/// Creates types when a query reaches them, because messages may be recursive.
struct TypeCache {
  std::shared_ptr<const Type> root;  ///< keeps the descriptors alive
  bool declared_names = false;
  std::map<std::tuple<const Type*, const Field*, bool>, std::unique_ptr<ValueType>> known;

  const JsonType* get(const Type* message, const Field* field, bool repeated);
  const JsonType* single(const Field& field) { return get(field.message_type(), &field, false); }
};

class ValueType final : public JsonType {
 public:
  ValueType(TypeCache& cache, const Type* message, const Field* field, bool repeated)
      : cache_(cache), message_(message), field_(field), repeated_(repeated) {
    if (message != nullptr && !repeated) special_ = well_known(*message);
  }

  [[nodiscard]] Meaning meaning() const override {
    if (special_ == Type::WELLKNOWNTYPE_TIMESTAMP) return {Meaning::kTimestamp};
    if (special_ == Type::WELLKNOWNTYPE_DURATION) return {Meaning::kDuration};
    const bool wrapper =
        special_ >= Type::WELLKNOWNTYPE_DOUBLEVALUE && special_ <= Type::WELLKNOWNTYPE_BOOLVALUE;
    const Field* const scalar = wrapper ? message_->field(0) : field_;
    // The integer and floating-point types come first.
    return {scalar != nullptr && scalar->cpp_type() <= Field::CPPTYPE_FLOAT ? Meaning::kNumber
                                                                            : Meaning::kText};
  }

  [[nodiscard]] const JsonType* element() const override {
    return repeated_ ? cache_.single(*field_) : nullptr;
  }

  [[nodiscard]] Child child(std::string_view name, std::string_view url) const override {
    if (message_ == nullptr) return {name};
    if (repeated_)
      return {name, field_->is_map() ? cache_.single(*message_->map_value()) : nullptr};
    if (special_ == Type::WELLKNOWNTYPE_ANY) return packed_child(name, url);
    if (special_ != Type::WELLKNOWNTYPE_UNSPECIFIED) return {name};
    auto known = members_.find(name);
    if (known == members_.end()) {
      const Field* const field = find_field(*message_, name, cache_.declared_names);
      if (field == nullptr) return {name};
      Member member{printed_name(*field, cache_.declared_names),
                    cache_.get(field->message_type(), field, field->is_repeated())};
      known = members_.emplace(name, std::move(member)).first;
    }
    return {known->second.key, known->second.type, true};
  }

 private:
  struct Member {
    std::string key;
    const JsonType* type;
  };

  [[nodiscard]] Child packed_child(std::string_view name, std::string_view url) const {
    if (url.empty()) return {name};
    const Type* const packed = find_any_type(*cache_.root->file()->pool(), url);
    if (packed == nullptr) return {name};
    const JsonType* const type = cache_.get(packed, nullptr, false);
    if (well_known(*packed) == Type::WELLKNOWNTYPE_UNSPECIFIED) return type->child(name, url);
    return {name, name == "value" ? type : nullptr};
  }

  TypeCache& cache_;
  const Type* message_;
  const Field* field_;  ///< null for the root and the content of an Any
  bool repeated_;
  Type::WellKnownType special_ = Type::WELLKNOWNTYPE_UNSPECIFIED;
  mutable std::map<std::string, Member, std::less<>> members_;
};

const JsonType* TypeCache::get(const Type* message, const Field* field, bool repeated) {
  auto& type = known[{message, field, repeated}];
  if (!type) type = std::make_unique<ValueType>(*this, message, field, repeated);
  return type.get();
}

}  // namespace

std::shared_ptr<const JsonType> json_type(std::shared_ptr<const Type> type, bool declared_names) {
  const auto cache = std::make_shared<TypeCache>();
  cache->root = std::move(type);
  cache->declared_names = declared_names;
  return {cache, cache->get(cache->root.get(), nullptr, false)};
}

}  // namespace spool::schema::proto
