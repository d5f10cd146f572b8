#include "api/writer.h"

#include <cstring>
#include <filesystem>

#include <fmt/format.h>

#include "api/settings.h"
#include "backend/record_limit.h"
#include "base/signals_blocked.h"
#include "base/units.h"

namespace spool::api {
namespace {

bool is_valid(const spool_bytes& bytes) {
  return bytes.data != nullptr || bytes.size == 0;
}

std::optional<std::string_view> view_of(const spool_bytes& bytes) {
  if (bytes.data == nullptr) return std::nullopt;
  // Capped, so that a sum of sizes cannot overflow before it is checked.
  return std::string_view(static_cast<const char*>(bytes.data),
                          std::min(bytes.size, kRecordBytesMax + 1));
}

}  // namespace

Result<void> Writer::open(const char* const* settings) {
  TRY_ASSIGN(const Settings given,
             Settings::parse(settings, {{"compression", {"none", "gzip", "snappy", "lz4", "zstd"}},
                                        {"create", {"true", "false"}},
                                        {"fsync", {"batch", "never"}},
                                        {"linger"},
                                        {"transactional", {"true", "false"}}}));
  ProducerOptions options;
  if (const auto name = given["compression"]) options.codec = codec_from_name(*name);
  options.create = given["create"] != "false";
  options.fsync = given["fsync"] == "never" ? Fsync::kNever : Fsync::kBatch;
  options.transactional = transactional_ = given["transactional"] == "true";
  options.commits_offsets = transactional_;
  if (!transactional_) options.on_stored = [this](const StoredRecord* r) { return on_stored(r); };
  TRY_ASSIGN(backend_, directory_->backend(true));
  const SignalsBlocked for_its_threads;
  TRY_ASSIGN(producer_, backend_->producer(options));
  if (const auto delay = given["linger"]) TRY(start_lingering(*delay));
  return {};
}

Result<void> Writer::start_lingering(const std::string& delay) {
  if (transactional_)
    return fail(Errc::kUsage, "setting 'linger' conflicts with transactional=true");
  const auto ms = units::duration_ms(delay);
  if (!ms || *ms > units::kDayMs)
    return fail(
        Errc::kUsage,
        fmt::format(
            "setting 'linger' must be whole milliseconds up to 1d, such as 5ms or 2s, not '{}'",
            delay));
  linger_.emplace(std::chrono::milliseconds(*ms), [this] {
    try {
      return !status_ || producer_->flush();
    } catch (const std::exception&) {
      thrown_ = std::current_exception();
      return true;
    }
  });
  return {};
}

std::unique_lock<std::mutex> Writer::enter() {
  if (!linger_) return {};
  auto held = linger_->hold();
  if (thrown_) std::rethrow_exception(thrown_);
  if (status_ && producer_->failed()) (void)fail_for_good();
  return held;
}

/// Wakes flush() at the end of each run of reports.
bool Writer::on_stored(const StoredRecord* record) {
  if (record != nullptr) {
    reporting_ = {reporting_.count + 1, record->partition, record->offset};
    return true;
  }
  const std::lock_guard guard(mutex_);
  stored_ = reporting_;
  return false;
}

Writer::Stored Writer::stored() {
  const std::lock_guard guard(mutex_);
  return stored_;
}

Result<void> Writer::convert(const spool_record& record, ProducerRecord& out) {
  bool valid = is_valid(record.key) && is_valid(record.value);
  if (record.headers == nullptr && record.header_count > 0)
    return fail(Errc::kUsage, "the record has a header_count, but its headers are NULL");
  headers_.clear();
  for (const spool_header& header : std::span(record.headers, record.header_count)) {
    const auto name = view_of(header.name);
    if (!name) return fail(Errc::kInvalid, "a header of the record has a null name");
    valid = valid && is_valid(header.value);
    headers_.push_back({*name, view_of(header.value)});
  }
  if (!valid) return fail(Errc::kUsage, "a key, value or header has a size, but its data is NULL");
  if (record.timestamp < -1)
    return fail(Errc::kInvalid, fmt::format("timestamp {} is before 1970", record.timestamp));
  out = {record.timestamp > 0 ? TimestampMs(record.timestamp) : SystemClock().now(),
         view_of(record.key), view_of(record.value), headers_};
  if (out.bytes() <= kRecordBytesMax) return {};
  return fail(Errc::kTooLarge,
              fmt::format("the record exceeds the limit of {} MiB", kRecordBytesMax >> 20));
}

Result<void> Writer::append(const char* topic, std::int32_t partition, const spool_record& record) {
  const auto held = enter();
  if (!status_) return status_;
  ProducerRecord converted;
  TRY(convert(record, converted));
  if (topic_ == nullptr || std::strcmp(topic_name_.c_str(), topic) != 0) {
    topic_ = nullptr;
    TRY(check_topic_name(topic));
    topic_name_ = topic;
    TRY_ASSIGN(topic_, producer_->open_topic(topic_name_));
  }
  producer_->follow_partitions();
  const auto named =
      partition == SPOOL_ANY_PARTITION ? std::nullopt : std::optional(PartitionId(partition));
  const auto chosen = topic_->assign(converted, named, {});
  if (!chosen) {
    if (chosen.error().code != Errc::kInvalid || (!converted.key && topic_->needs_key()))
      return fail(chosen.error());
    return fail(Errc::kNotFound, fmt::format("topic '{}' has no partition {}", topic, partition));
  }
  if (!topic_->send(*chosen, converted)) return fail_for_good();
  ++appended_;
  if (linger_) linger_->note_record();
  return {};
}

Result<void> Writer::fail_for_good() {
  status_ = producer_->finish();
  if (!status_)
    status_ = fail(status_.error().at("cannot store appended records, so open a new writer"));
  return status_;
}

Result<void> Writer::flush() {
  if (transactional_)
    return fail(Errc::kUsage, "a transactional writer stores records with spool_txn_commit()");
  const auto held = enter();
  if (!status_) return status_;
  producer_->expire_configs();
  for (;;) {
    producer_->poll();
    if (producer_->failed()) return fail_for_good();
    if (stored().count == appended_) return {};
    (void)producer_->flush();
    WaitSet wait;
    wait.add(producer_->wake_fd());
    wait.wait();
  }
}

Result<Writer::Stored> Writer::last_stored() {
  if (transactional_) return fail(Errc::kUsage, "a transactional writer reports no offsets");
  const auto held = enter();
  if (!status_) return fail(status_.error());
  const Stored last = stored();
  if (appended_ > 0 && last.count == appended_) return last;
  return fail(Errc::kNotFound, appended_ == 0 ? "the writer has appended no record"
                                              : "the last record has not been flushed");
}

Result<void> Writer::check_transaction(const Reader* reader) const {
  if (!transactional_)
    return fail(Errc::kUsage, "the writer was opened without transactional=true");
  if (reader == nullptr) return {};
  TRY(reader->check_group());
  if (std::filesystem::equivalent(reader->root(), directory_->root())) return {};
  return fail(Errc::kUsage, "the reader and the writer are of different directories");
}

Result<bool> Writer::commit(Reader* reader) {
  TRY(check_transaction(reader));
  producer_->expire_configs();
  Result<bool> done = true;
  if (reader != nullptr)
    done = reader->commit(producer_.get());
  else if (const auto alone = producer_->commit_transaction(); !alone)
    done = fail(alone.error());
  if (done && *done) return true;
  const bool took_effect = producer_->settle().value_or(false);
  if (const std::string_view doubt = producer_->doubt(); !doubt.empty())
    done = fail(Errc::kUnreachable, std::string(doubt));
  const auto aborted = abort(reader);
  if (took_effect) return true;
  return done && !aborted ? fail(aborted.error()) : done;
}

Result<void> Writer::abort(Reader* reader) {
  TRY(check_transaction(reader));
  if (reader != nullptr) reader->rewind();
  producer_->discard();
  return producer_->abort_transaction();
}

Result<void> Writer::close() {
  linger_.reset();
  const auto aborted = transactional_ ? producer_->abort_transaction() : Result<void>();
  const auto finished = producer_->finish();
  if (const auto closed = producer_->close(); !closed) directory_->notify(closed.error().message());
  if (thrown_) std::rethrow_exception(thrown_);
  return finished ? aborted : finished;
}

}  // namespace spool::api
