#include "format/jq/edit.h"

#include <array>
#include <bit>

#include "format/jq/operators.h"

namespace spool::jq {
namespace {

bool is_owned(const Value& value) {
  return value.form == Form::kOwned || value.form == Form::kRoomy;
}

}  // namespace

/// Makes the container a private one of that size, which is not less than its own.
void Editor::own(Value& container, std::size_t size) {
  const bool grows =
      is_owned(container) &&
      size > (container.form == Form::kRoomy ? std::bit_ceil(container.size) : container.size);
  const auto resize = [&]<class T>(T*& data, std::span<T> old) {
    if (grows || !is_owned(container)) {
      data = run_.arena.allocate<T>(grows ? std::bit_ceil(size) : size);
      std::ranges::copy(old, data);
      container.form = grows ? Form::kRoomy : Form::kOwned;
    }
    std::fill(data + old.size(), data + size, T());
  };
  container.is(Kind::kArray) ? resize(container.elements, container.items())
                             : resize(container.fields, container.members());
  container.size = static_cast<std::uint32_t>(size);
}

/// Null unless the key leads to an existing field or element.
Value* Editor::slot_in(const Value& container, const Value& key) {
  if (container.is(Kind::kObject) && key.is(Kind::kString)) {
    Member* member = run_.find(container, container.child(key.text()).key);
    if (member == nullptr && container.type != nullptr) member = run_.find(container, key.text());
    return member != nullptr ? &member->value : nullptr;
  }
  const auto number = container.is(Kind::kArray) ? quantity(run_, key) : std::nullopt;
  const std::int64_t at = number ? element_position(*number, container.size) : -1;
  return at >= 0 && at < container.size ? &container.elements[at] : nullptr;
}

Value Editor::get(Path path) {
  Value* slot = &root_;
  for (; !path.empty() && is_owned(*slot); path = path.subspan(1)) {
    Value* const child = slot_in(*slot, path[0]);
    if (child == nullptr) break;
    slot = child;
  }
  // A missing field or element shares nothing with its container, but a slice does.
  if (path.empty() || path[0].is(Kind::kObject)) release(*slot);
  Value out = *slot;
  for (const Value& key : path)
    out = index(run_, out, key);
  return out;
}

void Editor::set(Value& slot, Path path, const Value& value) {
  run_.step();
  if (path.empty()) {
    slot = value;
    return;
  }
  const Value& key = path[0];
  if (key.is(Kind::kObject)) release(slot);
  Value child = index(run_, slot, key);
  if (slot.is(Kind::kString) || key.is(Kind::kArray)) run_.wrong_type("this assignment", slot);
  if (!run_.error) set(child, path.subspan(1), value);
  if (run_.error) return;
  if (slot.is(Kind::kNull)) slot = Value::of(key.is(Kind::kString) ? Kind::kObject : Kind::kArray);
  if (key.is(Kind::kObject)) {
    release(child);
    if (!child.is(Kind::kArray)) run_.raise("only an array can replace a slice");
    const auto [start, length] = slice_bounds(run_, key, slot.size);
    slot = sum(run_, std::array{Value::array(slot.items().first(start)), child,
                                Value::array(slot.items().subspan(start + length))});
  } else if (slot_in(slot, key) != nullptr) {
    own(slot, slot.size);
    *slot_in(slot, key) = child;
  } else if (slot.is(Kind::kObject)) {
    const Value name = Value::string(slot.child(key.text()).key);
    own(slot, slot.size + 1);
    slot.fields[slot.size - 1] = {name, child};
  } else if (const std::int64_t at = element_position(run_.number_of(key), slot.size); at >= 0) {
    own(slot, static_cast<std::size_t>(at) + 1);
    slot.elements[at] = child;
  } else {
    run_.raise("the index is before the start of the array");
  }
}

void Editor::mark_deleted(Value& slot, Path path) {
  run_.step();
  if (path.empty()) slot = Value::of(Kind::kDeleted);
  if (slot.is(Kind::kDeleted) || slot.is(Kind::kNull)) return;
  if (!slot.is_container() || path[0].is(Kind::kArray)) run_.wrong_type("this deletion", slot);
  if (run_.error) return;
  own(slot, slot.size);
  Value part = index(run_, slot, path[0]);
  if (Value* const child = slot_in(slot, path[0])) return mark_deleted(*child, path.subspan(1));
  if (run_.error || !path[0].is(Kind::kObject)) return;
  part.form = Form::kOwned;  // a slice has the elements of `slot` itself
  if (path.size() > 1) return mark_deleted(part, path.subspan(1));
  for (Value& item : part.items())
    mark_deleted(item, {});
}

/// Makes it immutable again, without what is deleted.
void Editor::release(Value& value) {
  if (!is_owned(value)) return;
  run_.step(value.size);
  value.form = Form::kComputed;
  const auto sweep = [&]<class T>(T*& data, auto value_of) {
    const std::span all(data, value.size);
    for (T& item : all)
      release(std::invoke(value_of, item));
    const auto stays = [](const Value& v) { return !v.is(Kind::kDeleted); };
    if (std::ranges::all_of(all, stays, value_of)) return;
    // Not in place, because Run::find() may have an index of the old positions.
    data = run_.arena.allocate<T>(all.size());
    value.size =
        static_cast<std::uint32_t>(std::ranges::copy_if(all, data, stays, value_of).out - data);
  };
  value.is(Kind::kArray) ? sweep(value.elements, std::identity())
                         : sweep(value.fields, &Member::value);
}

Value Editor::finish() {
  for (const Path path : removed_.all())
    mark_deleted(root_, path);
  release(root_);
  return root_.is(Kind::kDeleted) ? Value() : root_;
}

}  // namespace spool::jq
