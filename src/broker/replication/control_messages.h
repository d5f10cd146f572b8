#pragma once
/// What nodes ask the quorum's leader for, and its answers.

#include <cstdint>
#include <string>

#include "protocol/errors.h"
#include "replication/controller/controller.h"

namespace spool::broker {

enum class ControlOp : std::uint8_t {
  kRegister = 0,         ///< cluster::RegisterNode; value: the life
  kHeartbeat = 1,        ///< cluster::Heartbeat; value: partitions that a leaving node still leads,
                         ///< else the controller's clock or 0
  kChangeIsr = 2,        ///< cluster::IsrAsk
  kCreateTopic = 3,      ///< cluster::NewTopic
  kDeleteTopic = 4,      ///< Uuid
  kAlterTopic = 5,       ///< cluster::AlterTopic
  kProducerIds = 6,      ///< how many; value: the first one
  kSetConfigs = 7,       ///< vector of cluster::Change::Config
  kElect = 8,            ///< ElectAsk
  kReassign = 9,         ///< ReassignAsk
  kTellLogs = 10,        ///< cluster::LogsTold
  kUpdateSecurity = 11,  ///< cluster::SecurityUpdate; INVALID_UPDATE_VERSION if it is stale
  kUpdateTier = 12,      ///< cluster::TierUpdate
  kVoteStart = 13,       ///< cluster::StartVote
  kReportHealth = 14,    ///< cluster::HealthReport
  kVotePurge = 15,       ///< cluster::StartVote
};

struct ControlAsk {
  ControlOp op = ControlOp::kHeartbeat;
  std::string body;
  static void fields(auto& io, auto& m) { io(m.op, m.body); }
};

struct ControlTold {
  bool decided = false;  ///< false: this node is not the one to ask, or lost that while it decided
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::string message;
  std::int64_t version = 0;  ///< of the image that has it
  std::int64_t value = 0;
  static void fields(auto& io, auto& m) { io(m.decided, m.error, m.message, m.version, m.value); }
};

struct ElectAsk {
  Uuid topic;
  std::int32_t partition = 0;
  bool unclean = false;
  static void fields(auto& io, auto& m) { io(m.topic, m.partition, m.unclean); }
};

struct ReassignAsk {
  Uuid topic;
  std::int32_t partition = 0;
  std::vector<cluster::NodeId> replicas;
  static void fields(auto& io, auto& m) { io(m.topic, m.partition, m.replicas); }
};

}  // namespace spool::broker
