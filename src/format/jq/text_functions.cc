/// The functions on strings, the conversions, and the @ formats.

#include <array>

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/percent_encoding.h"
#include "base/shared_library.h"
#include "format/cell_type.h"
#include "format/escapes.h"
#include "format/jq/eval.h"
#include "format/jq/json_text.h"
#include "format/jq/operators.h"
#include "format/jq/variables.h"

namespace spool::jq {
namespace {

Value to_json(Run& run, const Value& in, Arguments = nullptr) {
  std::string text;
  append_json(run, in, Spelling::kNumbers, text);
  return run.string(text);
}

/// The result has no schema type, so that it concatenates.
Value to_text(Run& run, const Value& in, Arguments = nullptr) {
  return in.is(Kind::kString) ? Value::of(in.kind, in.text(), in.form) : to_json(run, in);
}

Value unreadable(Run& run, const Value& in) {
  return run.raise_quoting(run.string(fmt::format("cannot apply {} to the string {}", run.function,
                                                  in_quotes(run.text_of(in)))),
                           fmt::format("cannot apply {} to a string of that form", run.function));
}

Value from_json(Run& run, const Value& in, Arguments) {
  const std::string_view text = run.text_of(in);
  if (const auto known = parsed_variable(text)) return *known;
  const auto value = parse_json(text, run.arena);
  return value ? *value : unreadable(run, in);
}

Value to_number(Run& run, const Value& in, Arguments) {
  if (in.is(Kind::kNumber)) return in;
  std::string json;
  if (!append_json_number(run.text_of(in), json)) return unreadable(run, in);
  return Value::of(Kind::kNumber, run.arena.copy(json), Form::kWritten);
}

Value to_boolean(Run& run, const Value& in, Arguments) {
  if (in.is(Kind::kTrue) || in.is(Kind::kFalse)) return in;
  const std::string_view text = run.text_of(in);
  return text == "true" || text == "false" ? Value::boolean(text == "true") : unreadable(run, in);
}

template <char From, char To>
Value change_case(Run& run, const Value& in, Arguments) {
  const std::string_view text = run.text_of(in);
  char* const out = run.arena.allocate<char>(text.size());
  std::ranges::transform(text, out, [](char c) {
    return c >= From && c <= From + ('z' - 'a') ? static_cast<char>(c - From + To) : c;
  });
  return Value::string({out, text.size()});
}

/// Removes what Unicode calls White_Space.
template <bool Left, bool Right>
Value trim(Run& run, const Value& in, Arguments) {
  constexpr std::u32string_view kSpaces =
      U" \t\n\v\f\r\x85\xa0\x1680\x2028\x2029\x202f\x205f\x3000";
  const std::string_view text = run.text_of(in);
  std::size_t start = Left ? text.size() : 0;
  std::size_t end = Right ? 0 : text.size();
  for (std::string_view rest = text; !rest.empty();) {
    const std::size_t at = text.size() - rest.size();
    const char32_t c = take_utf8(rest);
    if (kSpaces.find(c) != kSpaces.npos || (c >= 0x2000 && c <= 0x200a)) continue;
    start = std::min(start, at);
    end = std::max(end, text.size() - rest.size());
  }
  return Value::string(text.substr(start, std::max(start, end) - start));
}

Value explode(Run& run, const Value& in, Arguments) {
  List<Value> out(run.arena);
  for (std::string_view rest = run.text_of(in); !rest.empty();)
    out.add(Value::number(take_utf8(rest)));
  return Value::array(out.all());
}

Value implode(Run& run, const Value& in, Arguments) {
  std::string out;
  for (const Value& item : run.array_of(in)) {
    const long double code = run.number_of(item);
    const bool valid = (code > -1 && code < 0xd800) || (code >= 0xe000 && code < 0x110000);
    append_utf8(valid ? static_cast<char32_t>(code) : kReplacementCharacter, out);
  }
  return run.string(out);
}

Value indices(Run& run, const Value& in, Arguments part) {
  if (Value item = *part; in.is(Kind::kArray) && !item.is(Kind::kArray))
    return index(run, in, Value::array({&item, 1}));
  if (!in.is(Kind::kString) || !part->is(Kind::kString)) return index(run, in, *part);
  const std::string_view text = run.text_of(in);
  List<Value> out(run.arena);
  std::size_t characters = 0;
  for (std::size_t last = 0, at = find_text(text, part->text()); part->size > 0 && at != text.npos;
       at = find_text(text, run.text_of(*part), at + 1)) {
    characters += count_characters(text.substr(last, at - last));
    out.add(Value::number(characters));
    last = at;
  }
  return Value::array(out.all());
}

/// How the scalars of a list are written.
struct RowFormat {
  std::string_view separator = {};
  std::string_view quote = {};    ///< around a string
  std::string_view special = {};  ///< in a string, each of these becomes its replacement
  std::array<std::string_view, 5> replacements = {};
  std::string_view null = {};
};

Value format_row(Run& run, std::span<const Value> cells, const RowFormat& format) {
  std::string out;
  for (const Value& cell : cells) {
    run.arena.check(out.size());
    if (cell.is_container()) return run.wrong_type(cell);
    if (&cell != cells.data()) out += format.separator;
    if (!cell.is(Kind::kString)) {
      out += cell.is(Kind::kNull) ? format.null : to_json(run, cell).text();
      continue;
    }
    out += format.quote;
    for (const char c : run.text_of(cell)) {
      const std::size_t i = format.special.find(c);
      i == std::string_view::npos ? out += c : out += format.replacements[i];
    }
    out += format.quote;
  }
  return run.string(out);
}

Value encode_uri(Run& run, const Value& in, Arguments) {
  return run.string(percent_encode(to_text(run, in).text()));
}

Value decode_uri(Run& run, const Value& in, Arguments) {
  const std::string_view text = to_text(run, in).text();
  std::string out;
  for (std::size_t at = 0; at < text.size(); at += text[at] == '%' ? 3U : 1U) {
    if (text[at] != '%')
      out += text[at];
    else if (at + 3 > text.size() || !decode_hex(text.substr(at + 1, 2), out))
      return unreadable(run, in);
  }
  return run.string(out);
}

Value base64_decoded(Run& run, const Value& in, Arguments) {
  std::string text(run.text_of(to_text(run, in)));
  text.resize(std::min(text.find('='), text.size()));
  const std::size_t digits = text.size();
  // Whole groups, because the decoder would refuse stray bits in the last one.
  text.resize((digits + 3) / 4 * 4, 'A');
  std::string out;
  if (digits % 4 == 1 || !decode_base64(text, Padding::kRaw, out)) return unreadable(run, in);
  return run.string(std::string_view(out).substr(0, digits * 3 / 4));
}

using Sha256 = unsigned char*(const unsigned char* data, std::size_t bytes, unsigned char* digest);

const Result<Sha256*>& sha256_function() {
  static const auto loaded = []() -> Result<Sha256*> {
    TRY_ASSIGN(SharedLibrary library,
               SharedLibrary::open("libssl.so.3", "OpenSSL, which sha256 needs", "libssl3"));
    Sha256* function = nullptr;
    library.find("SHA256", function);
    TRY(library.found_all());
    return function;
  }();
  return loaded;
}

Value hash_sha256(Run& run, const Value& in, Arguments) {
  const std::string_view text = run.text_of(in);
  std::array<unsigned char, 32> digest{};
  if ((*sha256_function())(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
                           digest.data()) == nullptr)
    return run.raise("OpenSSL does not provide SHA-256");
  std::string hex;
  append_hex({reinterpret_cast<const char*>(digest.data()), digest.size()}, hex);
  return run.string(hex);
}

// clang-format off
constexpr auto kTextFunctions = std::to_array<Builtin>({
    {"tostring", 0, to_text}, {"@text", 0, to_text}, {"tojson", 0, to_json}, {"@json", 0, to_json},
    {"fromjson", 0, from_json}, {"tonumber", 0, to_number}, {"toboolean", 0, to_boolean},
    {"ascii_downcase", 0, change_case<'A', 'a'>}, {"ascii_upcase", 0, change_case<'a', 'A'>},
    {"explode", 0, explode}, {"implode", 0, implode},
    {"utf8bytelength", 0, [](Run& run, const Value& in, Arguments) {
       return Value::number(run.text_of(in).size());
     }},
    {"startswith", 1, [](Run& run, const Value& in, Arguments part) {
       return Value::boolean(run.text_of(in).starts_with(run.text_of(*part)));
     }},
    {"endswith", 1, [](Run& run, const Value& in, Arguments part) {
       return Value::boolean(run.text_of(in).ends_with(run.text_of(*part)));
     }},
    {"trim", 0, trim<true, true>}, {"ltrim", 0, trim<true, false>}, {"rtrim", 0, trim<false, true>},
    {"ltrimstr", 1, "a as $s | select(startswith($s)) |= .[$s | length:]"},
    {"rtrimstr", 1, "a as $s | select(endswith($s)) |= .[:length - ($s | length)]"},
    {"trimstr", 1, "a as $s | ltrimstr($s) | rtrimstr($s)"},
    {"indices", 1, indices}, {"index", 1, "indices(a)[0]"}, {"rindex", 1, "indices(a)[-1]"},
    {"split", 1, [](Run& run, const Value& in, Arguments separator) {
       return split_text(run, run.text_of(in), run.text_of(*separator));
     }},
    {"join", 1, [](Run& run, const Value& in, Arguments separator) {
       const bool separates = in.size > 1 && !separator->is(Kind::kNull);
       return format_row(run, run.children_of(in), {separates ? run.text_of(*separator) : ""});
     }},
    {"@csv", 0, [](Run& run, const Value& in, Arguments) {
       return format_row(run, run.array_of(in), {",", "\"", "\"", {"\"\""}});
     }},
    {"@tsv", 0, [](Run& run, const Value& in, Arguments) {
       return format_row(run, run.array_of(in),
                         {"\t", "", "\t\r\n\\", {"\\t", "\\r", "\\n", "\\\\"}});
     }},
    {"@sh", 0, [](Run& run, const Value& in, Arguments) {
       return format_row(run, in.is(Kind::kArray) ? run.array_of(in) : std::span(&in, 1),
                         {" ", "'", "'", {"'\\''"}, "null"});
     }},
    {"@html", 0, [](Run& run, const Value& in, Arguments) {
       return format_row(run, std::array{to_text(run, in)},
                         {"", "", "<>&'\"", {"&lt;", "&gt;", "&amp;", "&apos;", "&quot;"}});
     }},
    {"@uri", 0, encode_uri}, {"@urid", 0, decode_uri},
    {"@base64", 0, [](Run& run, const Value& in, Arguments) {
       return run.string(to_base64(to_text(run, in).text()));
     }},
    {"@base64d", 0, base64_decoded}, {"sha256", 0, hash_sha256},
});
// clang-format on

}  // namespace

Result<void> load_sha256() {
  if (!sha256_function()) return fail(sha256_function().error());
  return {};
}

std::span<const Builtin> text_functions() {
  return kTextFunctions;
}

}  // namespace spool::jq
