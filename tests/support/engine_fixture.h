#pragma once
/// A directory backend and a command's surroundings, for the engines of produce and replay.

#include <fstream>

#include "backend/directory/directory_backend.h"
#include "format/jq/json_query.h"
#include "runtime/engine_context.h"
#include "support/log_fixture.h"

namespace spool::test {

class EngineTest : public LogTest {
 protected:
  using Values = std::vector<std::string>;

  /// Begins a command, with a new account.
  std::unique_ptr<Backend> open_backend() {
    engine = EngineContext(reporter);
    const Store::Options store{fast_fs(), clock, reporter, "", true};
    return std::make_unique<DirectoryBackend>(must(Store::open_for_writing(store, root, true)),
                                              store, false);
  }
  Values values(const std::string& topic, int partition = 0) {
    return new_process()->read(topic, partition).values();
  }
  static JsonQuery jq(std::string_view text, JsonQuery::Role role = JsonQuery::Role::kProgram) {
    return must(JsonQuery::compile(text, "--jq", role));
  }
  [[nodiscard]] RecordCounters::Totals totals() const { return engine.counters->totals(); }

  std::string said;
  Reporter reporter = Reporter::to([this](const Diagnostic& d) { said += d.line() + '\n'; });
  EngineContext engine{reporter};
};

}  // namespace spool::test
