#include "format/shapes/json_shapes.h"

#include <deque>

#include "format/json_scanner.h"
#include "format/json_string.h"
#include "format/shapes/json_tokens.h"

namespace spool {
namespace {

// These bound the memory to about 4 MB, and the search at one place.
constexpr std::size_t kShapeStepsMax = 4096;
constexpr std::size_t kShapePlacesMax = 4096;  ///< A gap opens a place for each of its brackets.
constexpr std::size_t kShapeGapBytesMax = 256;
constexpr std::size_t kShapeChoicesMax = 48;
constexpr std::size_t kShapeDepthMax = 64;

/// The end of the \u escape whose `u` is at `at`, with the other half of a pair; or null.
const char* unicode_escape_end(const char* at) {
  const std::int32_t unit = code_unit({at, 5}, 1);
  if (unit < 0 || unit >> 10 == 0x37) return nullptr;
  if (unit >> 10 != 0x36) return at + 5;
  const bool is_paired = at[5] == '\\' && at[6] == 'u' && code_unit({at, 11}, 7) >> 10 == 0x37;
  return is_paired ? at + 11 : nullptr;
}

struct StringRest {
  const char* quote = nullptr;  ///< It is null if the string is invalid.
  bool has_escape = false;
  bool is_ascii = true;
};

/// Validates the rest of a string but for its UTF-8, in blocks, with no branch for a usual escape.
[[gnu::noinline]] StringRest read_string_rest(const char* at) {
  constexpr std::uint64_t kOdd = 0xaaaaaaaaaaaaaaaa;
  std::uint64_t escapes = 0;
  std::uint64_t non_ascii = 0;
  const char* checked = at;  // The \u escapes before this are valid.
  for (std::uint64_t carry = 0;; at += 64) {
    std::uint64_t quotes = 0;
    std::uint64_t backslashes = 0;
    std::uint64_t controls = 0;
    std::uint64_t letters = 0;
    std::uint64_t highs = 0;
    for (unsigned i = 0; i < 64; i += 16) {
      const ByteVector v = load_vector(at + i);
      quotes |= std::uint64_t{high_bits(v == '"')} << i;
      backslashes |= std::uint64_t{high_bits(v == '\\')} << i;
      controls |= std::uint64_t{high_bits(v < ' ')} << i;
      letters |= std::uint64_t{high_bits((v == 'n') | (v == 't') | (v == 'r') | (v == '/'))} << i;
      highs |= std::uint64_t{high_bits(v)} << i;
    }
    // The subtraction marks every second byte of each run of backslashes.
    const std::uint64_t starts = backslashes & ~carry;
    const std::uint64_t marks = ((starts << 1 | kOdd) - starts) ^ kOdd;
    const std::uint64_t escaped = marks ^ (backslashes | carry);
    carry = (marks & backslashes) >> 63;
    const std::uint64_t stops = (quotes & ~escaped) | controls;
    const std::uint64_t before_stop = (stops - 1) & ~stops;
    const std::uint64_t inside = escaped & before_stop;
    escapes |= inside;
    non_ascii |= highs & before_stop;
    for (auto rare = inside & ~(quotes | backslashes | letters); rare != 0; rare &= rare - 1) {
      const char* const letter = at + std::countr_zero(rare);
      if (letter < checked || *letter == 'b' || *letter == 'f') continue;
      if (*letter != 'u' || (checked = unicode_escape_end(letter)) == nullptr) return {};
    }
    if (stops == 0) continue;
    at += std::countr_zero(stops);
    return {*at == '"' ? at : nullptr, escapes != 0, non_ascii == 0};
  }
}

/// The end of true, false or null, or else null. Which of them it is costs no branch.
[[gnu::always_inline]] inline const char* json_word_end(const char* at) {
  const auto is = [at](std::size_t from, const char* four) -> unsigned {
    return std::memcmp(at + from, four, 4) == 0;
  };
  const unsigned is_false = is(0, "fals") & is(1, "alse");
  return (is(0, "true") | is(0, "null") | is_false) != 0 ? at + 4 + is_false : nullptr;
}

}  // namespace

/// A gap, and the value that follows it.
struct alignas(64) JsonShapes::Step {
  static constexpr std::uint32_t kUnused = 1U << 16;

