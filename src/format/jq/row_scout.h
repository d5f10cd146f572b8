#pragma once
/// Scans the records of a batch a little before a query gets them, and meanwhile fetches the rows
/// that it will look up. Waiting for those is otherwise a large part of a join.

#include <array>

#include "format/jq/lent_record.h"
#include "format/jq/lookup_table.h"

namespace spool {

/// It borrows its arguments. Call lend() in place of LentRecords::lend(), for each record in turn.
class RowScout {
 public:
  /// Returns a look-up whose key is a path, or null.
  [[nodiscard]] static const jq::Node* lookup_of(const JsonQuery& query) {
    for (const jq::Node& node : query.program().nodes)
      if (node.op == jq::Op::kLookup && node.operands.size() == 1 && node.operands[0]->has_names)
        return &node;
    return nullptr;
  }

  RowScout(const jq::Node& lookup, const RecordIterator& batch, LentRecords& lent)
      : lookup_(lookup), ahead_(batch), lent_(lent) {
    while (scanned_ < kLead)
      scan_next();
  }

  /// A row's slot, entry and bytes are each fetched two records after the one before.
  void lend(const RecordView& record) {
    scan_next();
    slot(2).row = rows_.prefetch_row(slot(2).hash);
    rows_.prefetch_bytes(slot(4).row);
    if (lent_.lend(record)) document_.resume(slot(kLead).fields);
  }

 private:
  static constexpr std::size_t kLead = 6;
  struct Scanned {
    jq::Document::Fields fields;  ///< It is empty if the record was not scanned.
    std::uint32_t hash = 0;
    StringTable::Id row = StringTable::kNone;
  };

  Scanned& slot(std::size_t age) { return ring_[(scanned_ - 1 - age) % ring_.size()]; }
  void scan_next() {
    ++scanned_;
    Scanned& out = slot(0);
    out.fields.clear();
    const RecordView* const record = ahead_.next();
    jq::Value key;
    if (record == nullptr || !lent_.lend(*record) || !document_.scan(*record->value) ||
        !document_.find(*lookup_.operands[0], key))
      return;
    if (key.is(jq::Kind::kString) || key.is(jq::Kind::kNumber)) {
      out.hash = StringTable::hash_of(key.text());
      rows_.prefetch_slot(out.hash);
    }
    document_.save(out.fields);
  }

  const jq::Node& lookup_;
  const StringTable& rows_ = lookup_.table->rows();
  RecordIterator ahead_;
  LentRecords& lent_;
  jq::Document& document_ = jq::value_document();
  std::array<Scanned, 8> ring_;
  std::size_t scanned_ = 0;
};

}  // namespace spool
