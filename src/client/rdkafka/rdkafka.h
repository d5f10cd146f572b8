#pragma once
/// librdkafka, opened when a cluster is first asked for: a command that works on a directory does
/// not pay for linking it, nor need it.

#include <cstdint>
#include <librdkafka/rdkafka.h>
#include <optional>

#include "base/result.h"

namespace spool::remote {

/// The functions that are used, each by librdkafka's name without its "rd_kafka_".
#define SPOOL_RDKAFKA_FUNCTIONS(X)            \
  X(version)                                  \
  X(err2str)                                  \
  X(last_error)                               \
  X(conf_new)                                 \
  X(conf_destroy)                             \
  X(conf_set)                                 \
  X(conf_properties_show)                     \
  X(conf_set_opaque)                          \
  X(conf_set_error_cb)                        \
  X(conf_set_log_cb)                          \
  X(conf_set_socket_cb)                       \
  X(conf_set_connect_cb)                      \
  X(conf_set_closesocket_cb)                  \
  X(conf_set_resolve_cb)                      \
  X(conf_set_throttle_cb)                     \
  X(conf_set_dr_msg_cb)                       \
  X(conf_set_rebalance_cb)                    \
  X(conf_interceptor_add_on_new)              \
  X(interceptor_add_on_request_sent)          \
  X(interceptor_add_on_response_received)     \
  X(interceptor_add_on_broker_state_change)   \
  X(destroy_flags)                            \
  X(opaque)                                   \
  X(poll)                                     \
  X(outq_len)                                 \
  X(metadata)                                 \
  X(metadata_destroy)                         \
  X(clusterid)                                \
  X(controllerid)                             \
  X(mem_free)                                 \
  X(fatal_error)                              \
  X(error_code)                               \
  X(error_string)                             \
  X(error_destroy)                            \
  X(error_is_retriable)                       \
  X(error_txn_requires_abort)                 \
  X(init_transactions)                        \
  X(begin_transaction)                        \
  X(commit_transaction)                       \
  X(abort_transaction)                        \
  X(send_offsets_to_transaction)              \
  X(consumer_group_metadata)                  \
  X(consumer_group_metadata_destroy)          \
  X(consumer_group_metadata_new_with_genid)   \
  X(consumer_group_metadata_write)            \
  X(topic_new)                                \
  X(topic_destroy)                            \
  X(topic_name)                               \
  X(topic_partition_list_new)                 \
  X(topic_partition_list_destroy)             \
  X(topic_partition_list_add)                 \
  X(offsets_for_times)                        \
  X(produce_batch)                            \
  X(produceva)                                \
  X(flush)                                    \
  X(purge)                                    \
  X(headers_new)                              \
  X(headers_destroy)                          \
  X(header_add)                               \
  X(header_get_all)                           \
  X(message_headers)                          \
  X(message_broker_id)                        \
  X(message_status)                           \
  X(message_timestamp)                        \
  X(message_destroy)                          \
  X(queue_new)                                \
  X(queue_destroy)                            \
  X(queue_poll)                               \
  X(queue_get_main)                           \
  X(queue_get_consumer)                       \
  X(queue_io_event_enable)                    \
  X(consume_start)                            \
  X(consume_start_queue)                      \
  X(consume_stop)                             \
  X(consume)                                  \
  X(consume_callback_queue)                   \
  X(poll_set_consumer)                        \
  X(subscribe)                                \
  X(unsubscribe)                              \
  X(assign)                                   \
  X(incremental_assign)                       \
  X(incremental_unassign)                     \
  X(rebalance_protocol)                       \
  X(assignment_lost)                          \
  X(consumer_poll)                            \
  X(consumer_close)                           \
  X(commit_queue)                             \
  X(committed)                                \
  X(event_error)                              \
  X(event_error_string)                       \
  X(event_topic_partition_list)               \
  X(event_destroy)                            \
  X(AdminOptions_new)                         \
  X(AdminOptions_destroy)                     \
  X(AdminOptions_set_request_timeout)         \
  X(AdminOptions_set_validate_only)           \
  X(topic_result_error)                       \
  X(topic_result_error_string)                \
  X(NewTopic_new)                             \
  X(NewTopic_destroy)                         \
  X(NewTopic_set_config)                      \
  X(CreateTopics)                             \
  X(event_CreateTopics_result)                \
  X(CreateTopics_result_topics)               \
  X(DeleteTopic_new)                          \
  X(DeleteTopic_destroy)                      \
  X(DeleteTopics)                             \
  X(event_DeleteTopics_result)                \
  X(DeleteTopics_result_topics)               \
  X(NewPartitions_new)                        \
  X(NewPartitions_destroy)                    \
  X(CreatePartitions)                         \
  X(event_CreatePartitions_result)            \
  X(CreatePartitions_result_topics)           \
  X(ConfigResource_new)                       \
  X(ConfigResource_destroy)                   \
  X(ConfigResource_error)                     \
  X(ConfigResource_error_string)              \
  X(ConfigResource_configs)                   \
  X(ConfigEntry_name)                         \
  X(ConfigEntry_value)                        \
  X(ConfigEntry_source)                       \
  X(DescribeConfigs)                          \
  X(event_DescribeConfigs_result)             \
  X(DescribeConfigs_result_resources)         \
  X(DeleteRecords_new)                        \
  X(DeleteRecords_destroy)                    \
  X(DeleteRecords)                            \
  X(event_DeleteRecords_result)               \
  X(DeleteRecords_result_offsets)             \
  X(ListConsumerGroups)                       \
  X(event_ListConsumerGroups_result)          \
  X(ListConsumerGroups_result_valid)          \
  X(ListConsumerGroups_result_errors)         \
  X(ConsumerGroupListing_group_id)            \
  X(ConsumerGroupListing_state)               \
  X(DescribeConsumerGroups)                   \
  X(event_DescribeConsumerGroups_result)      \
  X(DescribeConsumerGroups_result_groups)     \
  X(ConsumerGroupDescription_error)           \
  X(ConsumerGroupDescription_state)           \
  X(ConsumerGroupDescription_member_count)    \
  X(ConsumerGroupDescription_member)          \
  X(consumer_group_state_name)                \
  X(MemberDescription_client_id)              \
  X(MemberDescription_consumer_id)            \
  X(MemberDescription_group_instance_id)      \
  X(MemberDescription_host)                   \
  X(MemberDescription_assignment)             \
  X(MemberAssignment_partitions)              \
  X(group_result_error)                       \
  X(group_result_partitions)                  \
  X(DeleteGroup_new)                          \
  X(DeleteGroup_destroy)                      \
  X(DeleteGroups)                             \
  X(event_DeleteGroups_result)                \
  X(DeleteGroups_result_groups)               \
  X(DeleteConsumerGroupOffsets_new)           \
  X(DeleteConsumerGroupOffsets_destroy)       \
  X(DeleteConsumerGroupOffsets)               \
  X(event_DeleteConsumerGroupOffsets_result)  \
  X(DeleteConsumerGroupOffsets_result_groups) \
  X(ListConsumerGroupOffsets_new)             \
  X(ListConsumerGroupOffsets_destroy)         \
  X(ListConsumerGroupOffsets)                 \
  X(event_ListConsumerGroupOffsets_result)    \
  X(ListConsumerGroupOffsets_result_groups)   \
  X(AlterConsumerGroupOffsets_new)            \
  X(AlterConsumerGroupOffsets_destroy)        \
  X(AlterConsumerGroupOffsets)                \
  X(event_AlterConsumerGroupOffsets_result)   \
  X(AlterConsumerGroupOffsets_result_groups)

struct Rdkafka {
  decltype(&::rd_kafka_new) new_ = nullptr;
#define SPOOL_RDKAFKA_MEMBER(name) decltype(&::rd_kafka_##name) name = nullptr;
  SPOOL_RDKAFKA_FUNCTIONS(SPOOL_RDKAFKA_MEMBER)
#undef SPOOL_RDKAFKA_MEMBER

  struct GroupMetadataAccessors {
    template <class Value>
    using Accessor = Value (*)(const rd_kafka_consumer_group_metadata_t*);
    Accessor<const char*> group_id, member_id, group_instance_id;
    Accessor<std::int32_t> generation_id;
  };
  std::optional<GroupMetadataAccessors> group_metadata;  ///< from librdkafka 2.8
};

/// Loaded by the first call, and kept until the process ends. Errc::kUnsupported when the library
/// is not installed, or older than 2.0. Thread-safe.
[[nodiscard]] Result<const Rdkafka*> load_rdkafka();

}  // namespace spool::remote
