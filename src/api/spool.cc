/// The functions of spool.h: they check pointers, and turn errors and exceptions into results.

#include "api/spool/spool.h"

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <new>

#include <fmt/format.h>

#include "api/directory.h"
#include "api/reader.h"
#include "api/settings.h"
#include "api/writer.h"
#include "backend/admin.h"
#include "io/unforked.h"
#include "store/config_units.h"
#include "store/trimmable.h"

namespace spool::api {

struct Handle {
  const std::uint32_t process = fork_depth();
  /// A call ended in an exception, and may have skipped a record or half appended one.
  std::atomic<bool> interrupted = false;

  [[nodiscard]] bool inherited() const { return process != fork_depth(); }
};

/// A lock that is never waited for. It takes one atomic operation per call, and a mutex takes two.
class BusyFlag {
 public:
  [[nodiscard]] bool try_lock() { return !busy_.test_and_set(std::memory_order_acquire); }
  void unlock() { busy_.clear(std::memory_order_release); }

 private:
  std::atomic_flag busy_;
};

}  // namespace spool::api

struct spool_dir : spool::api::Handle {
  explicit spool_dir(std::shared_ptr<spool::api::Directory> opened) : shared(std::move(opened)) {}
  std::shared_ptr<spool::api::Directory> shared;
};
struct spool_writer : spool::api::Handle, spool::api::Writer {
  using Writer::Writer;
  std::mutex call_lock;  ///< makes concurrent calls wait
};
struct spool_reader : spool::api::Handle, spool::api::Reader {
  using Reader::Reader;
  /// Concurrent calls are refused, because each call invalidates the record of the previous one.
  spool::api::BusyFlag call_lock;
};

namespace spool::api {
namespace {

thread_local std::string last_error;

int result_of(const Error& error) {
  last_error = error.message();
  switch (error.code) {
    case Errc::kUsage:
      return SPOOL_MISUSE;
    case Errc::kNotFound:
    case Errc::kDeleted:
      return SPOOL_NOT_FOUND;
    case Errc::kConflict:
    case Errc::kExists:
    case Errc::kServed:
    case Errc::kRebalancing:
    case Errc::kFenced:
      return SPOOL_CONFLICT;
    case Errc::kInvalid:
    case Errc::kTooLarge:
      return SPOOL_BAD_RECORD;
    case Errc::kCorrupt:
      return SPOOL_DAMAGED;
    case Errc::kUnreachable:
    case Errc::kLoginRefused:
    case Errc::kTimeout:
      return SPOOL_UNREACHABLE;
    default:
      return SPOOL_ERROR;
  }
}
int result_of(const Result<void>& result) {
  return result ? SPOOL_OK : result_of(result.error());
}
int result_of(const Result<int>& result) {
  return result ? *result : result_of(result.error());
}
int result_of(const Result<bool>& result) {
  if (!result) return result_of(result.error());
  return *result ? SPOOL_OK : SPOOL_AGAIN;
}

/// A required pointer, or a handle that may be absent.
struct Argument {
  // NOLINTBEGIN(google-explicit-constructor): written as a list of plain pointers
  Argument(const void* pointer) : missing(pointer == nullptr) {}
  Argument(const spool_dir* dir) : missing(dir == nullptr), handle(dir) {}
  Argument(spool_writer* given) : missing(given == nullptr), handle(given), writer(given) {}
  Argument(spool_reader* given) : missing(given == nullptr), handle(given), reader(given) {}
  // NOLINTEND(google-explicit-constructor)
  static Argument optional(spool_reader* reader) {
    Argument out(reader);
    out.missing = false;
    return out;
  }

