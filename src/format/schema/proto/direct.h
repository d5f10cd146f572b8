#pragma once
/// The fast path from binary Protobuf to JSON, which builds no message.
///
/// Maps, unknown fields and errors go through libprotobuf, and a fuzz target checks that both ways
/// agree.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "format/schema/proto/mapping.h"

namespace spool::schema::proto {

/// Prints an ordinary message straight from its bytes: known fields in the order of their numbers,
/// as generated code writes them. Immutable, and so thread-safe.
class DirectJson {
 public:
  /// Borrows both.
  DirectJson(const Host& host, const Type& type);
  DirectJson(const DirectJson&) = delete;
  DirectJson& operator=(const DirectJson&) = delete;

  /// Appends what to_json() would. For maps with entries, most well-known types, unknown fields,
  /// unusual encodings and errors, it appends nothing and returns false.
  [[nodiscard]] bool append(std::string_view data, std::string& out) const;

 private:
  class Writer;
  struct Plan;
  /// What a descriptor would compute again for each value.
  struct Slot {
    const Field* field = nullptr;
    std::uint64_t number = 0;
    std::string name;        ///< with its quotes and colon
    std::string if_omitted;  ///< the member with its default and a comma; empty if it has presence
    bool is_ordinary = false;  ///< or else only its default can be printed
    Field::Type type = {};
    Wire::WireType wire = {};
    bool is_repeated = false;
    std::uint64_t oneof = 0;  ///< one bit, or none
    const Plan* message = nullptr;
  };
  struct Plan {
    Type::WellKnownType special = Type::WELLKNOWNTYPE_UNSPECIFIED;
    bool is_ordinary = false;
    std::vector<Slot> slots;  ///< in the order of their numbers
  };

  const Host& host_;
  std::map<const Type*, Plan> plans_;
  const Plan& root_;
};

}  // namespace spool::schema::proto
