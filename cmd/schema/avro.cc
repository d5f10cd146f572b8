#include "schema/avro.h"

#include <utility>

#include "schema/avro_convert.h"

namespace spool::schema {
namespace {

class AvroCodec final : public Codec {
 public:
  Result<> load(const Source& source, std::span<const Source> references) {
    for (const Source& reference : references)
      TRY(types_.add(reference));
    TRY_ASSIGN(root_, types_.add(source));
    TRY_ASSIGN(numbers_, avro::Numbers::open());
    return {};
  }
  Result<> decode(std::string_view data, std::string& out) override {
    return avro::binary_to_json(*root_, *numbers_, data, out);
  }
  Result<> encode(std::string_view json, std::string& out) override {
    TRY_ASSIGN(const JsonElement value, input_.parse(json));
    return avro::json_to_binary(*root_, *numbers_, input_, value, out);
  }

 private:
  avro::Types types_;
  const avro::Type* root_ = nullptr;
  std::unique_ptr<avro::Numbers> numbers_;
  avro::ExactJson input_;
};

}  // namespace

Result<std::unique_ptr<Codec>> open_avro(const Source& schema, std::span<const Source> references) {
  auto codec = std::make_unique<AvroCodec>();
  TRY(codec->load(schema, references));
  return std::unique_ptr<Codec>(std::move(codec));
}

}  // namespace spool::schema
