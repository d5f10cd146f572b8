#include <new>
#include <system_error>

#include <fmt/format.h>

#include "cli/context.h"
#include "commands.h"

int main(int argc, char** argv) {
  using spool::Errc;
  try {
    return spool::run_program(argc, argv);
  } catch (const std::system_error& e) {  // of the standard library: a thread that does not begin
    return spool::report_error(
        {Errc::kIo, 0,
         fmt::format("cannot start a thread: {}; check the process and memory limits", e.what())});
  } catch (const std::bad_alloc&) {
    return spool::report_error({Errc::kIo, 0, "out of memory"});
  }
}
