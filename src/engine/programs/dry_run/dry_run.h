#pragma once
/// --dry-run: prints the records that a command would store, a line of JSON for each.

#include <optional>
#include <string>

#include "backend/producer.h"
#include "format/schema/serde.h"
#include "runtime/output.h"

namespace spool {

/// For one thread. All producers of a command share it.
class DryRun {
 public:
  /// `stored` decodes what the targets would get. Dead letters are printed as they are.
  DryRun(schema::Serdes stored, std::optional<std::string> dead_letter_topic, bool embeds_json);

  [[nodiscard]] Result<void> print(const std::string& topic, const ProducerRecord& record);
  [[nodiscard]] Result<void> flush();

 private:
  void append_part(schema::Serde* serde, const std::string& topic, const ProducerRecord& record,
                   const std::optional<std::string_view>& data);
  [[nodiscard]] Result<void> status(bool written);

  const schema::Serdes stored_;
  const std::optional<std::string> dead_letter_topic_;
  const bool embeds_json_;
  Output output_;
  std::string decoded_;
};

}  // namespace spool
