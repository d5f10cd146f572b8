#pragma once
/// Predicts the size of the results that the command of `--stream` still owes.
///
/// Without --tagged, all records that were sent must be committed together. StreamRunner therefore
/// stops the input before their results would overfill the transaction, counting the records that
/// wait in the pipes and in the command.

#include <cstddef>

namespace spool {

/// This class keeps a moving average of the ratio of result bytes to input bytes.
class StreamForecast {
 public:
  /// Learns that the answers to `input_bytes` of input gave `result_bytes` of results.
  void on_answered(std::size_t input_bytes, std::size_t result_bytes) {
    if (input_bytes == 0) return;
    // Older answers fade, so that a change in the data shows within about one block.
    const double kept = kMemoryBytes / (kMemoryBytes + static_cast<double>(input_bytes));
    input_ = input_ * kept + static_cast<double>(input_bytes);
    results_ = results_ * kept + static_cast<double>(result_bytes);
  }
  /// Returns the expected size of the results of that much input. Until the first answer, results
  /// are assumed to be as large as their input.
  [[nodiscard]] std::size_t result_bytes(std::size_t input_bytes) const {
    return static_cast<std::size_t>(static_cast<double>(input_bytes) * results_ / input_);
  }

 private:
  static constexpr double kMemoryBytes = 256 << 10;

  double input_ = 1;
  double results_ = 1;
};

}  // namespace spool