  ByteVector head{};                ///< the first bytes of the gap
  std::uint32_t checked = kUnused;  ///< a bit for each of them; no text matches kUnused
  std::uint32_t size = 0;
  const char* gap = nullptr;
  const Step* next = nullptr;  ///< the first step of the following place
  Step* other = nullptr;       ///< the next step of the same place
  Field* field = nullptr;
  Token token = Token::kNothing;

  [[nodiscard, gnu::always_inline]] bool matches(const char* at) const {
    if ((~high_bits(load_vector(at) == head) & checked) != 0) return false;
    if (size <= sizeof head) return true;
    // No gap has a zero byte, so this stops within the padding.
    for (std::size_t i = sizeof head;; i += sizeof head) {
      const std::size_t from = std::min(i, size - sizeof head);
      if (high_bits(load_vector(at + from) == load_vector(gap + from)) != 0xffff) return false;
      if (from + sizeof head == size) return true;
    }
  }
};

struct JsonShapes::Place {
  Step after;  ///< the first step after a whole value
  Id id = 0;
  Step* in_object = nullptr;  ///< For a wanted field, these follow its opening bracket.
  Step* in_array = nullptr;
  std::map<std::string, Place*, std::less<>> members;  ///< An element has the empty name.
};

struct JsonShapes::Learned {
  Step start;
  std::deque<Place> places;
  std::deque<Step> steps;
  std::deque<std::string> gaps;
  bool is_full = false;
};

/// Adds the missing steps of one valid text. It knows no grammar, and only follows the tokens.
class JsonShapes::Learner {
 public:
  Learner(JsonShapes& shapes, std::string_view text)
      : shapes_(shapes), all_(*shapes.learned_), text_(text) {}

  [[nodiscard]] bool run() {
    std::vector<std::pair<JsonToken, std::string_view>> tokens;
    JsonScanner scanner(text_, [&](JsonToken kind, std::string_view token) {
      if (kind != JsonToken::kBlanks) tokens.emplace_back(kind, token);
    });
    if (!scanner.whole()) return false;
    for (const auto& [kind, token] : tokens)
      if (!all_.is_full) take(kind, token);
    add_step(text_.data() + text_.size(), Token::kEnd, 0, nullptr);
    return !all_.is_full;
  }

 private:
  void take(JsonToken kind, std::string_view token) {
    if (kind == JsonToken::kEmpty) {
      const std::size_t open =
          text_.find_first_of("{[", static_cast<std::size_t>(read_ - text_.data()));
      token = text_.substr(open, text_.find_first_of("}]", open) + 1 - open);
    }
    read_ = token.data() + token.size();
    if (kind == JsonToken::kName) name_ = token;
    if (kind == JsonToken::kClose) open_.pop_back();
    if (kind == JsonToken::kName || kind == JsonToken::kClose || kind == JsonToken::kComma) return;
    Place& place = enter(std::exchange(name_, {}));
    if (kind == JsonToken::kString || kind == JsonToken::kScalar) {
      const bool is_string = kind == JsonToken::kString;
      add_step(token.data() + (is_string ? 1 : 0),
               is_string         ? Token::kString
               : token[0] <= '9' ? Token::kNumber
                                 : Token::kWord,
               place.id, &place.after);
      gap_ = read_;
      return;
    }
    if (place.id > kRoot) {
      Step*& inside = token[0] == '{' ? place.in_object : place.in_array;
      if (inside == nullptr) inside = &all_.steps.emplace_back();
      add_step(token.data() + 1, Token::kBracket, place.id, inside);
    }
    if (kind == JsonToken::kEmpty) return add_step(read_, Token::kNothing, 0, &place.after);
    open_.push_back(&place);
    if (open_.size() > kShapeDepthMax || all_.places.size() > kShapePlacesMax) all_.is_full = true;
  }

  /// `name` has its quotes, and is empty for an element.
  Place& enter(std::string_view name) {
    if (open_.empty()) return all_.places.front();
    Place& parent = *open_.back();
    if (const auto found = parent.members.find(name); found != parent.members.end())
      return *found->second;
    Place& place = all_.places.emplace_back();
    if (name.size() <= kShapeGapBytesMax) parent.members.emplace(name, &place);
    if (parent.id == 0 || name.empty()) return place;
    // unquote_json() loads simdjson, which most jobs never need.
    std::string text(name.substr(1, name.size() - 2));
    if (text.contains('\\')) text = unquote_json(name).value_or("");
    const auto wanted = shapes_.wanted_.find({parent.id, text});
    if (wanted != shapes_.wanted_.end()) place.id = wanted->second;
    return place;
  }

