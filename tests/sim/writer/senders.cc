#include "senders.h"

#include <array>
#include <set>

namespace spool::sim {

void count_words(std::string_view text, WordCounts& counts) {
  for (std::size_t at = text.find('<'); at != std::string_view::npos; at = text.find('<', at + 1)) {
    const std::size_t end = text.find('>', at);
    ++counts[std::string(text.substr(at, end == std::string_view::npos ? end : end + 1 - at))];
  }
}

Sender::Sender(World& world, InputFolder& folder, std::string name)
    : world_(world),
      folder_(folder),
      name_(std::move(name)),
      repeat_percent_(world.pick(0, 2) * 45),
      banner_lines_(world.pick(0, 2)) {}

void Sender::step() {
  if (calls_.empty()) plan();
  if (calls_.empty()) return;
  const Call call = std::move(calls_.front());
  calls_.pop_front();
  call();
}

void Sender::finish() {
  while (!calls_.empty())
    Sender::step();
}

void Sender::then_write(const std::string& name, const std::function<std::string()>& text) {
  const auto rest = std::make_shared<std::string>();
  then([this, name] { made_ = &folder_.create(name); });
  then([this, rest, text] {
    const std::string all = text();
    *rest = all.substr(world_.pick<std::size_t>(0, all.size()));
    folder_.append(*made_, all.substr(0, all.size() - rest->size()));
  });
  then([this, rest] { folder_.append(*made_, *rest); });
}

void Sender::then_close() {
  then([this] {
    world_.trace("close #{}", made_->inode);
    made_->open_for_writing = false;
  });
}

bool Sender::lose_unsynced_lines(File& file, const std::string& unwritten) {
  std::size_t kept = world_.chance(50) ? file.synced : world_.pick(file.synced, file.text.size());
  while (kept > 0 && kept < file.text.size() && file.text[kept - 1] != '\n')
    ++kept;
  if (kept == file.text.size()) return false;
  WordCounts lost;
  count_words(file.text.substr(kept) + unwritten, lost);
  for (const auto& [word, times] : lost)
    written_[word] -= times;
  folder_.lose_end(file, kept, world_.chance(50));
  return true;
}

std::string Sender::next_word() {
  return world_.chance(repeat_percent_) ? fmt::format("<common {}>", world_.pick(1, 2))
                                        : fmt::format("<{} {}>", name_, ++words_);
}

std::string Sender::banner() const {
  std::string out;
  for (int i = 0; i < banner_lines_; ++i)
    out += "<the service has started with the usual settings>\n";
  return out;
}

namespace {

/// A zstd frame of one raw block, as RFC 8878 has it.
std::string zstd_frame(const std::string& text) {
  const std::size_t block = text.size() << 3 | 1;
  return std::string("\x28\xb5\x2f\xfd\x00\x58", 6) + static_cast<char>(block) +
         static_cast<char>(block >> 8) + static_cast<char>(block >> 16) + text;
}

class LogSender final : public Sender {
 public:
  LogSender(World& world, InputFolder& folder, std::string name)
      : Sender(world, folder, std::move(name)),
        home_(name_ + ".log"),
        dated_(world.chance(40)),
        copies_(world.chance(25)),
        packs_(world.chance(50)),
        names_all_(world.chance(40)),
        rotated_(world.chance(25) ? "old/" + home_ : home_),
        file_(&folder.create(home_)),
        unwritten_(banner()) {
    count_words(unwritten_, written_);
  }

  std::vector<std::string> arguments() const override {
    if (rotated_ != home_) return {name_ + "*.log", rotated_ + '*'};
    return {names_all_ ? home_ + '*' : name_ + "*.log"};
  }

  void step() override {
    if (paused_ || world_.chance(is_idle() ? 25 : 70)) return Sender::step();
    // Where spool cannot see the writer, it ends a rotated file's last line after a pause.
    write(!folder_.has_leases() || world_.chance(80));
  }

  void finish() override {
    Sender::finish();
    end_line();
    file_->open_for_writing = false;
  }

  void lose_power() override {
    // While it is paused, a copy may have those lines too.
    if (!paused_ && lose_unsynced_lines(*file_, unwritten_)) unwritten_.clear();
  }

 private:
  struct Rotation {
    std::string name;
    File* file = nullptr;
    TimestampMs complete = {};
  };

  void write(bool whole) {
    const std::string line = next_word() + '\n';
    count_words(line, written_);
    unwritten_ += line;
    const std::size_t bytes = unwritten_.size() - (whole ? 0 : world_.pick<std::size_t>(1, 4));
    folder_.append(*file_, unwritten_.substr(0, bytes));
    unwritten_.erase(0, bytes);
  }
  void end_line() {
    if (!unwritten_.empty()) folder_.append(*file_, std::exchange(unwritten_, {}));
  }
  void begin_file() {
    unwritten_ = banner();
    count_words(unwritten_, written_);
  }

