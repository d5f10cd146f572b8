#include <cstdlib>
#include <exception>

#include "cli/context.h"
#include "commands.h"
#include "endpoint/secret_process.h"

int main(int argc, char** argv) {
  // Any thread may be refused memory or another thread. Exiting at once is as safe as a kill, and
  // unwinding could wait for threads that no longer make progress.
  std::set_terminate([] {
    if (!std::current_exception()) std::abort();
    const spool::Error error = spool::current_exception_error();
    std::_Exit(spool::report_fatal(error));
  });
  spool::net::run_secret_command = spool::run_secret_process;
  return spool::run_program(argc, argv);
}
