#pragma once
/// The subcommands: each parses its options, does its work and returns the exit status.

#include <string>
#include <string_view>
#include <vector>

#include "cli/options.h"

namespace spool {

[[nodiscard]] int run_program(int argc, char** argv);

[[nodiscard]] int run_produce(const Args& args);
[[nodiscard]] int run_consume(const Args& args);
[[nodiscard]] int run_topics(const Args& args);
[[nodiscard]] int run_serve(const Args& args);
/// `name` is "serve users", "serve acls" or "serve quotas".
[[nodiscard]] int run_security_command(std::string_view name, const Args& args);
[[nodiscard]] int run_groups(const Args& args);
[[nodiscard]] int run_reset_offsets(const Args& args);
[[nodiscard]] int run_replay(const Args& args);

// The same with an endpoint from the caller, which may have a simulator's disk and network.
struct Endpoint;
[[nodiscard]] int produce_at(const Endpoint& endpoint, const Args& args);
[[nodiscard]] int consume_at(const Endpoint& endpoint, const Args& args);
[[nodiscard]] int replay_at(const Endpoint& from, const Args& args);

}  // namespace spool