  void plan() override {
    while (rotations_.size() > 2 && is_loaded(rotations_.front().complete)) {
      then([this, name = rotations_.front().name] { folder_.remove(name); });
      rotations_.pop_front();
    }
    for (std::size_t i = 0; i < rotations_.size() && !dated_; ++i) {
      const std::string to =
          fmt::format("{}.{}{}", rotated_, rotations_.size() - i + 1, packs_ ? ".zst" : "");
      then([this, from = std::exchange(rotations_[i].name, to), to] { folder_.rename(from, to); });
    }
    const std::string name = dated_ ? fmt::format("{}-{}", rotated_, ++day_) : rotated_ + ".1";
    rotations_.push_back({name, file_});
    copies_ ? plan_copy(name) : plan_rename(name);
    if (packs_) plan_packing(name);
    then([this] { rotations_.back().complete = world_.now(); });
  }

  void plan_rename(const std::string& name) {
    const auto next = std::make_shared<File*>();
    then([this, name] { folder_.rename(home_, name); });
    then([this, next] { *next = &folder_.create(home_); });
    then([this] {
      end_line();
      paused_ = true;
    });
    then([this, next] {
      std::exchange(file_, *next)->open_for_writing = false;
      paused_ = false;
      begin_file();
    });
  }

  /// The writer pauses, because nobody could know of a line between the copy and the truncation.
  void plan_copy(const std::string& name) {
    then([this] { began_ns_ = file_->modified_ns; });
    then([this] {
      end_line();
      paused_ = true;
    });
    then_write(name, [this] { return file_->text; });
    then_close();
    then([this] {
      rotations_.back().file = &made();
      folder_.truncate(*file_);
      paused_ = false;
      begin_file();
    });
  }

  void plan_packing(const std::string& name) {
    then_write(name + ".zst", [this] { return zstd_frame(rotations_.back().file->text); });
    // logrotate takes the time from its first look at the log, and gzip(1) from the copy.
    then([this] {
      const bool backdates = copies_ && world_.chance(75);
      folder_.set_modified(made(), backdates ? began_ns_ : rotations_.back().file->modified_ns);
    });
    then_close();
    then([this, name] { folder_.remove(name); });
    rotations_.back().name += ".zst";
  }

  const std::string home_;
  const bool dated_;
  const bool copies_;
  const bool packs_;
  const bool names_all_;       ///< the argument matches the rotations too
  const std::string rotated_;  ///< how the names of its rotations begin
  File* file_;
  std::string unwritten_;
  bool paused_ = false;
  std::int64_t began_ns_ = 0;  ///< the mtime of the log when its rotation began
  int day_ = 20260100;
  std::deque<Rotation> rotations_;  ///< oldest first
};

class ExportSender final : public Sender {
 public:
  ExportSender(World& world, InputFolder& folder, std::string name)
      : Sender(world, folder, std::move(name)),
        suffix_(world.chance(50) ? ".csv" : "/members.csv"),
        text_(banner()) {}

  std::vector<std::string> arguments() const override { return {name_ + "-*" + suffix_}; }

  void lose_power() override {
    if (is_idle() && !kept_.empty()) lose_unsynced_lines(made(), "");
  }

 private:
  void plan() override {
    if (world_.chance(20)) text_ = banner();
    for (int i = world_.pick(text_.empty() ? 1 : 0, 2); i > 0; --i)
      text_ += next_word() + '\n';
    count_words(text_, written_);
    const bool purges_first = world_.chance(50);
    if (purges_first) plan_purge();
    const std::string name = fmt::format("{}-{}{}", name_, ++day_, suffix_);
    const std::string first_name = world_.chance(50) ? name : name_ + ".tmp";
    then_write(first_name, [this] { return text_; });
    then_close();
    if (first_name != name) then([this, first_name, name] { folder_.rename(first_name, name); });
    then([this, name] { kept_.emplace_back(name, world_.now()); });
    if (!purges_first) plan_purge();
  }

  void plan_purge() {
    while (!kept_.empty() && is_loaded(kept_.front().second) && world_.chance(80)) {
      then([this, name = kept_.front().first] { folder_.remove(name); });
      kept_.pop_front();
    }
  }

  const std::string suffix_;
  std::string text_;
  int day_ = 20260100;
  std::deque<std::pair<std::string, TimestampMs>> kept_;  ///< with the time when each was complete
};

class UploadSender final : public Sender {
 public:
  UploadSender(World& world, InputFolder& folder, std::string name, BadJson bad, bool deliveries)
      : Sender(world, folder, std::move(name)),
        bad_(bad),
        litters_(deliveries && world.chance(50)) {}

