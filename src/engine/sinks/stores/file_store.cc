/// The store of --to-file. Each commit makes new files, with its time in their names.

#include <filesystem>

#include <fmt/format.h>
#include <zstd.h>

#include "engine/shaping/event_times.h"
#include "engine/sinks/dry_run/dry_run.h"
#include "engine/sinks/stores/file_folder.h"
#include "engine/sinks/stores/path_pattern.h"
#include "format/local_zone.h"
#include "io/posix_fs.h"

namespace spool {
namespace {

/// Unlike Compressor, which makes Kafka's batches, it adds the checksum that `zstd -t` tests.
Result<void> compress_zstd_file(std::string_view text, Buffer& out) {
  thread_local const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                                  ZSTD_freeCCtx);
  if (context == nullptr) throw std::bad_alloc();
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, 1);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  out.resize(ZSTD_compressBound(text.size()));
  const std::size_t size =
      ZSTD_compress2(context.get(), out.data(), out.size(), text.data(), text.size());
  if (ZSTD_isError(size) != 0)
    return fail(Errc::kIo, fmt::format("--to-file: cannot compress: {}", ZSTD_getErrorName(size)));
  out.resize(size);
  return {};
}

class FileStore final : public RecordStore {
 public:
  FileStore(const SinkContext& context, PathPattern pattern)
      : context_(context),
        pattern_(std::move(pattern)),
        folder_(context.engine.fs != nullptr ? *context.engine.fs : posix_fs(), pattern_.root()) {
    if (pattern_.codec() == Codec::kGzip) gzip_.emplace(Codec::kGzip);
    // Compression needs a copy of a file's text, and room for the result.
    batch_bytes = std::size_t{pattern_.codec() ? 40U : 64U} << 20;
    pause_ms = 60'000;
    if (pattern_.has_field(needs_json_value)) context.decoder.needs_json = true;
  }

  Result<std::vector<StorePosition>> positions() override {
    TRY(folder_.lock());
    folder_.unlock();
    std::error_code error;
    name = std::filesystem::weakly_canonical(pattern_.root(), error) / pattern_.relative();
    if (error)
      return fail(
          system_error(error.value(), fmt::format("--to-file: cannot find '{}'", pattern_.root())));
    TRY(keep_zone());
    return saved().positions;
  }

  Result<void> notice_if_empty(bool forgets) override {
    TRY(folder_.lock());
    if (pattern_.has_files()) {
      folder_.unlock();
      return {};
    }
    if (forgets) saved().positions.clear();
    for (StorePosition& position : saved().positions)
      position.appended = false;
    return folder_.commit();
  }

  Result<void> take_over(const std::string& original) override {
    TRY(folder_.lock());
    for (StorePosition& position : saved().positions)
      if (position.job == original) position.job = *context_.options.group.name;
    return folder_.commit();
  }

  Result<StoreItem> prepare(const RecordContext& given, const JsonResults* results) override {
    RecordView record = *given.record;
    RecordContext context = given;
    context.record = &record;
    const JsonInput input{record.value.value_or(""), &record, context.topic, context.partition};
    if (shape_.timestamps_now) record.timestamp = SystemClock().now();
    if (shape_.timestamp_from && record.value) {
      TRY_ASSIGN(record.timestamp, times_.of_field(input, record.timestamp));
    }
    TRY_ASSIGN(std::string stem, pattern_.stem_of(input));
    text_.clear();
    context_.printer.print(context, results, text_);
    return StoreItem{std::move(stem), text_, record.timestamp};
  }

  Result<StagedBatch> stage(StoreItems items, PositionMoves moves,
                            std::int64_t /*streak_max*/) override {
    TRY(folder_.lock());
    auto done = check_zone();
    if (done) done = move_positions(moves, !items.empty());
    if (done) done = add_files(items);
    if (done) return StagedBatch();
    folder_.unlock();
    return fail(done.error());
  }
  Result<void> commit() override { return folder_.commit(); }
  void abandon() override { folder_.unlock(); }

