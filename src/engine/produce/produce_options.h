#pragma once
/// What the options of produce mean.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backend/producer.h"
#include "engine/consume/group_options.h"
#include "engine/consume/record_filter.h"
#include "engine/files/file_options.h"
#include "engine/files/file_text.h"
#include "engine/programs/cursor/cursor_command.h"
#include "format/text_decoder.h"

namespace spool {

struct ProduceOptions : FileOptions {
  std::optional<std::string> topic;
  std::optional<std::string> dead_letter;
  ShapeOptions shape;
  bool live_pipe =
      false;  ///< -f on standard input: a pause ends a record of --record-start, or a run
  std::vector<std::string> values;  ///< records that are given by --value
  bool read_input = true;
  bool one_tombstone = false;
  std::optional<std::int64_t> count;
  bool tee = false;
  bool report = false;
  std::string report_format = "%p %o";
  ProducerOptions producer;
  GroupOptions program;                ///< --exec and its options
  std::optional<RecordFilter> filter;  ///< --where and --grep
  std::string program_delimiter;       ///< ends each record for the program
  std::vector<std::string> command;    ///< with a transaction: whose output is the input
  std::optional<CursorOptions> cursor;
  bool only_plain_options = false;  ///< see OptionTraits::plain
  bool unpacks = true;  ///< named files are decompressed; some framings take bytes as they are
  bool previews_resume = false;  ///< --dry-run has taken --resume away

  [[nodiscard]] bool tracks_files() const { return resume || previews_resume || follow; }
  /// Whether the time is taken from the text of the input, before filters and programs.
  [[nodiscard]] bool times_input() const {
    return shape.timestamp_format && !shape.timestamp_from && !times_results;
  }
  /// Whether each line is a value and nothing else is to be looked at.
  [[nodiscard]] bool plain_lines() const {
    return only_plain_options && framing.delimiter.size() == 1 && !chooses_singly();
  }
  /// Whether records without a key change their partition each time.
  [[nodiscard]] bool chooses_singly() const {
    const PartitionerKind kind = producer.partitioner.value_or(producer.default_partitioner);
    return kind == PartitionerKind::kRoundRobin || kind == PartitionerKind::kRandom;
  }
  /// Lines are taken for UTF-16 only in `named` files.
  [[nodiscard]] TextDecoder::Options decoding(const Framer& framer, bool named) const {
    using Utf16 = TextDecoder::Utf16;
    const Utf16 utf16 = framer.transcodes() ? Utf16::kByMarkOrZeros
                        : unpacks && named  ? Utf16::kByMark
                                            : Utf16::kNever;
    return {utf16, encoding};
  }
  [[nodiscard]] FileText::Decoding file_decoding(const Framer& framer) const {
    return {unpacks, decoding(framer, true), pipes_archives};
  }
  /// With --pipe the input is lines, and `framing` is for the command's output.
  [[nodiscard]] FileOptions of_input() const {
    FileOptions out = static_cast<const FileOptions&>(*this);
    if (!piped) return out;
    out.pipes_table = framing.mode == FramingOptions::Mode::kCsv && framing.csv.has_header;
    out.framing = {};
    out.framing.skip_lines = framing.skip_lines;
    out.framing.on_bad = framing.on_bad;
    out.framing.bad_hint =
        program.batched || live_pipe
            ? "raise --max-record-bytes, or leave out such lines with --on-bad skip"
            : "for a finished file add --complete, or leave out such lines with --on-bad skip";
    out.framing.record_bytes_max = std::max(out.framing.record_bytes_max, framing.record_bytes_max);
    return out;
  }
};

}  // namespace spool
