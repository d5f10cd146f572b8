#include "client/rdkafka/refusal_search.h"

#include <map>
#include <mutex>

#include "client/cluster/produce_rules.h"

namespace spool::remote {
namespace {

/// Each record of a sample costs two round trips, and each sample an attempt.
constexpr std::size_t kRefusalSampleMax = 64;

}  // namespace

/// The process keeps them, because a restart closes the backend and all that it has opened.
RefusalSearch::Findings& RefusalSearch::findings_of(const std::string& resume_path) {
  static std::mutex mutex;
  static std::map<std::string, Findings> jobs;
  const std::lock_guard guard(mutex);
  return jobs[resume_path];
}

RefusalSearch::RefusalSearch(const std::string& resume_path)
    : findings_(findings_of(resume_path)) {}

void RefusalSearch::configure(Producer::Options& options) {
  codec_given_ = options.codec || options.client.settings.find("compression.type") != nullptr;
  if (findings_.codec) options.codec = findings_.codec;
  if (findings_.batch_bytes) options.batch_bytes = findings_.batch_bytes;
  options.message_bytes_max = std::max(options.message_bytes_max, findings_.message_bytes);
}

bool RefusalSearch::sends_alone(Mark record) {
  if (!findings_.alone.contains({record.source, record.offset})) return false;
  sent_alone_.emplace(record.source, record.offset);
  return true;
}

void RefusalSearch::note_oversized(std::size_t bytes) {
  if (bytes <= findings_.message_bytes) return;
  findings_.message_bytes = bytes + bytes / 2;
  adapted_ = true;
}

void RefusalSearch::note_needs_zstd() {
  if (!std::exchange(findings_.needs_zstd, true)) adapted_ = true;
}

void RefusalSearch::note_commit() {
  findings_.needs_zstd = false;
  for (const Record& record : std::exchange(sent_alone_, {}))
    findings_.alone.erase(record);
}

/// Whether the next attempt will send the refused records differently.
bool RefusalSearch::adapt(Producer& producer) {
  if (refuses_codec(producer.refusal())) {
    if (codec_given_ || findings_.codec == Codec::kNone) return false;
    findings_.codec = Codec::kNone;
    return true;
  }
  const std::vector<Mark>& suspects = producer.suspects();
  if (suspects.size() < 2) return false;
  if (producer.adapt_to_refusal(SIZE_MAX)) findings_.batch_bytes = producer.options().batch_bytes;
  const std::size_t before = findings_.alone.size();
  const std::size_t count = std::min(suspects.size(), kRefusalSampleMax);
  for (std::size_t i = 0; i < count; ++i) {
    const Mark& mark = suspects[i * (suspects.size() - 1) / (count - 1)];
    findings_.alone.emplace(mark.source, mark.offset);
  }
  return findings_.alone.size() > before;
}

bool RefusalSearch::needs_another_attempt(Producer& producer) {
  adapted_ = adapted_ || adapt(producer);
  return adapted_;
}

std::optional<Mark> RefusalSearch::refused(const Producer& producer) {
  if (refuses_codec(producer.refusal()) || producer.suspects().size() != 1) return std::nullopt;
  return producer.suspects().front();
}

}  // namespace spool::remote
