#pragma once
/// Validates JSON objects and finds some of their fields, by replaying what JsonScanner has
/// accepted.
///
/// A text is a series of values with gaps between them, such as `},"price":`. A place is a path
/// without its array indexes, so it determines which brackets are open. A gap that was valid after
/// one place is therefore always valid there, and always leads to the same next place. So each
/// place remembers its gaps, and scan() compares their bytes and reads only the values between
/// them. Optional fields are further gaps of a place, and an array is a gap that leads back.

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace spool {

/// It is not thread-safe.
class JsonShapes {
 public:
  JsonShapes();
  ~JsonShapes();

  enum class Token : std::uint8_t {
    kString,
    kNumber,
    kWord,     ///< true, false or null
    kBracket,  ///< the start of an object or array
    kNothing,
    kEnd,
    kEscapedString,
  };
  struct Field {
    const char* at = nullptr;  ///< It is null if the text lacks the field. A string has no quotes.
    std::uint32_t size = 0;
    Token token = Token::kNothing;
  };
  using Id = std::uint32_t;
  static constexpr Id kRoot = 1;

  /// Makes each later scan() find the member `name` of the field `parent`.
  [[nodiscard]] Id want(Id parent, std::string_view name);
  /// Returns true only for a valid object. After false, the caller needs a parser: the text may
  /// also have too many new names. See json_tokens.h for the padding.
  [[nodiscard]] bool scan(std::string_view padded) {
    return replay(padded) || (learn(padded) && replay(padded));
  }
  /// Scans without learning, so it accepts only names that were in the texts given to learn().
  [[nodiscard]] bool replay(std::string_view padded);
  /// Returns true if replay() now accepts the text. It may keep some gaps of a valid text anyway.
  bool learn(std::string_view padded);
  /// Returns the last occurrence of a field. If that is before the last one of its parent, it
  /// belongs to a repeated name, and does not count.
  [[nodiscard]] const Field& operator[](Id id) const { return fields_[id]; }
  [[nodiscard]] const std::vector<Field>& fields() const { return fields_; }
  /// Puts back a copy of fields(). Returns false if want() has added one since.
  [[nodiscard]] bool restore(const std::vector<Field>& saved) {
    if (saved.size() != fields_.size()) return false;
    std::ranges::copy(saved, fields_.begin());
    return true;
  }
  /// Returns how many gaps the last scan() has tried in vain.
  [[nodiscard]] std::size_t misses() const { return misses_; }
  /// Makes room for other shapes, if there is none.
  void forget_if_full();

 private:
  struct Step;
  struct Place;
  struct Learned;
  class Learner;
  void forget();

  std::map<std::pair<Id, std::string>, Id> wanted_;
  std::vector<Field> fields_{kRoot + 1};  ///< The first receives all unwanted values.
  std::unique_ptr<Learned> learned_;
  const Step* start_ = nullptr;
  std::size_t misses_ = 0;
};

}  // namespace spool
