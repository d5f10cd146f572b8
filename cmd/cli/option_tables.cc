/// The commands, and which options they take.

#include <array>

#include "cli/options.h"

namespace spool {

namespace {

constexpr auto kCommands = std::to_array<CommandDef>({
    {"produce", "[TOPIC] [FILE...] [OPTIONS]", "append lines or other input to a topic",
     declared::kProduce},
    {"consume", "TOPIC... [OPTIONS]", "print the records of topics", declared::kConsume},
    {"topics",
     "list | create T... | alter T | describe [T...] | delete T... | trim T | offsets T | "
     "verify [T...] | repair [T...] | compact T... | abort T | reassign [T...] | dump FILE|T... "
     "| backup DIR | tier [URL] | offload [T...] | restore DIR|URL [T...] [OPTIONS]",
     "create, list, configure, trim, repair and delete topics", declared::kTopics},
    {"groups",
     "list | describe [G...] | status [NAME...] | history G | delete G... | delete-offsets G "
     "| export G | copy G G",
     "show, copy and delete consumer groups", declared::kGroups},
    {"reset-offsets", "-g G (-t T | --all-topics) [OPTIONS]",
     "reset a consumer group's committed offsets", declared::kResetOffsets},
    {"replay", "TOPIC... [--to-topic T2] [--to-dir DIR | --to-bootstrap-server LIST] [OPTIONS]",
     "replay records at their original pace, or copy and forward them", declared::kReplay},
    {"serve", "[--listen HOST:PORT] [OPTIONS]",
     "run a broker that serves the directory to Kafka clients", declared::kServe},
});

}  // namespace

std::span<const OptionDef> common_options() {
  return declared::kCommon;
}
std::span<const CommandDef> commands() {
  return kCommands;
}

}  // namespace spool
