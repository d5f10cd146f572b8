#include <gtest/gtest.h>

#include "commands.h"
#include "runtime/job_guard.h"

int main(int argc, char** argv) {
  // An engine that runs a command starts its own program again, as that command's guard.
  if (argc > 1 && std::string_view(argv[1]) == spool::kJobGuardWord)
    return spool::run_program(argc, argv);
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
