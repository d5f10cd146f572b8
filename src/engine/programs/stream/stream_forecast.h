#pragma once
/// Predicts the results of the records that a command of --stream has yet to answer.
///
/// Without tags, all records that were sent must be committed together. So the input has to stop
/// before the results fill the transaction, whatever waits in the pipes and in the command.

#include <cstddef>

namespace spool {

class StreamForecast {
 public:
  /// Answers to so many bytes of input have led to so many bytes of results.
  void note(std::size_t input_bytes, std::size_t result_bytes) {
    if (input_bytes == 0) return;
    // Older answers fade, so that a change in the data shows within about one block.
    const double kept = kMemoryBytes / (kMemoryBytes + static_cast<double>(input_bytes));
    input_ = input_ * kept + static_cast<double>(input_bytes);
    results_ = results_ * kept + static_cast<double>(result_bytes);
  }
  /// Until the first answer, results are taken to be as large as their input.
  [[nodiscard]] std::size_t result_bytes(std::size_t input_bytes) const {
    return static_cast<std::size_t>(static_cast<double>(input_bytes) * results_ / input_);
  }

 private:
  static constexpr double kMemoryBytes = 256 << 10;

  double input_ = 1;
  double results_ = 1;
};

}  // namespace spool
