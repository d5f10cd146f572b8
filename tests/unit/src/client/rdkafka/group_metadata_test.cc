#include "client/rdkafka/group_metadata.h"

#include <gtest/gtest.h>

namespace spool::remote {
namespace {

TEST(GroupMetadata, ReadsDynamicAndStaticMembers) {
  const Rdkafka& rd = *load_rdkafka().value();
  EXPECT_TRUE(can_read_group_metadata(rd));
  auto* const metadata = rd.consumer_group_metadata_new_with_genid("g", 70'000, "", nullptr);
  const GroupIdentity read = read_group_metadata(rd, *metadata).value_or(GroupIdentity());
  rd.consumer_group_metadata_destroy(metadata);
  EXPECT_EQ(read.group, "g");
  EXPECT_EQ(read.generation, 70'000);
  EXPECT_EQ(read.member_id, "");
  EXPECT_EQ(read.instance_id, std::nullopt);
}

TEST(GroupMetadata, AnyOtherFormatIsUnknown) {
  static std::size_t position = 0;
  static std::size_t length = 0;
  static bool truncates = false;
  Rdkafka rd = *load_rdkafka().value();
  rd.group_metadata.reset();
  rd.consumer_group_metadata_write = [](const auto* metadata, void** data, std::size_t* size) {
    auto* const error = load_rdkafka().value()->consumer_group_metadata_write(metadata, data, size);
    length = *size;
    ++static_cast<char*>(*data)[position];
    if (truncates) *size = position;
    return error;
  };
  for (const bool shorter : {false, true}) {
    truncates = shorter;
    for (position = 0; position == 0 || position < length; ++position)
      EXPECT_FALSE(can_read_group_metadata(rd)) << position;
  }
}

}  // namespace
}  // namespace spool::remote
