/* `spool consume TOPIC -p N -g GROUP --reset RESET -F '%o %v\n'` through libspool, for
 * cli/client/differential.py. It takes exactly those arguments, and the directory from SPOOL_DIR. */

#include <inttypes.h>
#include <spool/spool.h>
#include <stdio.h>
#include <stdlib.h>

static int checked(int result) {
  if (result >= 0) return result;
  (void)fprintf(stderr, "%s\n", spool_errmsg());
  _Exit(-result);
}

int main(int argc, char** argv) {
  if (argc != 11) return 2;
  char group[128];
  char reset[32];
  (void)snprintf(group, sizeof group, "group=%s", argv[6]);
  (void)snprintf(reset, sizeof reset, "reset=%s", argv[8]);
  const char* const settings[] = {group, reset, nullptr};
  spool_dir* dir = nullptr;
  spool_reader* reader = nullptr;
  checked(spool_open(getenv("SPOOL_DIR"), SPOOL_READ_WRITE, &dir));
  checked(spool_reader_open(dir, argv[2], (int32_t)strtol(argv[4], nullptr, 10), settings,
                            &reader));
  const spool_record* record = nullptr;
  int status = 0;
  for (int result = 0; (result = spool_read(reader, 0, &record)) != SPOOL_END;) {
    /* Like the command, it reads on after a loss, and fails at the end. */
    if (result == SPOOL_ERROR && status == 0) {
      status = 1;
    } else if (checked(result) == SPOOL_OK) {
      const char* const value = record->value.data != nullptr ? record->value.data : "";
      printf("%" PRId64 " %.*s\n", record->offset, (int)record->value.size, value);
    }
  }
  checked(spool_commit(reader));
  spool_reader_close(reader);
  spool_close(dir);
  return status;
}
