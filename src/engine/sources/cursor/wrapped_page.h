#pragma once
/// Finds the items of a record that wraps a whole page, for `spool produce --cursor-from --jq`.
///
/// With `--cursor-from '.items[-1].id' --jq '.items[]'`, the command prints one record for each
/// page, but the items are what is stored. The next page may repeat the last item, as with >=, so
/// CursorRun must compare items and not pages.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "format/jq/json_query.h"

namespace spool {

/// It borrows the text of the page.
struct WrappedPage {
  struct Item {
    std::string_view text;
    std::string value;  ///< The cursor of a page with only this item. It is empty for none.
  };

  /// Returns the page if `value`, the cursor of `json`, comes from the items of an array, and
  /// `program` makes results of single items. Otherwise the record is an ordinary one.
  [[nodiscard]] static std::optional<WrappedPage> find(std::string_view json,
                                                       std::string_view value,
                                                       const JsonQuery& cursor,
                                                       const JsonQuery& program);
  /// Returns the text of the page with `texts` in place of its items.
  [[nodiscard]] std::string with_items(std::span<const std::string_view> texts) const;

  std::string_view before;  ///< It ends with the array's opening bracket.
  std::string_view after;   ///< It begins with the closing one.
  std::vector<Item> items;
};

}  // namespace spool
