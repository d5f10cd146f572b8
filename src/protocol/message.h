#pragma once
/// What every description of a message needs.

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/uuid.h"
#include "protocol/api.h"
#include "protocol/errors.h"
#include "protocol/wire/codec.h"
#include "protocol/wire/fields.h"

namespace spool::kafka {

using wire::null_since;
using wire::Records;
using wire::since;
using wire::until;

/// What authorized operations hold when nobody asked for them.
inline constexpr std::int32_t kOperationsUnknown = -2147483648;

}  // namespace spool::kafka
