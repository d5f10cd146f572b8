#pragma once
/// Asks spool's broker for the restores of topics. Other brokers get no request.

#include "store/restores.h"

namespace spool {
namespace remote {
class Session;
}

/// One try.
[[nodiscard]] Result<Restores> ask_restores(remote::Session& session, const std::string& topic);

}  // namespace spool
