#pragma once
/// Assignment and deletion by paths.

#include "format/jq/run.h"

namespace spool::jq {

using Path = std::span<const Value>;

/// Changes a value at many paths in linear time. It copies a container when it first changes it,
/// and then changes that copy in place. Invariant: no value outside it has Form::kOwned, kRoomy or
/// Kind::kDeleted, so nothing else can see such a change.
class Editor {
 public:
  Editor(Run& run, const Value& root) : run_(run), root_(root), removed_(run.arena, 0) {}

  [[nodiscard]] Value get(Path path);
  void set(Path path, const Value& value) { set(root_, path, value); }
  /// Takes effect in finish(), so that it moves no other path. Borrows `path`.
  void remove(Path path) { removed_.add(path); }
  [[nodiscard]] Value finish();

 private:
  void own(Value& container, std::size_t size);
  [[nodiscard]] Value* slot_in(const Value& container, const Value& key);
  void set(Value& slot, Path path, const Value& value);
  void mark_deleted(Value& slot, Path path);
  void release(Value& value);

  Run& run_;
  Value root_;
  List<Path> removed_;
};

}  // namespace spool::jq
