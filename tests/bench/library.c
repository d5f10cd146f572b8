/* The workloads of library.py: library append|sqlite PATH LINES BATCH, or library read PATH COUNT.
 * Each line becomes a record or a row, and each BATCH of them is made durable. */

#define _POSIX_C_SOURCE 200809L
#include <fcntl.h>
#include <spool/spool.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

static spool_writer* writer;
static sqlite3* db;
static sqlite3_stmt* insert;

static void require(int holds) {
  if (holds) return;
  fprintf(stderr, "library: failed: %s\n", db != nullptr ? sqlite3_errmsg(db) : spool_errmsg());
  exit(1);
}

static void sql(const char* statements) {
  require(sqlite3_exec(db, statements, nullptr, nullptr, nullptr) == SQLITE_OK);
}

static void add(const char* line, size_t size) {
  if (db == nullptr) {
    const spool_record record = {.value = {line, size}};
    require(spool_append(writer, "t", SPOOL_ANY_PARTITION, &record) == SPOOL_OK);
    return;
  }
  sqlite3_bind_blob(insert, 1, line, (int)size, SQLITE_STATIC);
  require(sqlite3_step(insert) == SQLITE_DONE);
  sqlite3_reset(insert);
}

static void end_batch(void) {
  if (db == nullptr)
    require(spool_flush(writer) == SPOOL_OK);
  else
    sql("COMMIT; BEGIN");
}

static void add_lines(const char* path, long batch) {
  struct stat file;
  const int fd = open(path, O_RDONLY);
  require(fd >= 0 && fstat(fd, &file) == 0);
  const char* line = mmap(nullptr, (size_t)file.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
  require(line != MAP_FAILED);
  const char* const end = line + file.st_size;
  for (long n = 1; line < end; n++) {
    const char* const newline = memchr(line, '\n', (size_t)(end - line));
    add(line, (size_t)(newline - line));
    line = newline + 1;
    if (n % batch == 0 || line == end) end_batch();
  }
}

static void read_all(spool_dir* dir, long count) {
  spool_reader* reader;
  const spool_record* record;
  require(spool_reader_open(dir, "t", SPOOL_ALL_PARTITIONS, nullptr, &reader) == SPOOL_OK);
  while (spool_read(reader, 0, &record) == SPOOL_OK)
    count--;
  require(count == 0);
  spool_reader_close(reader);
}

int main(int argc, char** argv) {
  require(argc >= 4);
  const long number = strtol(argv[argc - 1], nullptr, 10);
  if (strcmp(argv[1], "sqlite") == 0) {
    require(sqlite3_open(argv[2], &db) == SQLITE_OK);
    sql("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; CREATE TABLE t(value BLOB); BEGIN");
    require(sqlite3_prepare_v2(db, "INSERT INTO t VALUES(?)", -1, &insert, nullptr) == SQLITE_OK);
    add_lines(argv[3], number);
    sqlite3_finalize(insert);
    return sqlite3_close(db);
  }
  spool_dir* dir;
  require(spool_open(argv[2], SPOOL_CREATE, &dir) == SPOOL_OK);
  if (strcmp(argv[1], "read") == 0) {
    read_all(dir, number);
  } else {
    require(spool_writer_open(dir, nullptr, &writer) == SPOOL_OK);
    add_lines(argv[3], number);
    require(spool_writer_close(writer) == SPOOL_OK);
  }
  spool_close(dir);
  return 0;
}
