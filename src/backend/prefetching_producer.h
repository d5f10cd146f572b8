#pragma once
/// A Producer for which each look-up of a topic costs requests, unless it knows the topics ahead.

#include <functional>
#include <string_view>

namespace spool {

using TopicTest = std::function<bool(std::string_view topic)>;

class PrefetchingProducer {
 public:
  virtual ~PrefetchingProducer() = default;

  /// Announces the topics that may be opened, so that their look-ups can share requests.
  virtual void expect_topics(TopicTest may_open) = 0;
};

}  // namespace spool
