#include "protocol/messages/cluster.h"
#include "protocol/messages/configs.h"
#include "protocol/messages/topics.h"
#include "wire/support/cases.h"

namespace spool::wire {

std::vector<Case> admin_cases() {
  return {SPOOL_CASES(CreateTopics),
          SPOOL_CASES(DeleteTopics),
          SPOOL_CASES(CreatePartitions),
          SPOOL_CASES(DeleteRecords),
          SPOOL_CASES(DescribeCluster),
          SPOOL_CASES(DescribeQuorum),
          SPOOL_CASES(UpdateFeatures),
          SPOOL_CASES(DescribeLogDirs),
          SPOOL_CASES(DescribeTopicPartitions),
          SPOOL_CASES(DescribeConfigs),
          SPOOL_CASES(AlterConfigs),
          SPOOL_CASES(IncrementalAlterConfigs),
          SPOOL_CASES(ListConfigResources)};
}

}  // namespace spool::wire
