#include "plan.h"

#include <array>

#include "world.h"

namespace spool::sim {
namespace {

Faults draw_faults(World& world, const Plan& plan, Focus focus) {
  using enum Fault;
  Faults out;
  const auto maybe = [&](int percent, std::initializer_list<Fault> faults) {
    for (const Fault fault : faults)
      if (world.chance(percent)) out.insert(fault);
  };
  maybe(70, {kKill});
  maybe(35, {kPowerCut, kOtherWriter});
  switch (focus) {
    case Focus::kNone:
      maybe(20, {kStall, kTrimTarget, kCompactTarget});
      if (plan.cluster) maybe(40, {kLose, kDelay, kRepeat, kOutage, kMove, kWriteOnly});
      if (plan.cluster) maybe(12, {kExpire, kFence});
      if (plan.cluster) maybe(25, {kFreeze, kRefuse});
      if (plan.job != Job::kProduce) maybe(15, {kTrimSource, kCompactSource});
      // These justify a status 4, so most schedules have none. A group keeps no evidence of them.
      if (plan.job != Job::kConsume) maybe(10, {kTruncateTarget, kRestoreState});
      if (plan.job == Job::kReplay) maybe(10, {kTruncateSource});
      if (plan.job == Job::kProduce) maybe(20, {kReplaceFile});
      break;
    case Focus::kSource:
      maybe(15, {kStall, kFreeze, kDelay, kOutage});
      maybe(30, {kLose, kMove, kGrowSource, kGrowTarget, kTruncateSource});
      maybe(40, {kEmptyReply, kThrottle, kTrimSource, kCompactSource});
      break;
    case Focus::kTarget:
      maybe(plan.cluster ? 40 : 100, {kGrowTarget});
      if (plan.job == Job::kReplay) maybe(30, {kGrowSource});
      if (plan.cluster) maybe(75, {kLoseUncommitted});
      if (plan.cluster) maybe(25, {kLose, kMove, kWriteOnly, kRefuse, kCompactTarget});
      break;
    case Focus::kRefusal:
      if (plan.cluster) maybe(25, {kLose, kMove, kWriteOnly, kRefuse});
      break;
    case Focus::kBackup:
      maybe(25, {kStall, kDiskError});
      break;
    case Focus::kTransaction:
      maybe(40, {kLose, kDelay, kRepeat, kMove});
      maybe(15, {kStall, kOutage, kFreeze, kFence, kRefuse});
      break;
    case Focus::kStage:
      maybe(55, {kRebalance, kEvict, kSkipMarker});
      maybe(30, {kLose, kMove, kDelay, kRepeat});
      maybe(20, {kStall, kOutage, kFreeze});
      break;
    case Focus::kMarker:
      out.insert(kSkipMarker);
      maybe(25, {kLose, kMove});
      break;
  }

  // Known limits: the other faults would destroy all evidence of the first.
  const auto exclude = [&](Fault first, std::initializer_list<Fault> others) {
    for (const Fault other : others)
      if (out.contains(first)) out.erase(other);
  };
  exclude(kRestoreState, {kDelay, kRepeat, kFence});
  exclude(kTruncateSource, {kTrimSource, kCompactSource});
  exclude(kTruncateTarget, {kTrimTarget});
  if (!plan.cluster) exclude(kTruncateTarget, {kCompactTarget});
  if (!plan.cluster) exclude(kRestoreState, {kTrimTarget, kCompactTarget, kTruncateTarget});
  // A second fault can make a repair time out, and that abort decides the records.
  exclude(kSkipMarker, {kStall, kOutage, kFreeze, kDelay, kRepeat});
  return out;
}

}  // namespace

std::string_view name_of(Fault fault) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"kill",           "power-cut",       "stall",
                                       "lose",           "delay",           "repeat",
                                       "outage",         "freeze",          "refuse",
                                       "move",           "expire",          "fence",
                                       "write-only",     "other-writer",    "trim-target",
                                       "compact-target", "truncate-target", "trim-source",
                                       "compact-source", "truncate-source", "replace-file",
                                       "restore-state",  "empty-reply",     "throttle",
                                       "grow-source",    "grow-target",     "lose-uncommitted",
                                       "disk-error",     "rebalance",       "evict",
                                       "skip-marker"});
  return kNames.at(static_cast<std::size_t>(fault));
}

std::string Faults::text() const {
  std::string out;
  for (const Fault fault : *this)
    out += fmt::format(" {}", name_of(fault));
  return out;
}

