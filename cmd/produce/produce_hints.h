#pragma once
/// What produce says about an input that was probably not meant so; never an error.

#include <cstdint>
#include <string_view>

#include "cli/context.h"
#include "engine/sources/files/text_sink.h"
#include "format/framing.h"
#include "produce/produce_options.h"

namespace spool {

/// Before anything is read: that the topic is called like a file, and that input is expected from
/// the terminal.
void hint_before_input(const ProduceOptions& options, const Args& args);

/// For an input that cannot be opened: adds a hint if its name looks like the text of a record.
[[nodiscard]] Error with_value_hint(const ProduceOptions& options, const Error& error);

/// For a topic that exists already: that --config-topic or --partitions do not apply to it.
void hint_if_topic_differs(const ProduceOptions& options, const Args& args, const TopicInfo& topic);

/// With the first buffer of each input: that it is not text, or is indented JSON that is being read
/// as lines. `name` is empty for standard input.
void hint_about_input(const ProduceOptions& options, std::string_view name,
                      std::string_view first_bytes);

/// The running command, with these changes, for one pass over only this file.
[[nodiscard]] std::string command_for_file(const ProduceOptions& options, const Args& args,
                                           const std::string& file,
                                           TextSink::OptionChanges changes);

/// When all is stored: that -k with -Z has ignored its input, that many lines became one record, or
/// that there was no input where the topic is called like a file. `taken`: records.
void hint_after_input(const ProduceOptions& options, const Args& args, const Framer& framer,
                      std::int64_t taken);
inline constexpr std::size_t kColumnsShownMax = 12;
/// At the end: how many records it has stored, and after a success from which `columns`.
void say_stored(Level level, const ProduceOptions& options, const Args& args,
                const RecordCounters& counters, const std::vector<std::string>& columns,
                const std::string& last_hint);
/// After a failure: how many of the `read` records are stored, and in which topics.
void say_counts(Producer& producer, std::int64_t read, bool closing_failed);

}  // namespace spool