  bool missing;
  const Handle* handle = nullptr;
  spool_writer* writer = nullptr;
  spool_reader* reader = nullptr;
};

[[gnu::cold]] int refuse(Errc code, const char* function, const char* why) {
  return result_of(Error{code, 0, fmt::format("{}: {}", function, why)});
}

/// Runs `body` if all arguments are usable, and holds the locks of its writer and reader meanwhile.
int guarded(const char* function, std::initializer_list<Argument> arguments, const auto& body) {
  // The locks outlive the handler below, so that the next call sees an interruption.
  std::unique_lock<std::mutex> writing;
  std::unique_lock<BusyFlag> reading;
  try {
    for (const Argument& argument : arguments) {
      if (argument.missing) return refuse(Errc::kUsage, function, "an argument is NULL");
      if (argument.handle == nullptr) continue;
      if (argument.handle->inherited())
        return refuse(Errc::kUsage, function,
                      "the handle was opened before fork(); call spool_open() in the child");
      if (argument.writer != nullptr) writing = std::unique_lock(argument.writer->call_lock);
      if (argument.reader != nullptr) {
        reading = std::unique_lock(argument.reader->call_lock, std::try_to_lock);
        if (!reading)
          return refuse(Errc::kUsage, function,
                        "another thread is using the reader; open a reader for each thread");
      }
      if (argument.handle->interrupted)
        return refuse(Errc::kIo, function,
                      "an earlier call was refused memory or a thread; open a new handle");
    }
    return result_of(body());
  } catch (const std::exception&) {
    for (const Argument& argument : arguments) {
      if (argument.writer != nullptr) argument.writer->interrupted = true;
      if (argument.reader != nullptr) argument.reader->interrupted = true;
    }
    last_error = current_exception_error().context;
    return SPOOL_ERROR;
  }
}

/// An inherited handle is not freed: its threads do not exist, and its files are the parent's.
template <class T>
int close_handle(const char* function, T* handle) {
  if (handle == nullptr) return SPOOL_OK;
  const std::unique_ptr<T> owned(handle->inherited() ? nullptr : handle);
  if (owned && owned->interrupted) (void)guarded(function, {}, [&] { return owned->close(); });
  return guarded(function, {handle}, [&] { return handle->close(); });
}

template <class T>
void clear(T** output) {
  if (output != nullptr) *output = nullptr;
}

Result<void> with_admin(spool_dir* dir, bool writing,
                        const std::function<Result<void>(Admin&)>& body) {
  TRY_ASSIGN(const auto backend, dir->shared->backend(writing));
  TRY_ASSIGN(const auto admin, backend->admin());
  return body(*admin);
}

Result<void> with_topic(spool_dir* dir, bool writing, const char* name,
                        const std::function<Result<void>(Admin&, const TopicInfo&)>& body) {
  TRY(check_topic_name(name));
  return with_admin(dir, writing, [&](Admin& admin) -> Result<void> {
    TRY_ASSIGN(const TopicInfo topic, admin.find_topic(name));
    return body(admin, topic);
  });
}

void* allocate(std::size_t bytes) {
  void* const memory = std::calloc(1, bytes);
  if (memory == nullptr) throw std::bad_alloc();
  return memory;
}

/// The pointers, then the strings, in one allocation.
char** copy_names(const std::vector<TopicInfo>& topics) {
  std::size_t bytes = (topics.size() + 1) * sizeof(char*);
  for (const TopicInfo& topic : topics)
    bytes += topic.name.size() + 1;
  char** const names = static_cast<char**>(allocate(bytes));
  char* text = reinterpret_cast<char*>(names + topics.size() + 1);
  for (std::size_t i = 0; i < topics.size(); ++i) {
    names[i] = text;
    text += topics[i].name.copy(text, std::string::npos) + 1;
  }
  return names;
}

Result<std::string> config_value(std::string_view name, std::string_view value) {
  if (auto plain = without_units(name, value)) return std::move(*plain);
  return fail(validate_topic_config(name, value).error().code,
              fmt::format("topic config '{}': '{}' is not a {}", name, value,
                          name.ends_with(".ms") ? "duration, such as 500ms or 7d"
                                                : "size, such as 64K or 1G"));
}

}  // namespace

// With C linkage these are the global functions that the header declares.
extern "C" {

const char* spool_version(void) {
  return SPOOL_VERSION;
}

const char* spool_errmsg(void) {
  return last_error.c_str();
}

void spool_free(void* memory) {
  std::free(memory);
}

int spool_open(const char* path, int mode, spool_dir** dir) {
  clear(dir);
  return guarded(__func__, {path, dir}, [&]() -> Result<void> {
    if (mode != SPOOL_READ_ONLY && mode != SPOOL_READ_WRITE && mode != SPOOL_CREATE)
      return fail(Errc::kUsage, fmt::format("spool_open: unknown mode {}", mode));
    TRY_ASSIGN(auto shared, Directory::open(path, mode != SPOOL_READ_ONLY, mode == SPOOL_CREATE));
    *dir = new spool_dir(std::move(shared));
    return {};
  });
}

void spool_close(spool_dir* dir) {
  if (dir != nullptr && !dir->inherited()) delete dir;
}

int spool_on_notice(spool_dir* dir, void (*notice)(void*, const char*), void* context) {
  return guarded(__func__, {dir}, [&]() -> Result<void> {
    dir->shared->set_notice([notice, context](const std::string& message) {
      if (notice != nullptr) notice(context, message.c_str());
    });
    return {};
  });
}

int spool_topic_create(spool_dir* dir, const char* topic, int32_t partitions,
                       const char* const* configs) {
  return guarded(__func__, {dir, topic}, [&]() -> Result<void> {
    TopicConfig config;
    for (const auto& [name, value] : split_settings(configs)) {
      if (!value)
        return fail(Errc::kUsage, fmt::format("config '{0}' needs a value: {0}=VALUE", name));
      TRY_ASSIGN(const std::string plain, config_value(name, *value));
      TRY(config.set(name, plain));
    }
    TRY(config.validate());
    TRY(check_topic_name(topic));
    return with_admin(dir, true, [&](Admin& admin) {
      return admin.create_topic(topic, partitions, -1, config, false);
    });
  });
}

int spool_topic_alter(spool_dir* dir, const char* topic, int32_t partitions,
                      const char* const* configs) {
  return guarded(__func__, {dir, topic}, [&] {
    return with_topic(dir, true, topic, [&](Admin& admin, const TopicInfo& info) -> Result<void> {
      TopicChange change;
      if (partitions != 0 && partitions != std::ssize(info.partitions))
        change.partitions = partitions;
      for (const auto& [name, value] : split_settings(configs)) {
        if (value) {
          TRY_ASSIGN(const std::string plain, config_value(name, *value));
          change.set.emplace_back(name, plain);
        } else {
          change.erase.push_back(name);
        }
      }
      TRY(admin.alter_topic(info, change, false));
      return {};
    });
  });
}

int spool_topic_delete(spool_dir* dir, const char* topic) {
  return guarded(__func__, {dir, topic}, [&] {
    return with_topic(dir, true, topic, [](Admin& admin, const TopicInfo& info) {
      return admin.delete_topic(info, false);
    });
  });
}

int spool_topic_trim(spool_dir* dir, const char* topic, int32_t partition, int64_t offset) {
  return guarded(__func__, {dir, topic}, [&] {
    return with_topic(dir, true, topic, [&](Admin& admin, const TopicInfo& info) -> Result<void> {
      TRY(check_has_partition(info, partition));
      TRY(check_trimmable(info));
      const PartitionId id(partition);
      TRY_ASSIGN(auto ranges, admin.log_ranges(info, {id}));
      TRY_ASSIGN(const LogRange range, ranges.at(id));
      TRY(check_reached({info.name, id}, Offset(offset), range.end));
      TRY_ASSIGN(auto done, admin.delete_records(info, {{id, Offset(offset)}},
                                                 TrimBelowStart::kNothing, false));
      TRY(done.at(id));
      return {};
    });
  });
}

int spool_topic_list(spool_dir* dir, char*** topics) {
  clear(topics);
  return guarded(__func__, {dir, topics}, [&] {
    return with_admin(dir, false, [&](Admin& admin) -> Result<void> {
      TRY_ASSIGN(auto all, admin.list_topics());
      std::erase_if(all, [](const TopicInfo& topic) { return is_internal_topic(topic.name); });
      *topics = copy_names(all);
      return {};
    });
  });
}

int spool_topic_partitions(spool_dir* dir, const char* topic, int32_t* count) {
  return guarded(__func__, {dir, topic, count}, [&] {
    return with_topic(dir, false, topic, [&](Admin&, const TopicInfo& info) -> Result<void> {
      *count = static_cast<int32_t>(info.partitions.size());
      return {};
    });
  });
}

int spool_topic_config(spool_dir* dir, const char* topic, const char* name, char** value) {
  clear(value);
  return guarded(__func__, {dir, topic, name, value}, [&] {
    return with_topic(dir, false, topic, [&](Admin&, const TopicInfo& info) -> Result<void> {
      if (!info.config_known)
        return fail(Errc::kNotFound, fmt::format("the configs of topic '{}' are unknown", topic));
      const auto text = info.config.text(name);
      if (!text) return fail(Errc::kUsage, fmt::format("unknown topic config '{}'", name));
      *value = static_cast<char*>(allocate(text->size() + 1));
      text->copy(*value, text->size());
      return {};
    });
  });
}

int spool_topic_offsets(spool_dir* dir, const char* topic, int32_t partition, int64_t* start,
                        int64_t* end) {
  return guarded(__func__, {dir, topic, start, end}, [&] {
    return with_topic(dir, false, topic, [&](Admin& admin, const TopicInfo& info) -> Result<void> {
      TRY(check_has_partition(info, partition));
      TRY_ASSIGN(auto ranges, admin.log_ranges(info, {PartitionId(partition)}));
      TRY_ASSIGN(const LogRange range, ranges.at(PartitionId(partition)));
      *start = range.start.value();
      *end = range.end.value();
      return {};
    });
  });
}

int spool_writer_open(spool_dir* dir, const char* const* settings, spool_writer** writer) {
  clear(writer);
  return guarded(__func__, {dir, writer}, [&]() -> Result<void> {
    auto out = std::make_unique<spool_writer>(dir->shared);
    TRY(out->open(settings));
    *writer = out.release();
    return {};
  });
}

int spool_append(spool_writer* writer, const char* topic, int32_t partition,
                 const spool_record* record) {
  return guarded(__func__, {writer, topic, record},
                 [&] { return writer->append(topic, partition, *record); });
}

int spool_flush(spool_writer* writer) {
  return guarded(__func__, {writer}, [&] { return writer->flush(); });
}

int spool_last_offset(spool_writer* writer, int32_t* partition, int64_t* offset) {
  return guarded(__func__, {writer, partition, offset}, [&]() -> Result<void> {
    TRY_ASSIGN(const Writer::Stored last, writer->last_stored());
    *partition = last.partition.value();
    *offset = last.offset.value();
    return {};
  });
}

int spool_txn_commit(spool_writer* writer, spool_reader* reader) {
  return guarded(__func__, {writer, Argument::optional(reader)},
                 [&] { return writer->commit(reader); });
}

int spool_txn_abort(spool_writer* writer, spool_reader* reader) {
  return guarded(__func__, {writer, Argument::optional(reader)},
                 [&] { return writer->abort(reader); });
}

int spool_writer_close(spool_writer* writer) {
  return close_handle(__func__, writer);
}

int spool_reader_open(spool_dir* dir, const char* topic, int32_t partition,
                      const char* const* settings, spool_reader** reader) {
  clear(reader);
  return guarded(__func__, {dir, topic, reader}, [&]() -> Result<void> {
    auto out = std::make_unique<spool_reader>(dir->shared);
    TRY(out->open(topic, partition, settings));
    *reader = out.release();
    return {};
  });
}

int spool_seek(spool_reader* reader, int32_t partition, int64_t offset) {
  return guarded(__func__, {reader}, [&] { return reader->seek(partition, offset); });
}

int spool_seek_time(spool_reader* reader, int32_t partition, int64_t timestamp) {
  return guarded(__func__, {reader},
                 [&] { return reader->seek_time(partition, TimestampMs(timestamp)); });
}

int spool_read(spool_reader* reader, int timeout_ms, const spool_record** record) {
  clear(record);
  const int result = guarded(__func__, {reader, record}, [&] { return reader->read(timeout_ms); });
  if (result == SPOOL_OK) *record = &reader->record();
  return result;
}

int spool_reader_fd(spool_reader* reader) {
  return guarded(__func__, {reader}, [&] { return reader->fd(); });
}

int spool_commit(spool_reader* reader) {
  return guarded(__func__, {reader}, [&] { return reader->commit(nullptr); });
}

int spool_commit_offset(spool_reader* reader, int32_t partition, int64_t offset) {
  return guarded(__func__, {reader},
                 [&] { return reader->commit_offset(partition, Offset(offset)); });
}

int spool_group_offset(spool_dir* dir, const char* group, const char* topic, int32_t partition,
                       int64_t* offset) {
  return guarded(__func__, {dir, group, topic, offset}, [&] {
    return with_admin(dir, false, [&](Admin& admin) -> Result<void> {
      TRY_ASSIGN(const auto record, admin.fetch_offsets(group));
      const auto found = committed_offset(record, {topic, PartitionId(partition)});
      if (!found)
        return fail(Errc::kNotFound,
                    fmt::format("group '{}' has no offset for {}-{}", group, topic, partition));
      *offset = found->value();
      return {};
    });
  });
}

void spool_reader_close(spool_reader* reader) {
  (void)close_handle(__func__, reader);
}

}  // extern "C"
}  // namespace spool::api