Plan Plan::draw(World& world, Focus focus) {
  Plan out;
  out.source_cluster = focus == Focus::kSource || focus == Focus::kStage;
  out.job = focus == Focus::kNone && world.chance(10) ? Job::kConsume
            : !out.source_cluster && world.chance(50) ? Job::kProduce
                                                      : Job::kReplay;
  out.resumes = focus != Focus::kTransaction;
  if (!out.resumes) out.job = Job::kProduce;
  out.backs_up = focus == Focus::kBackup;
  out.cluster = !out.backs_up && out.job != Job::kConsume &&
                (!out.resumes || world.chance(focus == Focus::kTarget ? 80 : 60));
  if (focus == Focus::kStage) out.job = Job::kConsume;
  if (focus == Focus::kStage || focus == Focus::kMarker) out.cluster = true;
  if (out.job == Job::kReplay && (out.source_cluster || world.chance(50)))
    out.target_dir = kRoot + "/target";
  out.streams = world.pick(1, 3);
  out.target_partitions = world.chance(50) ? out.streams : world.pick(1, 3);
  out.faults = draw_faults(world, out, focus);
  out.keyed = world.chance(40) || out.faults.any(Fault::kCompactSource, Fault::kCompactTarget);
  // A filter on the value is refused between two compacted topics.
  out.filtered =
      out.job != Job::kProduce && world.chance(25) &&
      !(out.faults.contains(Fault::kCompactSource) && out.faults.contains(Fault::kCompactTarget));
  out.hashed = out.target_partitions < out.streams || world.chance(30);
  out.trickle = out.job == Job::kReplay && world.chance(4);
  out.follow_percent = 50 * world.pick(0, 2);
  out.resends = world.chance(50);
  if (out.job != Job::kConsume && out.resumes && world.chance(30))
    out.program = world.chance(40)   ? Program::kStream
                  : world.chance(35) ? Program::kBatches
                                     : Program::kPipe;
  if (out.job == Job::kConsume && world.chance(40)) out.program = Program::kPipe;
  // Without the count, the target is the evidence.
  out.short_timeout = out.cluster && world.chance(25) &&
                      !out.faults.any(Fault::kWriteOnly, Fault::kTrimTarget, Fault::kCompactTarget);
  if (focus == Focus::kNone) return out;
  if (focus == Focus::kMarker) {
    out.short_timeout = false;  // a known limit after a skipped abort
    out.trickle = false;
  }
  if (focus == Focus::kStage) {
    out.static_member = world.chance(40);
    if (world.chance(40)) out.program = Program::kStream;
  }
  if (focus == Focus::kRefusal) {
    out.refuses_results = true;
    out.trickle = false;
    if (out.program == Program::kNone)
      out.program = world.chance(30) ? Program::kBatches : Program::kPipe;
    return out;
  }
  if (out.backs_up) {
    out.refuses_results = world.chance(30);
    out.trickle = false;
    if (out.program == Program::kNone && world.chance(30)) out.program = Program::kPipe;
  }
  out.in_place = out.source_cluster && out.cluster && world.chance(30);
  out.transactional = out.job == Job::kProduce && (!out.resumes || world.chance(30));
  out.tuned = (out.cluster || out.source_cluster) && world.chance(30);
  return out;
}

std::string Plan::job_name() const {
  return job == Job::kProduce ? "produce" : job == Job::kReplay ? "replay" : "consume";
}

std::vector<std::string> Plan::options(World& world, bool follow) const {
  std::vector<std::string> out;
  const auto add = [&](auto... words) { (out.emplace_back(words), ...); };
  const std::string bootstrap = fmt::format("{0}:1,{0}:2", kBrokerHost);
  // A paced run has several checkpoints.
  const bool paced = world.chance(50);
  switch (job) {
    case Job::kProduce:
      add("-t", kTargetTopic);
      if (resumes) add("--resume", kStateFile);
      add(cluster ? "-b" : "-d", cluster ? bootstrap : target_dir);
      if (keyed) add("-K", ":");
      if (transactional) add("--transaction");
      if (paced && program != Program::kPipe) add("--rate", "10");
      if (world.chance(30)) add("--batch-bytes", "1024");
      break;
    case Job::kReplay:
      add(source_cluster ? "-b" : "-d", source_cluster ? bootstrap : kSourceDir);
      add("--to-topic", kTargetTopic, "--resume", kStateFile);
      if (cluster && !in_place) add("--to-bootstrap-server", bootstrap);
      if (!cluster && target_dir != kSourceDir) add("--to-dir", target_dir);
      add("--partitions", hashed ? "hash" : "keep");
      if (!follow) add("--speed", paced ? "1" : "max");
      break;
    case Job::kConsume:
      add(cluster ? "-b" : "-d", cluster ? bootstrap : kSourceDir);
      add("-g", "copy", "--to", kTargetTopic);
      if (static_member) add("-X", "group.instance.id=first");
      break;
  }
  if (program == Program::kStream) add("--stream");
  if (program == Program::kBatches) add("--batch", world.chance(50) ? "1" : "5");
  if (program == Program::kBatches && job == Job::kReplay && keyed) add("-J");
  if (program == Program::kPipe && job != Job::kProduce) add("-J");
  if (program != Program::kNone && world.chance(30)) {
    add("-j", "3");
    if (program == Program::kPipe) add("--batch", "7");
  }
  if (short_timeout) add("-X", "transaction.timeout.ms=20000");
  if (tuned && source_cluster)
    add("-X", "max.partition.fetch.bytes=2000", "-X", "fetch.wait.max.ms=100");
  if (tuned && cluster)
    add("-X", "linger.ms=20", "-X", "compression.type=lz4", "-X", "batch.size=2000");
  if (filtered) add("--grep", kSelected);
  if (follow) add("-f");
  return out;
}

}  // namespace spool::sim
