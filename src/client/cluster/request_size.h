#pragma once
/// Keeps a produce request within message.max.bytes, which is Java's max.request.size.

#include <algorithm>
#include <string_view>

#include "client/config/property_roles.h"

namespace spool::remote {

class RequestSize {
 public:
  RequestSize(const Settings& settings, std::string_view transactional_id)
      : bytes_(kRequestFraming + transactional_id.size()) {
    if (const std::string* const id = settings.find("client.id")) bytes_ += id->size();
    if (const auto given = number_property(settings, "message.max.bytes"))
      limit_ = static_cast<std::size_t>(*given);
  }

  /// The size of a batch that the property leaves room for.
  [[nodiscard]] std::size_t largest_batch(std::string_view topic) const {
    return limit_ - std::min(limit_, bytes_ + kBatchFraming + topic.size());
  }
  /// False if the request is too large with this batch.
  [[nodiscard]] bool add(std::string_view topic, std::size_t batch_bytes) {
    bytes_ += kBatchFraming + topic.size() + batch_bytes;
    return bytes_ <= std::min(limit_, kBytesMax);
  }

 private:
  /// Compressed. Event Hubs takes no larger request.
  static constexpr std::size_t kBytesMax = 1'000'000;
  // Upper bounds, without the ids and names that the user chooses.
  static constexpr std::size_t kRequestFraming = 48;
  static constexpr std::size_t kBatchFraming = 32;

  std::size_t bytes_;
  std::size_t limit_ = SIZE_MAX;
};

}  // namespace spool::remote
