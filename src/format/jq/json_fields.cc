#include "format/jq/json_fields.h"

#include "format/jq/json_text.h"
#include "format/jq/operators.h"
#include "format/jq/syntax.h"

namespace spool {
namespace {

/// The fields have a Run of their own, because queries may run between two of them.
jq::Run& begin_fields_run(const JsonInput& input) {
  static const jq::Program no_program{};
  thread_local jq::Run run;
  run.begin(no_program, input, jq::value_document());
  return run;
}

}  // namespace

std::optional<std::vector<std::string_view>> json_field_names(std::string_view json) {
  const JsonFields fields(json);
  if (!fields.is_object()) return std::nullopt;
  std::vector<std::string_view> out(fields.size());
  for (std::size_t i = 0; i < out.size(); ++i)
    out[i] = fields.name_at(i);
  return out;
}

JsonFields::JsonFields(std::string_view json)
    : input_{json}, object_(jq::value_document().parse(json, find_json_type(json).get())) {
  if (object_ != nullptr && !object_->is(jq::Kind::kObject)) object_ = nullptr;
}

std::size_t JsonFields::size() const {
  return is_object() ? object_->size : 0;
}

std::string_view JsonFields::name_at(std::size_t position) const {
  return object_->fields[position].name.text();
}

jq::Value JsonFields::find(std::string_view name) {
  // A schema may know the field by another name.
  const std::string_view key = object_->type != nullptr ? object_->child(name).key : name;
  if (next_ < size() && name_at(next_) == key) return object_->fields[next_++].value;
  return jq::index(*run_, *object_, jq::Value::string(name));
}

bool JsonFields::append(std::string_view name, std::string& out) {
  if (!is_object()) return false;
  if (run_ == nullptr) run_ = &begin_fields_run(input_);
  const std::size_t begin = out.size();
  try {
    if (const jq::Value value = find(name); !value.is(jq::Kind::kNull))
      jq::append_raw(*run_, value, jq::Spelling::kInexactNumbers, out);
    return true;
  } catch (const jq::LimitExceeded&) {
    out.resize(begin);
    return false;
  }
}

}  // namespace spool
