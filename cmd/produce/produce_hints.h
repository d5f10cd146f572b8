#pragma once
/// What produce says about an input that was probably not meant so; never an error.

#include <cstdint>

#include "cli/context.h"
#include "format/framing.h"
#include "produce/produce_options.h"

namespace spool {

/// Before anything is read: that input is expected from the terminal, where the topic is called
/// like a file.
void hint_before_input(const ProduceOptions& options, const Common& common);

/// When all is stored: that many lines became one record, or that there was no input where the
/// topic is called like a file. `taken`: records.
void hint_after_input(const ProduceOptions& options, const Common& common, const Framer& framer,
                      std::int64_t taken);

}  // namespace spool
