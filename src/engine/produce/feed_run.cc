#include "engine/produce/feed_run.h"

#include <array>
#include <cstring>
#include <string>

#include "backend/relay.h"
#include "base/clock.h"

namespace spool {

namespace {

/// So long at most before the caller looks around again, and shows how far it is.
constexpr std::int64_t kRunMsMax = 200;

/// What both threads share, each at its turn.
struct Feed {
  Input& input;
  TopicProducer& topic;
  const FeedRules& rules;
  std::string rest;  ///< read, behind the last delimiter
  std::int64_t ends_ms = steady_ms() + kRunMsMax;
  std::int64_t taken = 0;
  std::int64_t records = 0;
};

class FeedHand {
 public:
  FeedHand(Feed& feed, BulkWriter& writer) : feed_(feed), writer_(writer) {}

  /// Reads text up to a delimiter.
  [[nodiscard]] bool take() {
    if (steady_ms() >= feed_.ends_ms || pending_signal() != 0) return false;
    order_ = feed_.taken++;
    text_.clear();
    text_.append(as_bytes(feed_.rest));
    feed_.rest.clear();
    const auto got = feed_.input.read_within(text_, writer_.piece_bytes());
    const std::string_view text = text_.text();
    const std::size_t end = text.rfind(feed_.rules.delimiter) + 1;
    feed_.rest = text.substr(end);
    text_.resize(end);
    if (!got || end == 0) return false;
    partition_ = feed_.topic.partition_for(std::nullopt);
    feed_.topic.rotate();
    now_ = feed_.rules.timestamp.value_or(SystemClock().now());
    return true;
  }

  void make() {
    built_ =
        writer_.build(partition_, now_, text_.text(), feed_.rules.delimiter, feed_.rules.piece_max);
  }

  [[nodiscard]] bool give() {
    feed_.records += writer_.records();
    const bool good = writer_.store();
    const bool all = built_ == text_.size();
    text_.consume_front(built_);
    return good && all;
  }

  /// What was taken and is not stored: what a piece left that was not plain, or all of one behind
  /// it.
  [[nodiscard]] std::string_view left() const { return text_.text(); }
  [[nodiscard]] std::int64_t order() const { return order_; }

 private:
  Feed& feed_;
  BulkWriter& writer_;
  Buffer text_;
  PartitionId partition_;
  TimestampMs now_;
  std::size_t built_ = 0;
  std::int64_t order_ = 0;  ///< of the text in the input
};

}  // namespace

std::int64_t feed_run(Input& input, TopicProducer& topic, const FeedRules& rules, Buffer& buffer) {
  Feed feed{input, topic, rules, {}};
  topic.write_bulk([&](BulkWriter& first, BulkWriter& second) {
    feed.rest = buffer.text();
    FeedHand one(feed, first);
    FeedHand other(feed, second);
    Relay().run(std::array{&one, &other});
    buffer.clear();
    for (const FeedHand* hand :
         {one.order() < other.order() ? &one : &other, one.order() < other.order() ? &other : &one})
      buffer.append(as_bytes(hand->left()));
    buffer.append(as_bytes(feed.rest));
  });
  return feed.records;
}

}  // namespace spool
