#include "record/record.h"

namespace spool {

bool RecordIterator::parse_headers(VarintReader& in, std::int64_t count) {
  // A header takes at least two bytes, which bounds what a hostile count can make us reserve.
  if (count < 0 || count > in.left() / 2) return false;
  for (std::int64_t i = 0; i < count; ++i) {
    HeaderView header;
    header.name = as_text(in.take(in.varint()));
    read_nullable(in, header.value);
    if (!in.ok()) return false;
    headers_.push_back(header);
  }
  return true;
}

RecordIterator RecordIterator::copy_from_current(std::size_t bytes, Buffer& out) const {
  const std::byte* end = at_;
  std::int32_t count = 1;
  for (RecordIterator rest = *this; std::cmp_less(end - current_, bytes) && rest.next() != nullptr;
       ++count)
    end = rest.at_;
  out.clear();
  out.append({current_, end});
  return {
      out.bytes(),     count,          base_offset_, static_cast<std::int32_t>(last_offset_delta_),
      base_timestamp_, max_timestamp_, append_time_};
}

}  // namespace spool
