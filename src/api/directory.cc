#include "api/directory.h"

#include <cstdlib>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "backend/directory/appender_cache.h"
#include "backend/directory/keep_up.h"
#include "backend/store_rules.h"
#include "io/posix_fs.h"

namespace spool::api {
namespace {

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

}  // namespace

Result<std::shared_ptr<Directory>> Directory::open(const std::string& path, bool writable,
                                                   bool create) {
  if (path.empty()) return fail(Errc::kUsage, "the path is empty");
  AppenderCache::use_half_of_the_files();  // the rest is the program's
  auto out = std::make_shared<Directory>();
  out->root_ = std::filesystem::absolute(path).string();
  out->home_ = variable("HOME");
  out->any_fs_ = variable("SPOOL_ANY_FS") == "1";
  out->writable_ = writable;
  TRY(writable ? Store::open_for_writing(out->store_options(), out->root_, create)
               : Store::open(out->store_options(), out->root_));
  return out;
}

Store::Options Directory::store_options() {
  Store::Options options = base_store_options(log_dir_fs(), clock_);
  options.reporter = reporter();
  options.home = home_;
  options.any_fs = any_fs_;
  return options;
}

Result<std::unique_ptr<Backend>> Directory::backend(bool writing) {
  if (writing && !writable_)
    return fail(Errc::kUsage, fmt::format("'{}' was opened with SPOOL_READ_ONLY", root_));
  Store::Options options = store_options();
  options.compact_later = [this](const LogEnv& env, const PartitionPlace& place) {
    schedule_upkeep(env, place);
  };
  TRY_ASSIGN(auto store, writing ? Store::open_for_writing(options, root_, false)
                                 : Store::open(options, root_));
  return std::make_unique<DirectoryBackend>(std::move(store), options, false);
}

Reporter Directory::reporter() {
  return Reporter::to([this](const Diagnostic& diagnostic) {
    if (diagnostic.level >= Level::kAdvice) notify(diagnostic.line());
  });
}

void Directory::set_notice(Callback notice) {
  const std::lock_guard guard(notice_mutex_);
  notice_ = std::move(notice);
}

void Directory::notify(const std::string& message) {
  const std::lock_guard guard(notice_mutex_);
  if (notice_) notice_(message);
}

void Directory::schedule_upkeep(const LogEnv& env, const PartitionPlace& place) {
  const TopicPartition at{place.topic, place.partition};
  if (const std::lock_guard guard(scheduled_mutex_); !scheduled_.insert(at).second) return;
  report_upkeep_failure(env, place);
  const auto attempt = [this, at](const auto& step) {
    try {
      step();
    } catch (const std::exception&) {
      unschedule(at);
      report_exception();
    }
  };
  // keep_up() records a failure, and the next segment tries again.
  attempt([&] { upkeep_.run([=, this] { attempt([&] { (void)run_upkeep(at); }); }); });
}

void Directory::report_exception() {
  const Error error = current_exception_error();
  try {
    notify("compaction or offloading failed: " + error.context);
  } catch (const std::bad_alloc&) {
    notify(error.context);
  }
}

void Directory::unschedule(const TopicPartition& at) {
  const std::lock_guard guard(scheduled_mutex_);
  scheduled_.erase(at);
}

Result<void> Directory::run_upkeep(const TopicPartition& at) {
  unschedule(at);
  TRY_ASSIGN(const auto store, Store::open_for_writing(store_options(), root_, false));
  TRY_ASSIGN(TopicInfo topic, store->find_topic(at.topic));
  TRY(may_keep_up(topic));
  TRY_ASSIGN(topic, prepare_upkeep(*store, topic));
  CompactOptions options;
  options.when_due = true;
  TRY(keep_up(*store, topic, at.partition, options));
  return {};
}

}  // namespace spool::api
