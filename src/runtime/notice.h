#pragma once
/// How the engine tells the user something that is not an error.

#include <functional>
#include <string_view>

namespace spool {

/// Takes one message, without a prefix or a line end. It may be called from any thread.
using Notice = std::function<void(std::string_view message)>;

}  // namespace spool
