#include "engine/sources/tables/pgoutput.h"

#include <charconv>

#include "base/text_file.h"

namespace spool {
namespace {

/// Reads the fields of a frame. Past its end, they are zero or empty.
class PgoutputFields {
 public:
  explicit PgoutputFields(std::string_view text) : rest_(text) {}

  std::string_view bytes(std::size_t size) {
    is_short_ = is_short_ || size > rest_.size();
    const std::string_view out = rest_.substr(0, size);
    rest_.remove_prefix(out.size());
    return out;
  }
  template <class T>
  T take() {
    std::uint64_t out = 0;
    for (const char c : bytes(sizeof(T)))
      out = out << 8 | static_cast<unsigned char>(c);
    return static_cast<T>(out);
  }
  std::string_view string() {
    const std::string_view out = bytes(rest_.find('\0'));
    take<char>();
    return out;
  }
  [[nodiscard]] bool is_short() const { return is_short_; }
  /// Returns whether the fields have used exactly all of the frame.
  [[nodiscard]] bool is_used_up() const { return !is_short_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool is_short_ = false;
};

bool read_logged_row(PgoutputFields& fields, std::vector<SqlCell>& out) {
  out.clear();
  for (auto count = fields.take<std::uint16_t>(); count > 0; --count) {
    const char kind = fields.take<char>();
    if (kind == 't') {
      out.push_back({fields.bytes(fields.take<std::uint32_t>())});
    } else if (kind == 'u' || kind == 'n') {
      out.push_back({{}, kind == 'u' ? SqlCell::Kind::kUnchanged : SqlCell::Kind::kNull});
    } else {
      return false;
    }
  }
  return true;
}

bool read_logged_change(PgoutputFields& fields, LogMessage& out) {
  using enum LogMessage::Kind;
  out.table = fields.take<std::uint32_t>();
  const char first = fields.take<char>();
  out.has_old = first == 'K' || first == 'O';  // the key alone, or the whole old row
  out.has_new = out.kind != kDelete;
  if (!out.has_old) return first == 'N' && out.has_new && read_logged_row(fields, out.new_row);
  if (out.kind == kInsert || !read_logged_row(fields, out.old_row)) return false;
  return !out.has_new || (fields.take<char>() == 'N' && read_logged_row(fields, out.new_row));
}

void read_logged_relation(PgoutputFields& fields, LogMessage& out) {
  out.table = fields.take<std::uint32_t>();
  fields.string();  // the schema
  fields.string();  // the name
  out.has_full_identity = fields.take<char>() == 'f';
  out.columns.clear();
  for (auto count = fields.take<std::uint16_t>(); count > 0 && !fields.is_short(); --count)
    out.columns.push_back({(fields.take<std::uint8_t>() & 1) != 0, fields.string(),
                           fields.take<std::uint32_t>(), fields.take<std::int32_t>()});
}

void read_logged_truncate(PgoutputFields& fields, LogMessage& out) {
  auto count = fields.take<std::uint32_t>();
  fields.take<std::uint8_t>();  // the options
  for (out.truncated.clear(); count > 0 && !fields.is_short(); --count)
    out.truncated.push_back(fields.take<std::uint32_t>());
}

}  // namespace

Lsn parse_lsn(std::string_view text) {
  Lsn out = 0;
  while (!text.empty()) {
    const std::string_view digits = take_field(text, '/');
    std::uint32_t half = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), half, 16);
    out = out << 32 | half;
  }
  return out;
}

bool LogMessage::parse(std::string_view frame) {
  PgoutputFields fields(frame);
  const char envelope = fields.take<char>();
  if (envelope == 'k') {
    kind = Kind::kKeepalive;
    lsn = fields.take<Lsn>();
    fields.take<std::int64_t>();  // the server's clock
    asks = fields.take<char>() != 0;
    return fields.is_used_up();
  }
  if (envelope != 'w') return false;
  fields.bytes(3 * sizeof(Lsn));  // two positions, and the server's clock
  switch (const char letter = fields.take<char>()) {
    case 'B':
      kind = Kind::kBegin;
      lsn = fields.take<Lsn>();
      time = fields.take<std::int64_t>();
      fields.take<std::uint32_t>();  // the transaction's id
      break;
    case 'C':
      kind = Kind::kCommit;
      fields.bytes(1 + sizeof(Lsn));  // the flags, and where the commit begins
      lsn = fields.take<Lsn>();
      fields.take<std::int64_t>();  // the time
      break;
    case 'R':
      kind = Kind::kRelation;
      read_logged_relation(fields, *this);
      break;
    case 'I':
    case 'U':
    case 'D':
      kind = letter == 'I' ? Kind::kInsert : letter == 'U' ? Kind::kUpdate : Kind::kDelete;
      if (!read_logged_change(fields, *this)) return false;
      break;
    case 'T':
      kind = Kind::kTruncate;
      read_logged_truncate(fields, *this);
      break;
    case 'O':
    case 'Y':
      kind = Kind::kIgnored;
      return true;
    default:
      return false;
  }
  return fields.is_used_up();
}

}  // namespace spool
