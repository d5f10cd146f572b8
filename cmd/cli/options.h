#pragma once
/// Parses a command line by the declared options.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/reporter.h"
#include "base/result.h"
#include "cli/admin_options.h"
#include "cli/record_options.h"
#include "format/values.h"

namespace spool {

/// The long name of a declared option. A literal that is none does not compile.
class OptionName : public std::string_view {
 public:
  constexpr OptionName() = default;
  constexpr OptionName(const OptionDef& option) : std::string_view(option.name) {}
  consteval OptionName(const char* name) : std::string_view(name) {
    namespace d = declared;
    // "--" has the words after it, and "--help" tells that spelling from -h.
    if (*this == "--" || *this == "--help") return;
    for (const auto table : std::initializer_list<std::span<const OptionDef>>{
             d::kCommon, d::kProduce, d::kConsume, d::kReplay, d::kTopics, d::kGroups,
             d::kResetOffsets, d::kServe, d::kServeUsers, d::kServeAcls, d::kServeQuotas})
      for (const OptionDef& option : table)
        if (option.name == *this) return;
    no_option_has_this_name();
  }

 private:
  static void no_option_has_this_name();
};
using OptionNames = std::initializer_list<OptionName>;

[[nodiscard]] inline bool takes_value(const OptionDef& o) {
  return o.kind != OptionKind::kFlag && o.kind != OptionKind::kOptional;
}

struct CommandDef {
  std::string_view name;
  std::string_view synopsis;  ///< behind the name
  std::string_view summary;
  std::span<const OptionDef> options;
};

/// The options that every command takes.
[[nodiscard]] std::span<const OptionDef> common_options();
/// All commands of this program, in the order of help.
[[nodiscard]] std::span<const CommandDef> commands();
[[nodiscard]] const CommandDef* find_command(std::string_view name);

/// The command's options among blank separated names, in their order.
[[nodiscard]] std::vector<const OptionDef*> options_named(const CommandDef& command,
                                                          std::string_view names);

/// What was typed, checked against the table.
class Args {
 public:
  [[nodiscard]] bool has(OptionName name) const { return values_.contains(name); }
  /// The last value, or nullopt when the option was not given.
  [[nodiscard]] std::optional<std::string> value(OptionName name) const;
  /// All values in order.
  [[nodiscard]] std::vector<std::string> list(OptionName name) const;
  /// All values of a repeatable option, separated by commas.
  [[nodiscard]] std::optional<std::string> joined(OptionName name) const;
  /// Of a file that an option stands for. It was read once, so it may be a pipe.
  [[nodiscard]] const std::string& contents(const std::string& file) const {
    return contents_.at(file);
  }
  [[nodiscard]] const std::vector<std::string>& words() const { return words_; }
  /// How a message names the option: "--pipe" or "-n (--tail)", as it was typed.
  [[nodiscard]] std::string typed(OptionName name) const;
  /// What was parsed from the option's value. An error then names the option.
  template <class T>
  [[nodiscard]] Result<T> named(OptionName name, Result<T> parsed) const {
    if (!parsed) return fail(parsed.error().at(typed(name)));
    return parsed;
  }
  /// For each value that a later one has replaced, or that looks like an option.
  [[nodiscard]] const std::vector<Diagnostic>& advice() const { return advice_; }

 private:
  friend Result<Args> parse_options(const CommandDef& command,
                                    const std::vector<std::string>& args);
  std::map<std::string, std::vector<std::string>, std::less<>> values_;
  std::map<std::string, std::string> contents_;
  std::vector<std::string> words_;
  std::map<std::string_view, std::string> typed_;
  std::vector<Diagnostic> advice_;
};

/// Finds the command word; options may stand before it. `rest` is all the others, in order. An
/// empty command means that there was none.
struct CommandLine {
  std::string command;
  std::vector<std::string> rest;
};
[[nodiscard]] CommandLine split_command(const std::vector<std::string>& args);

/// How a word that begins with a dash reads against the table.
struct OptionWord {
  std::size_t takes = 1;               ///< itself, and the words of its value
  std::string unknown;                 ///< the part that the table does not know
  std::vector<const OptionDef*> defs;  ///< the letters, or the one long name; only the last
                                       ///< one can have a value
  bool is_long = false;
  std::optional<std::string> attached;  ///< the value, where it is in the word
};
/// Against the options of one command, or of all when there is none.
[[nodiscard]] OptionWord read_option_word(const CommandDef* command, const std::string& word);

/// "-" is a word, not an option.
[[nodiscard]] bool is_option(std::string_view word);

/// Errc::kUsage names the option.
[[nodiscard]] Result<Args> parse_options(const CommandDef& command,
                                         const std::vector<std::string>& args);

/// Text of --help for one command, and for the program.
[[nodiscard]] std::string command_help(const CommandDef& command);
[[nodiscard]] std::string program_help();
/// The part of it that names the commands.
[[nodiscard]] std::string command_list();

/// Errc::kUsage when more than one of these were given.
[[nodiscard]] Result<void> exclusive(const Args& args, OptionNames names);
/// Reads the file that an option names, once and in order, so that it may be a pipe. Errc::kUsage.
[[nodiscard]] Result<std::string> read_option_file(std::string_view option, const std::string& path,
                                                   std::size_t mebibytes_max);

/// Errc::kUsage for a declared conflict, or if an option lacks one that it needs.
[[nodiscard]] Result<void> check_combination(const CommandDef& command, const Args& args);

/// The expression, followed by each --arg and --argjson that it names.
[[nodiscard]] std::string with_variables(const Args& args, const std::string& expression);
/// For a hint: " --arg NAME TEXT" for each pair.
[[nodiscard]] std::string pairs_as_typed(const Args& args, const OptionDef& option);
/// "NAME=VALUE\n" for each value that counts; empty if the option was not given.
[[nodiscard]] std::string option_text(const Args& args, const OptionDef& option);
/// The options with that role. Resume files have checksums of their texts, so those that released
/// versions knew come in the `saved_order`, and all others after them by name.
[[nodiscard]] std::vector<const OptionDef*> options_with_role(std::string_view command,
                                                              JobRole role,
                                                              OptionNames saved_order);

}  // namespace spool
