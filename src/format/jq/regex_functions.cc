/// The functions with regular expressions.

#include <array>

#include <fmt/format.h>

#include "base/perl_regex.h"
#include "format/jq/eval.h"
#include "format/jq/field_watch.h"
#include "format/jq/json_text.h"

namespace spool::jq {
namespace {

Result<PerlRegex> compile_regex(std::string_view pattern, std::string_view flags) {
  std::string modes;
  for (const char flag : flags) {
    if (std::string_view("gixnsp").find(flag) == std::string_view::npos)
      return fail(Errc::kUsage, "the flags are g, i, x, n, s and p");
    if (flag == 'i' || flag == 'x' || flag == 'p') modes += flag == 'p' ? 's' : flag;
  }
  return PerlRegex::compile(pattern, modes);
}

/// Null after an error.
std::shared_ptr<const PerlRegex> cached_regex(Run& run, std::string_view pattern,
                                              std::string_view flags) {
  constexpr std::size_t kCachedBytesMax = std::size_t{256} << 10;
  constexpr std::size_t kEntryBytes = 64;
  thread_local std::unordered_map<std::string, std::shared_ptr<const PerlRegex>> cache;
  thread_local std::size_t cached_bytes = 0;
  thread_local std::string key;
  key.assign(flags).append(1, '\0').append(pattern);
  if (const auto known = cache.find(key); known != cache.end()) return known->second;
  run.step(key.size() + kEntryBytes);
  auto compiled = compile_regex(pattern, flags);
  if (!compiled) {
    run.raise_quoting(run.string(fmt::format("{}(): {}", run.function, compiled.error().summary())),
                      fmt::format("{}(): the pattern or its flags are not valid", run.function));
    return nullptr;
  }
  if (cached_bytes > kCachedBytesMax) cache.clear();
  cached_bytes = (cache.empty() ? 0 : cached_bytes) + key.size() + kEntryBytes;
  return cache[key] = std::make_shared<const PerlRegex>(std::move(*compiled));
}

/// Goes through the matches in a call's input.
class Matches {
 public:
  Matches(const Call& c, const Value& pattern, const Value& flags, bool global) : run_(c.run) {
    run_.function = c.node.name;
    text = valid_utf8(run_, run_.text_of(c.input()));
    const std::string_view letters = flags.is(Kind::kNull) ? "" : run_.text_of(flags);
    global_ = global || letters.find('g') != letters.npos;
    not_empty_ = letters.find('n') != letters.npos;
    regex_ = cached_regex(run_, run_.text_of(pattern), letters);
    const std::size_t count = regex_ ? regex_->group_names().size() : 0;
    groups = {run_.arena.allocate<std::string_view>(count), count};
  }

  [[nodiscard]] bool next() {
    if (from_ > text.size() || run_.error) return false;
    run_.step(groups.size());
    const auto found = regex_->search(text, from_, not_empty_, groups);
    if (!found) throw LimitExceeded{"has a regular expression that backtracks too much"};
    if (!*found) return false;
    from_ = !global_ ? text.npos
                     : std::max(from_ + 1, start() + std::max<std::size_t>(groups[0].size(), 1));
    while (from_ < text.size() && (text[from_] & 0xc0) == 0x80)
      ++from_;
    return true;
  }
  [[nodiscard]] Value group(std::size_t i) const {
    return groups[i].data() != nullptr ? Value::string(groups[i]) : Value();
  }
  /// The text between the last match and this one, or after the last one if `at_end`.
  [[nodiscard]] std::string_view take_gap(bool at_end = false) {
    if (at_end) return text.substr(taken_);
    const std::size_t from = std::exchange(taken_, start() + groups[0].size());
    return text.substr(from, std::max(from, start()) - from);
  }
  /// The result of capture().
  [[nodiscard]] Value named_groups() const {
    List<Member> out(run_.arena, groups.size() - 1);
    for (std::size_t i = 1; i < groups.size(); ++i)
      if (const Value name = name_of(i); name.truthy()) out.add({name, group(i)});
    return Value::object(out.all());
  }
  /// The result of match(), or one of its captures.
  [[nodiscard]] Value details(std::size_t i = 0) {
    List<Value> captures(run_.arena, 0);
    for (std::size_t k = 1; i == 0 && k < groups.size(); ++k)
      captures.add(details(k));
    return run_.object(
        {{"offset", group(i).truthy() ? characters_before(start(i)) : Value::number(-1)},
         {"length", Value::number(count_characters(groups[i]))},
         {"string", group(i)},
         {i == 0 ? "captures" : "name", i == 0 ? Value::array(captures.all()) : name_of(i)}});
  }

  std::string_view text;
  std::span<std::string_view> groups;  ///< the first is the whole match

