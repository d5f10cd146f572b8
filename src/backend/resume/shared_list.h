#pragma once
/// A copy-on-write list, for the sources and notes of a --resume checkpoint. These lists have an
/// item for each input file. Each commit copies and compares them several times, but changes only a
/// few items. So copies share their items in blocks of 64, and a comparison skips shared blocks.

#include <algorithm>
#include <array>
#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace spool {

/// Copying a list changes the bookkeeping of the original, even if that is const. So each list is
/// for one thread at a time, but its copies may be on other threads.
template <class Item>
class SharedList {
 public:
  struct const_iterator {
    using iterator_category = std::forward_iterator_tag;
    using value_type = Item;
    using difference_type = std::ptrdiff_t;
    using pointer = const Item*;
    using reference = const Item&;

    reference operator*() const { return (*list)[index]; }
    pointer operator->() const { return &**this; }
    const_iterator& operator++() { return *this = {list, index + 1}; }
    const_iterator operator++(int) { return {list, index++}; }
    bool operator==(const const_iterator&) const = default;

    const SharedList* list = nullptr;
    std::size_t index = 0;
  };
  using value_type = Item;

  SharedList() = default;
  SharedList(std::initializer_list<Item> items) : SharedList(std::vector<Item>(items)) {}
  explicit SharedList(std::vector<Item> items) {
    for (Item& item : items)
      push_back(std::move(item));
  }

  [[nodiscard]] std::size_t size() const { return blocks_.empty() ? 0 : size_; }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] const_iterator begin() const { return {this, 0}; }
  [[nodiscard]] const_iterator end() const { return {this, size()}; }
  [[nodiscard]] const Item& operator[](std::size_t i) const {
    return (*blocks_.at(i / kBlockItems).items)[i % kBlockItems];
  }
  [[nodiscard]] const Item& front() const { return (*this)[0]; }
  [[nodiscard]] const Item& back() const { return (*this)[size() - 1]; }

  /// Returns the item for writing, after copying its block if that is shared. The reference must
  /// not be used once the list has been copied, because the copy shares the item.
  [[nodiscard]] Item& change(std::size_t i) {
    Block& block = blocks_.at(i / kBlockItems);
    if (std::exchange(block.is_shared, false)) block.items = std::make_shared<Items>(*block.items);
    return (*block.items)[i % kBlockItems];
  }
  /// Replaces an item, and returns whether it has changed. An equal item leaves its block shared.
  bool set(std::size_t i, Item item) {
    if ((*this)[i] == item) return false;
    change(i) = std::move(item);
    return true;
  }
  /// Appends an item. As with change(), the reference must not be used once the list is copied.
  Item& push_back(Item item) {
    resize(size() + 1);
    return change(size_ - 1) = std::move(item);
  }
  void resize(std::size_t count) {
    for (std::size_t i = count; i < size() && i % kBlockItems != 0; ++i)
      change(i) = {};
    blocks_.resize((count + kBlockItems - 1) / kBlockItems);
    size_ = count;
  }
  /// Rebuilds the list, which afterwards shares nothing with its copies.
  void erase_if(const auto& is_unwanted) {
    std::vector<Item> items(begin(), end());
    std::erase_if(items, is_unwanted);
    *this = SharedList(std::move(items));
  }

  /// Returns the first index from `i` on at which `other` has a different item or none. Returns
  /// size() if there is no such index.
  [[nodiscard]] std::size_t next_difference(const SharedList& other, std::size_t i) const {
    const std::size_t common = std::min(size(), other.size());
    while (i < common) {
      const std::size_t block = i / kBlockItems;
      if (blocks_[block].items == other.blocks_[block].items) {
        i = std::min((block + 1) * kBlockItems, common);
      } else if ((*this)[i] == other[i]) {
        ++i;
      } else {
        break;
      }
    }
    return std::min(i, size());
  }
  /// Calls `visit`, in order, with each index at which `other` has a different item or none.
  void each_difference(const SharedList& other, const auto& visit) const {
    for (auto i = next_difference(other, 0); i < size(); i = next_difference(other, i + 1))
      visit(i);
  }
  bool operator==(const SharedList& other) const {
    return size() == other.size() && next_difference(other, 0) == size();
  }

 private:
  static constexpr std::size_t kBlockItems = 64;
  using Items = std::array<Item, kBlockItems>;

  /// Items that were ever shared are never changed again, so no thread relies on a use count.
  struct Block {
    Block() = default;
    Block(const Block& other) : items(other.items), is_shared(true) { other.is_shared = true; }
    Block& operator=(const Block& other) { return *this = Block(other); }
    Block(Block&&) noexcept = default;
    Block& operator=(Block&&) noexcept = default;
    ~Block() = default;

    std::shared_ptr<Items> items = std::make_shared<Items>();
    mutable bool is_shared = false;
  };

  std::vector<Block> blocks_;
  std::size_t size_ = 0;  ///< The number of items. It is stale after a move; see size().
};

}  // namespace spool
