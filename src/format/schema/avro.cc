#include "format/schema/avro.h"

#include <algorithm>
#include <utility>

#include "format/json_check.h"
#include "format/schema/avro_convert.h"

namespace spool::schema {
namespace {

class AvroCodec final : public Codec {
 public:
  explicit AvroCodec(Reporter reporter) : reporter_(std::move(reporter)) {}

  Result<> load(const Source& source, std::span<const Source> references) {
    for (const Source& reference : references)
      TRY(types_->add(reference));
    TRY_ASSIGN(root_, types_->add(source));
    json_type_ = {types_, root_};
    return {};
  }
  Result<> decode(std::string_view data, std::string& out) override {
    TRY(avro::binary_to_json(*root_, data, out));
    set_json_type(out, json_type_);
    return {};
  }
  Result<> encode(std::string_view json, std::string& out) override {
    TRY_ASSIGN(const JsonElement value, input_.parse(json));
    TRY_ASSIGN(const bool raw_bytes, avro::json_to_binary(*root_, input_, value, out));
    if (raw_bytes && !std::exchange(reported_, true))
      reporter_.routine(
          "the input has the union tags of Avro's JSON encoding",
          {"each character of its bytes, fixed and decimal values is read as one byte"});
    return {};
  }
  CellType cell_type(std::string_view name) override {
    using Kind = CellType::Kind;
    const avro::Member* const field =
        root_->base == avro::Base::kRecord ? root_->member(name) : nullptr;
    if (field == nullptr) return {};
    const auto takes = [&](avro::JsonKind kind) {
      return field->type->base == avro::Base::kUnion ? field->type->untagged(kind) != nullptr
                                                     : field->type->json_kind() == kind;
    };
    return {takes(avro::JsonKind::kString)    ? Kind::kText
            : takes(avro::JsonKind::kNumber)  ? Kind::kNumber
            : takes(avro::JsonKind::kBoolean) ? Kind::kBool
                                              : Kind::kText,
            takes(avro::JsonKind::kNull), true};
  }

 private:
  const Reporter reporter_;
  std::shared_ptr<avro::Types> types_ = std::make_shared<avro::Types>();
  std::shared_ptr<const JsonType> json_type_;
  const avro::Type* root_ = nullptr;
  avro::ExactJson input_;
  bool reported_ = false;
};

}  // namespace

std::string without_json_comments(std::string text) {
  for (std::size_t at = 0; at < text.size();) {
    std::size_t end = std::string::npos;
    if (text.compare(at, 2, "//") == 0)
      end = std::min(text.find_first_of("\r\n", at), text.size());
    else if (text.compare(at, 2, "/*") == 0 && (end = text.find("*/", at + 2)) != std::string::npos)
      end += 2;
    if (end != std::string::npos) text.replace(at, end - at, end - at, ' ');
    at = text[at] == '"' ? json_string_end(text, at) : at + 1;
  }
  return text;
}

Result<std::unique_ptr<Codec>> open_avro(const Source& schema, std::span<const Source> references,
                                         const Reporter& reporter) {
  auto codec = std::make_unique<AvroCodec>(reporter);
  TRY(codec->load(schema, references));
  return std::unique_ptr<Codec>(std::move(codec));
}

}  // namespace spool::schema