  std::vector<std::string> arguments() const override {
    if (litters_) return {name_ + "-*.txt", name_ + "-*.zst"};
    return {name_ + "-*"};
  }
  bool has_abandoned(const std::string& name) const override { return abandoned_.contains(name); }

  void finish() override {
    Sender::finish();
    if (!rejected_.empty()) plan_correction();
    Sender::finish();
  }

 private:
  [[nodiscard]] std::vector<std::string> draw_words() {
    const bool marked = world_.chance(50);
    std::vector<std::string> out{marked ? fmt::format("<first {} {}>", name_, uploads_)
                                        : "<the usual first line>"};
    for (int i = world_.pick(0, 3); i > 0; --i)
      out.push_back(next_word());
    if (marked) out.push_back(fmt::format("<last {} {}>", name_, uploads_));
    return out;
  }

  /// `damaged` is the place of the element that is no JSON, if that is among them.
  [[nodiscard]] std::string render(const std::vector<std::string>& words, bool array,
                                   std::size_t damaged) {
    constexpr std::array kDamage{R"(,"ratio":NaN)", R"(,"size":"3" nail")", ",,"};
    std::string out = array ? "[" : "";
    for (std::size_t i = 0; i < words.size(); ++i) {
      const std::string_view damage = i == damaged ? kDamage.at(world_.pick(0U, 2U)) : "";
      out += bad_ == BadJson::kNoJson ? words[i]
                                      : fmt::format(R"({{"word":"{}"{}}})", words[i], damage);
      out += !array ? "\n" : i + 1 < words.size() ? ",\n" : "]\n";
    }
    return out;
  }

  void plan() override {
    if (!rejected_.empty()) {
      if (world_.chance(30)) plan_correction();
      return;
    }
    ++uploads_;
    const bool packed = world_.chance(20);
    const std::string name =
        fmt::format("{}-{}.txt{}", name_, world_.pick(1, 3), packed ? ".zst" : "");
    // As an upload service does, it refuses a name that is taken.
    const std::string plain = name.substr(0, name.rfind(".zst"));
    if (folder_.has(plain) || folder_.has(plain + ".zst")) return;
    const std::vector<std::string> words = draw_words();
    const bool array = bad_ != BadJson::kNoJson && world_.chance(50);
    const bool damaged = bad_ != BadJson::kNoJson && world_.chance(30);
    const auto encode = [&](std::size_t place) {
      const std::string text = render(words, array, place);
      return packed ? zstd_frame(text) : text;
    };
    const std::string text =
        encode(damaged ? world_.pick<std::size_t>(0, words.size() - 1) : SIZE_MAX);
    for (const std::string& word : words)
      ++written_[word];
    if (world_.chance(20)) {
      then_write(name, [this, text] {
        return text.substr(0, world_.pick<std::size_t>(0, text.size() - 1));
      });
      then([this, name] { folder_.remove(name); });
      then_close();
    }
    if (litters_ && !packed && world_.chance(40)) {
      const std::string temporary = fmt::format("{}.{}", name, 4700 + uploads_);
      abandoned_.insert(temporary);
      then_write(temporary,
                 [this, text] { return text.substr(0, world_.pick<std::size_t>(0, text.size())); });
      then_close();
    }
    plan_upload(name, text);
    if (damaged && bad_ == BadJson::kRejected) {
      rejected_ = name;
      corrected_ = encode(SIZE_MAX);
    }
  }

  void plan_upload(const std::string& name, const std::string& text) {
    constexpr std::int64_t kLastYearNs = 1'770'000'000'000'000'000;
    const std::string first_name = world_.chance(60) ? name : '.' + name_ + ".part";
    then_write(first_name, [text] { return text; });
    if (world_.chance(30)) then([this] { folder_.set_modified(made(), kLastYearNs); });
    then_close();
    if (first_name != name) then([this, first_name, name] { folder_.rename(first_name, name); });
  }

  void plan_correction() {
    then([this, name = rejected_] { folder_.remove(name); });
    plan_upload(std::exchange(rejected_, {}), corrected_);
  }

  const BadJson bad_;
  const bool litters_;
  std::set<std::string> abandoned_;
  int uploads_ = 0;
  std::string rejected_;  ///< the name of the upload that awaits its correction
  std::string corrected_;
};

}  // namespace

std::unique_ptr<Sender> make_log(World& world, InputFolder& folder, std::string name) {
  return std::make_unique<LogSender>(world, folder, std::move(name));
}

std::unique_ptr<Sender> make_exports(World& world, InputFolder& folder, std::string name) {
  return std::make_unique<ExportSender>(world, folder, std::move(name));
}

std::unique_ptr<Sender> make_uploads(World& world, InputFolder& folder, std::string name,
                                     BadJson bad, bool deliveries) {
  return std::make_unique<UploadSender>(world, folder, std::move(name), bad, deliveries);
}

}  // namespace spool::sim