 private:
  [[nodiscard]] std::size_t start(std::size_t i = 0) const {
    return static_cast<std::size_t>(groups[i].data() - text.data());
  }
  [[nodiscard]] Value name_of(std::size_t i) const {
    const std::string& name = regex_->group_names()[i];
    return name.empty() ? Value() : run_.string(name);
  }
  /// Counts from the last position that it was asked for.
  [[nodiscard]] Value characters_before(std::size_t at) {
    const std::size_t low = std::min(at, counted_);
    const std::size_t between = count_characters(text.substr(low, std::max(at, counted_) - low));
    characters_ = at < std::exchange(counted_, at) ? characters_ - between : characters_ + between;
    return Value::number(characters_);
  }

  Run& run_;
  std::shared_ptr<const PerlRegex> regex_;
  bool global_ = false;
  bool not_empty_ = false;
  std::size_t from_ = 0;
  std::size_t taken_ = 0;
  std::size_t counted_ = 0;
  std::size_t characters_ = 0;
};

/// Where the flags are among the arguments, if they are given.
std::size_t flags_position(std::string_view function) {
  return function.ends_with("sub") ? 2 : 1;
}

template <bool (*Use)(const Call&, Matches&), bool Global = false>
bool with_matches(const Call& c) {
  return c.values(0, [&](Value pattern) {
    const auto search = [&](const Value& flags) {
      Matches matches(c, pattern, flags, Global);
      return !c.run.error && Use(c, matches);
    };
    if (const std::size_t at = flags_position(c.node.name); at < c.node.operands.size())
      return c.values(at, search);
    if (!pattern.is(Kind::kArray) || pattern.size == 0) return search({});
    const auto both = pattern.items();
    pattern = both[0];
    return search(both.size() > 1 ? both[1] : Value());
  });
}

bool give_test(const Call& c, Matches& m) {
  return c.give(Value::boolean(m.next()));
}

bool give_matches(const Call& c, Matches& m) {
  bool missed = !m.text.empty();
  for (; m.next(); missed = false) {
    if (c.node.watched != nullptr) note_presence(c.run, *c.node.watched, true);
    if (!c.give(c.node.name == "match" ? m.details() : m.named_groups())) return false;
  }
  if (missed) {
    if (c.node.watched != nullptr) note_presence(c.run, *c.node.watched, false);
    if (!c.run.program->missed_capture) c.run.program->missed_capture = true;
  }
  return true;
}

bool give_scanned(const Call& c, Matches& m) {
  while (m.next()) {
    List<Value> groups(c.run.arena, m.groups.size() - 1);
    for (std::size_t i = 1; i < m.groups.size(); ++i)
      groups.add(m.group(i));
    if (!c.give(groups.size() > 0 ? Value::array(groups.all()) : m.group(0))) return false;
  }
  return true;
}

bool give_gaps(const Call& c, Matches& m) {
  while (m.next())
    if (!c.give(Value::string(m.take_gap()))) return false;
  return c.give(Value::string(m.take_gap(true)));
}

/// The Nth result has the Nth replacement of each match.
bool give_replaced(const Call& c, Matches& m) {
  std::vector<std::string> texts;
  while (m.next()) {
    const std::string_view gap = m.take_gap();
    std::size_t n = 0;
    const bool done = c.values(1, m.named_groups(), [&](const Value& replacement) {
      c.run.function = c.node.name;
      c.run.arena.charge(sizeof(std::string) + gap.size() + replacement.size);
      if (n == texts.size()) texts.emplace_back();
      texts[n++].append(gap).append(replacement.is(Kind::kNull) ? "" : c.run.text_of(replacement));
      return !c.run.error;
    });
    if (!done) return false;
  }
  if (texts.empty()) return c.give(c.input());
  return std::ranges::all_of(texts, [&](std::string& text) {
    return c.give(c.run.string(text.append(m.take_gap(true))));
  });
}

// clang-format off
constexpr auto kRegexFunctions = std::to_array<Builtin>({
    {"test", 1, with_matches<give_test>}, {"test", 2, with_matches<give_test>},
    {"match", 1, with_matches<give_matches>}, {"match", 2, with_matches<give_matches>},
    {"capture", 1, with_matches<give_matches>}, {"capture", 2, with_matches<give_matches>},
    {"scan", 1, with_matches<give_scanned, true>}, {"scan", 2, with_matches<give_scanned, true>},
    {"splits", 1, with_matches<give_gaps, true>}, {"splits", 2, with_matches<give_gaps, true>},
    {"split", 2, "a as $pattern | b as $flags | [splits($pattern; $flags)]"},
    {"sub", 2, with_matches<give_replaced>}, {"sub", 3, with_matches<give_replaced>},
    {"gsub", 2, with_matches<give_replaced, true>}, {"gsub", 3, with_matches<give_replaced, true>},
});
// clang-format on

}  // namespace

std::span<const Builtin> regex_functions() {
  return kRegexFunctions;
}

Result<void> check_regex(std::string_view function, std::span<Node* const> arguments) {
  const auto literal = [&](std::size_t i) {
    return i < arguments.size() && arguments[i]->literal.is(Kind::kString)
               ? arguments[i]->literal.text()
               : "";
  };
  TRY(compile_regex(literal(0), literal(flags_position(function))));
  return {};
}

}  // namespace spool::jq