  Result<void> inspect() override {
    name = *context_.options.group.to_file;
    TRY(folder_.read());
    return keep_zone();
  }
  Result<void> preview(const StoreItem& item, DryRun* out) override {
    if (out == nullptr) return {};
    return out->print(pattern_.root() + item.name + pattern_.suffix(),
                      {item.timestamp, std::nullopt, item.text, {}});
  }

 private:
  FileFolder::Target& saved() { return folder_.target(pattern_.relative()); }
  bool has_saved_zone() {
    return !saved().zone.empty() &&
           std::ranges::any_of(saved().positions, &StorePosition::appended);
  }
  /// Without TZ, the first call gives the process the zone of the files so far.
  Result<void> keep_zone() {
    if (!pattern_.has_times()) return {};
    if (JobZone zone{saved().zone}; zone_.empty() && has_saved_zone())
      keep_job_zone(zone, name, context_.reporter());
    if (zone_.empty()) {
      TRY(check_local_zone());
      warn_of_posix_offset(context_.reporter());
      zone_ = local_zone_name();
    }
    return check_zone();
  }
  Result<void> check_zone() {
    if (!has_saved_zone() || is_same_zone(saved().zone, zone_)) return {};
    return fail(Errc::kExists,
                fmt::format("the files of {} are named in the time zone {}, not {}", name,
                            saved().zone, zone_),
                {saved_zone_hint(saved().zone), "for another zone, use another path"});
  }

  Result<void> move_positions(PositionMoves moves, bool has_items) {
    saved().zone = zone_;
    std::vector<StorePosition>& all = saved().positions;
    for (const PositionMove& move : moves) {
      auto found = std::ranges::find_if(
          all, [&](const StorePosition& p) { return p.job == move.to.job && p.at == move.to.at; });
      if (found == all.end() ? move.from.has_value() : move.from != found->next)
        return fail(Errc::kConflict, "--to-file: another run has moved the position");
      if (found == all.end()) found = all.emplace(found);
      const bool appended = found->appended || has_items;
      (*found = move.to).appended = appended;
    }
    return {};
  }

  Result<void> add_files(StoreItems items) {
    const std::string heading = context_.printer.heading();
    std::map<std::string_view, std::vector<std::string_view>> files;
    for (const StoreItem* item : items) {
      std::vector<std::string_view>& pieces = files[item->name];
      if (pieces.empty()) pieces.emplace_back(heading);
      pieces.emplace_back(item->text);
    }
    for (auto& [stem, pieces] : files) {
      Buffer packed;
      if (pattern_.codec()) {
        const std::string text = joined(pieces);
        TRY(gzip_ ? gzip_->compress(as_bytes(text), packed) : compress_zstd_file(text, packed));
        pieces = {packed.text()};
      }
      TRY(folder_.add_file(pattern_.file_of(stem, folder_.next_commit_ms()), pieces));
    }
    return {};
  }
  static std::string joined(const std::vector<std::string_view>& pieces) {
    std::size_t size = 0;
    for (const std::string_view piece : pieces)
      size += piece.size();
    std::string out;
    out.reserve(size);
    for (const std::string_view piece : pieces)
      out += piece;
    return out;
  }

  const SinkContext& context_;
  const ShapeOptions& shape_ = context_.options.group.shape;
  PathPattern pattern_;
  FileFolder folder_;
  EventTimes times_{shape_, context_.reporter()};
  std::optional<Compressor> gzip_;
  std::string zone_;  ///< This run names files in this zone. It is empty if the path has no time.
  std::string text_;  ///< It is scratch space.
};

}  // namespace

Result<std::unique_ptr<RecordStore>> open_file_store(const SinkContext& context) {
  const ConsumeOptions& options = context.options;
  if (context.printer.needs_objects())
    return fail(Errc::kUsage,
                "--to-file needs the columns of --csv by name, because '*' can give each run "
                "other ones");
  TRY_ASSIGN(PathPattern pattern, PathPattern::compile(*options.group.to_file));
  if (pattern.names_csv() && !options.csv && !options.format)
    return fail(Errc::kUsage, "--to-file: a .csv file needs --csv",
                {"name its columns, as in --csv .id,.name",
                 R"(if the values are CSV lines already, add -F '%v\n')"});
  return std::make_unique<FileStore>(context, std::move(pattern));
}

}  // namespace spool
