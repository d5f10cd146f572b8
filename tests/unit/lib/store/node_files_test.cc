/// Version 1 of `spool.brokers` and of the records of `__spool_jobs`.

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "base/encoding.h"
#include "io/atomic_file.h"
#include "io/posix_fs.h"
#include "record/builder.h"
#include "store/brokers_file.h"
#include "store/job_records.h"
#include "support/temp_dir.h"

namespace spool::test {
namespace {

TEST(NodeFiles, BrokersVersion1) {
  const TempDir temp;
  const std::string root = std::filesystem::canonical(temp / ".").string();
  std::string text = "spool brokers 1\npath ";
  append_hex(root, text);
  text = with_checksum(text +
                       "\ncluster c\nself 2\nreplicas 3\n"
                       "node 2 Frnh33_xRUuYXtTMFegmlQ fenced SASL_SSL ::1 9092\n");
  std::ofstream(temp / kBrokersFile) << text;
  const auto file = BrokersFile::read(posix_fs(), root);
  ASSERT_TRUE(file);
  EXPECT_TRUE(file->nodes.at(2).fenced);
  EXPECT_EQ(file->text(root), text);
}

TEST(NodeFiles, AnUpdateCountsOnlyAfterItsBase) {
  JobRecords records;
  const auto after = [&](std::string_view key, std::optional<std::string_view> value) {
    BatchBuilder builder;
    builder.add(TimestampMs(1), key, value);
    const Bytes batch = builder.seal(Codec::kNone, nullptr).value();
    EXPECT_TRUE(records.add({BatchHeader::decode(batch.data()), batch}));
    const auto jobs = records.jobs().value();
    return jobs.empty() ? "none" : jobs.at(7).file.checkpoint;
  };
  const std::string base = "spool replicated-job 1\n2 Frnh33_xRUuYXtTMFegmlQ\n" +
                           with_checksum("spool job 1\npath 2f73\n") + "text";
  EXPECT_EQ(job_update_head("123456789"), "base e3069283\n");
  EXPECT_EQ(after("7 base", base), "text");
  EXPECT_EQ(after("7 update", job_update_head("another") + "+1"), "text");
  EXPECT_EQ(after("7 update", job_update_head(base) + "+2"), "text+2");
  EXPECT_EQ(after("7 base", base), "text");
  EXPECT_EQ(after("7 base", std::nullopt), "none");
}

}  // namespace
}  // namespace spool::test
