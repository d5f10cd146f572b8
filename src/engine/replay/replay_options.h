#pragma once
/// What the options of replay mean.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backend/resume/resume_file.h"
#include "engine/options/consume_options.h"
#include "format/schema/serde.h"

namespace spool {

struct ReplayOptions {
  ConsumeOptions read;  ///< what to read and, without a target, how to print it
  std::optional<std::string> to_topic;
  std::optional<std::string> to_dir;
  bool to_cluster = false;
  std::optional<double> speed = 1.0;  ///< unset: as fast as it goes
  bool speed_given = false;
  enum class Partitions : std::uint8_t {
    kAuto,  ///< keep where the counts match, else hash
    kKeep,
    kHash,
  };
  Partitions partitions = Partitions::kAuto;
  bool origin_headers = false;
  std::optional<ResumeOptions> resume;
  bool verbatim = false;
  std::vector<std::string> groups;
  std::uint32_t filter = 0;  ///< the same for the same options that select records; never 0
  bool backlog = false;
  std::string damage_hint;              ///< for damage in a source that ends the replay
  schema::SerdeOptions result_schemas;  ///< of a program

  [[nodiscard]] bool timestamps_now() const { return read.group.shape.timestamps_now; }
  [[nodiscard]] bool to_target() const { return to_topic || to_dir || to_cluster; }
  [[nodiscard]] std::string target_name(const std::string& topic) const {
    return to_topic.value_or(topic);
  }
};

}  // namespace spool
