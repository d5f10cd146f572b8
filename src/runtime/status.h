#pragma once

namespace spool {

/// The exit statuses of the contract.
namespace status {
inline constexpr int kOk = 0, kFailure = 1, kUsage = 2, kNotFound = 3, kConflict = 4, kBadInput = 5,
                     kDamaged = 6, kUnreachable = 7, kTimeout = 124, kSignal = 128;
}  // namespace status

}  // namespace spool
