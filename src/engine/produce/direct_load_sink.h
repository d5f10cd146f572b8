#pragma once
/// The LoadSink without a program: it shapes each record, chooses its partition and sends it.

#include <string>

#include "engine/produce/load_sink.h"
#include "engine/programs/dead_letter.h"

namespace spool {

/// Borrows everything.
class DirectLoadSink final : public LoadSink {
 public:
  DirectLoadSink(Framer& framer, LoadTarget& target, BadRecordHandler& rejects,
                 const ProduceOptions& options, const EngineContext& common)
      : framer_(framer),
        target_(target),
        rejects_(rejects),
        options_(options),
        account_(*common.account),
        advice_{common.reporter, target.producer().resume_file()} {}

  Result<void> start(FileLoader* files) override;
  Result<bool> admit(const ParsedRecord& parsed, ProducerRecord& record,
                     std::string_view text) override;
  bool send(const ParsedRecord& parsed, ProducerRecord& record, TimestampMs now) override;
  Result<bool> send_letter(const BadRecordHandler::Letter& letter) override;
  std::optional<LineSpan> send_lines(std::string_view text, TimestampMs now) override;
  bool roll_back(std::int64_t records, const std::string& log) override;
  void begin_file(const InputFile& file, TextSink::Purpose /*purpose*/) override {
    file_name_ = file.name;
  }
  std::optional<std::size_t> line_bytes_max() const override;
  void count(std::int64_t records) override {
    LoadSink::count(records);
    account_.take(records);
    account_.write(records);
  }

 private:
  [[nodiscard]] Result<void> shape(const ParsedRecord& parsed, ProducerRecord& record);
  [[nodiscard]] Result<bool> admit_numbered(ProducerRecord& record, std::string_view text);
  [[nodiscard]] Result<bool> refuse(const ProducerRecord& record, const Error& why);
  [[nodiscard]] Result<bool> has_dead_letter(const ProducerRecord& record, std::string_view text);

  Framer& framer_;
  LoadTarget& target_;
  std::optional<RecordNumbers>& numbers_ = target_.numbers;
  BadRecordHandler& rejects_;
  const ProduceOptions& options_;
  RecordCounters& account_;
  const JobAdvice advice_;
  DeadLetters letters_{account_};
  std::string file_name_;
  PartitionId partition_;            ///< of the admitted record
  bool rejects_tombstones_ = false;  ///< as the release did that began the job
  bool told_of_partitions_ = false;
};

}  // namespace spool