  void add_step(const char* end, Token token, Id id, Step* next) {
    const std::string_view gap(std::exchange(gap_, end), end);
    Step* step = std::exchange(from_, next);
    if (all_.is_full) return;
    std::size_t choices = 0;
    for (; step->checked != Step::kUnused; step = step->other, ++choices) {
      if (step->token == token && gap == std::string_view(step->gap, step->size)) return;
      if (step->other == nullptr) step->other = &all_.steps.emplace_back();
    }
    all_.is_full = choices >= kShapeChoicesMax || gap.size() > kShapeGapBytesMax ||
                   all_.gaps.size() >= kShapeStepsMax;
    if (all_.is_full) return;
    const std::size_t head = std::min(gap.size(), sizeof step->head);
    *step = {load_vector(gap.data()),
             (1U << head) - 1,
             static_cast<std::uint32_t>(gap.size()),
             all_.gaps.emplace_back(gap).data(),
             next,
             nullptr,
             &shapes_.fields_[id],
             token};
  }

  JsonShapes& shapes_;
  Learned& all_;
  const std::string_view text_;
  const char* gap_ = text_.data();   ///< The current gap begins here.
  const char* read_ = text_.data();  ///< The last token ends here.
  Step* from_ = &all_.start;         ///< The current gap belongs to the place of this step.
  std::string_view name_;
  std::vector<Place*> open_;
};

JsonShapes::JsonShapes() {
  forget();
}

JsonShapes::~JsonShapes() = default;

void JsonShapes::forget() {
  learned_ = std::make_unique<Learned>();
  learned_->places.emplace_back().id = kRoot;
  start_ = &learned_->start;
}

void JsonShapes::forget_if_full() {
  if (learned_->is_full) forget();
}

JsonShapes::Id JsonShapes::want(Id parent, std::string_view name) {
  const auto [found, is_new] =
      wanted_.try_emplace({parent, std::string(name)}, static_cast<Id>(fields_.size()));
  if (is_new) {
    fields_.emplace_back();
    forget();
  }
  return found->second;
}

[[gnu::cold]] bool JsonShapes::learn(std::string_view padded) {
  constexpr std::size_t kLearnedBytesMax = std::size_t{256} << 10;
  const std::size_t first = padded.find_first_not_of(" \t\r\n");
  return !learned_->is_full && padded.size() <= kLearnedBytesMax && first != padded.npos &&
         padded[first] == '{' && Learner(*this, padded).run();
}

bool JsonShapes::replay(std::string_view padded) {
  for (Field* field = fields_.data() + kRoot + 1; field < fields_.data() + fields_.size(); ++field)
    field->at = nullptr;
  misses_ = 0;
  bool is_ascii = true;
  const char* at = padded.data();
  for (const Step* step = start_; step != nullptr;) {
    if (!step->matches(at)) {
      ++misses_;
      step = step->other;
      continue;
    }
    const char* value = at + step->size;
    const char* end = nullptr;
    Token token = step->token;
    if (token == Token::kString) {
      end = json_plain_end<true>(value);
      if (*end != '"') [[unlikely]] {
        const StringRest rest = read_string_rest(end);
        if (rest.quote == nullptr) return false;
        end = rest.quote;
        is_ascii &= rest.is_ascii;
        token = rest.has_escape ? Token::kEscapedString : token;
      }
      at = end + 1;
    } else {
      if (token == Token::kNumber) {
        end = json_number_end(value);
      } else if (token == Token::kWord) {
        end = json_word_end(value);
      } else if (token != Token::kEnd) {
        end = value--;  // The gap includes the bracket.
      } else if (value == padded.data() + padded.size()) {
        return is_ascii || is_utf8(padded);
      }
      if (end == nullptr) {
        step = step->other;
        continue;
      }
      at = end;
    }
    *step->field = {value, static_cast<std::uint32_t>(end - value), token};
    step = step->next;
  }
  return false;
}

}  // namespace spool
