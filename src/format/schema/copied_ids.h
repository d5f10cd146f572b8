#pragma once
/// Stops a copy before it takes a schema id to a registry in which that is another schema. Warns if
/// a registry lacks the id, or cannot be asked.

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "format/schema/serde.h"

namespace spool::schema {

/// For one thread. Contacts the registries only when a framed key or value is stored.
class CopiedIds {
 public:
  struct Record {
    std::optional<std::string_view> key;
    std::optional<std::string_view> value;
    std::span<const HeaderView> headers;
  };
  /// Only the registry's URL and the properties count. An error is reported once they are needed.
  using Registry = Result<SerdeOptions>;

  /// Null if both ends have the same registry, or one has none.
  [[nodiscard]] static std::unique_ptr<CopiedIds> between(const Registry& source,
                                                          const Registry& target,
                                                          const Reporter& reporter);
  virtual ~CopiedIds() = default;

  /// A record of topic `from`, whose copy or results go to topic `to`.
  virtual void note_read(const std::string& from, const std::string& to, const Record& record) = 0;
  /// Compares the schemas of its ids, if those were read and have not passed yet. Fails with a
  /// job_fault() if the record must not be stored.
  [[nodiscard]] virtual Result<void> check_written(const Record& record) = 0;
};

}  // namespace spool::schema
