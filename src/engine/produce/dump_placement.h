#pragma once
/// Decides whether the records of a `produce -J` file keep the partitions that they name. In a
/// topic with another partition count that would separate a key from its later records. So a dump
/// is placed by key if it names a partition that the topic lacks, or if all its keys, at least ten,
/// are where murmur2 puts them for another count. The second rule spares a dump that goes back into
/// its own topic, whose keys are there already.
///
/// The decision takes a read of the file, so other input keeps its partitions. A resume file saves
/// the decision, because a rerun must choose the same partitions although the file has grown.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/produce/load_target.h"

namespace spool {

/// Serves one attempt, on one thread, and borrows `target` and `options`.
class DumpPlacement {
 public:
  DumpPlacement(LoadTarget& target, const ProduceOptions& options, FileText::Decoding decoding)
      : target_(target), options_(options), decoding_(std::move(decoding)) {}

  /// An empty `path` stands for standard input.
  void begin_file(const std::string& path);
  /// Tells the selected topic how to place this file. Call it for each record that names a
  /// partition, before the topic chooses one.
  [[nodiscard]] Result<void> prepare(const ParsedRecord& record) {
    return &target_.topic() == prepared_ ? Result<void>() : prepare_topic(record);
  }

 private:
  /// What a file shows of the partitions that its records for one topic come from.
  struct Layout {
    std::int32_t highest_partition = -1;
    std::set<std::uint32_t> keys;  ///< The hashes of the first few keys.
    std::vector<std::int32_t>
        counts;  ///< The partition counts for which murmur2 explains all keys.

    void add(PartitionId partition, const std::optional<std::string_view>& key);
    [[nodiscard]] bool allows(std::int32_t count) const;
  };
  using Layouts = std::map<std::string, Layout, std::less<>>;

  [[nodiscard]] Result<void> prepare_topic(const ParsedRecord& record);
  [[nodiscard]] bool needs_hashing(const ParsedRecord& record);
  [[nodiscard]] Result<Layouts> read_layouts(FileId id) const;

  LoadTarget& target_;
  const ProduceOptions& options_;
  const FileText::Decoding decoding_;
  std::string path_;
  const TopicProducer* prepared_ = nullptr;
  /// With -f and no resume file, the entries stay for the later passes over their files.
  std::map<FileId, Layouts> layouts_;
};

}  // namespace spool
