#pragma once
/* libspool: topics, transactions and consumer groups in a directory. See libspool(3).
 *
 * These rules hold for every function unless its comment says otherwise.
 *
 * Results.    A negative result is an error, and spool_errmsg() explains it. After an error, an
 *             output pointer is NULL and an output number is unchanged.
 * Ownership.  Arguments are borrowed for the call, and pointers must not be NULL.
 * Threads.    Any number of threads may use a spool_dir or a writer at once. A writer runs one call
 *             at a time, and its flushes, transactions and last offset cover all threads. A reader
 *             may move between threads, but a call on it during another gives SPOOL_MISUSE. Close a
 *             handle only when no other thread is using it.
 * Processes.  Other handles, other processes and `spool serve` may use the directory at the same
 *             time. A child of fork() has none of its parent's locks. There the parent's handles
 *             give SPOOL_MISUSE, and closing them does nothing.
 * Memory.     A writer or reader whose call was refused memory or a thread can only be closed.
 * Durability. A function that changes the directory returns when the change is on disk.
 * Blocking.   A call may wait for locks, for a tiered topic's store, or up to two minutes for a
 *             broker that does not answer. No timeout argument shortens those waits.
 * Settings.   A list of settings is NULL, or an array of "name=value" strings that ends with NULL.
 *             An unknown name or value is SPOOL_MISUSE.
 */

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Results. Errors are the negated exit statuses of spool(1). Later versions may add errors. */
#define SPOOL_OK 0
#define SPOOL_END 1            /* there are no more records for now */
#define SPOOL_AGAIN 2          /* see spool_read(), spool_commit() and spool_txn_commit() */
#define SPOOL_ERROR (-1)       /* a system call failed, or memory ran out */
#define SPOOL_MISUSE (-2)      /* an invalid argument or setting */
#define SPOOL_NOT_FOUND (-3)   /* no such directory, topic, partition or offset */
#define SPOOL_CONFLICT (-4)    /* it exists already, or someone else has it */
#define SPOOL_BAD_RECORD (-5)  /* the topic does not accept the record */
#define SPOOL_DAMAGED (-6)     /* stored data is damaged */
#define SPOOL_UNREACHABLE (-7) /* the directory's broker or object store does not answer */

/* Modes of spool_open(). */
#define SPOOL_READ_ONLY 0
#define SPOOL_READ_WRITE 1
#define SPOOL_CREATE 2 /* as SPOOL_READ_WRITE, and creates a missing directory */

#define SPOOL_ANY_PARTITION (-1)  /* for spool_append() */
#define SPOOL_ALL_PARTITIONS (-1) /* for readers */
#define SPOOL_OFFSET_END (-1)     /* for spool_seek() */
#define SPOOL_OFFSET_START (-2)

typedef struct spool_dir spool_dir;
typedef struct spool_writer spool_writer;
typedef struct spool_reader spool_reader;

/* Any bytes, not terminated by NUL. If `data` is NULL the value is null, which differs from empty,
 * and `size` must be 0. */
typedef struct spool_bytes {
  const void* data;
  size_t size;
} spool_bytes;

typedef struct spool_header {
  spool_bytes name; /* never null */
  spool_bytes value;
} spool_header;

/* This structure never grows. spool_append() ignores the last three members, so it accepts a record
 * that was read. */
typedef struct spool_record {
  spool_bytes key;
  spool_bytes value; /* null is a tombstone */
  const spool_header* headers;
  size_t header_count;
  int64_t timestamp; /* milliseconds since 1970; when appending, 0 or -1 means now */
  const char* topic;
  int32_t partition;
  int64_t offset;
} spool_record;

/* --- General --- */

/* The library's version, such as "0.1.0". The string is static. */
const char* spool_version(void);

/* The cause of this thread's last error, or "". The library owns the string, which is valid until
 * the thread's next call. It may quote names and paths unescaped. */
const char* spool_errmsg(void);

/* Frees what spool_topic_list() or spool_topic_config() returned. NULL is allowed. */
void spool_free(void* memory);

/* --- Directories --- */

/* Opens the log directory at `path`. Close *dir with spool_close(). It takes no locks, and a later
 * chdir() does not affect it. */
int spool_open(const char* path, int mode, spool_dir** dir);

/* Frees the handle; NULL is allowed. Its writers and readers stay valid. Whichever of them is
 * closed last waits for compactions and uploads that writers began. */
void spool_close(spool_dir* dir);

/* Sets the function that receives warnings, such as a recovery after a crash or records that
 * retention deleted before they were read. With NULL, the default, they are dropped. It is called
 * on any thread, one call at a time, and must neither call the library nor throw. `message` is
 * valid during the call. The previous function is not called after this returns. */
int spool_on_notice(spool_dir* dir, void (*notice)(void* context, const char* message),
                    void* context);

/* --- Topics --- */

/* Creates a topic. `configs` is a list of settings with the topic configs of spool-topics(1),
 * which may have units, as in "retention.ms=7d". SPOOL_CONFLICT if it exists. */
int spool_topic_create(spool_dir* dir, const char* topic, int32_t partitions,
                       const char* const* configs);

/* Sets `configs`, and adds partitions up to a total of `partitions` unless that is 0. A name
 * without "=value" returns that config to its default. */
int spool_topic_alter(spool_dir* dir, const char* topic, int32_t partitions,
                      const char* const* configs);

/* Deletes a topic with its records and the offsets that groups committed for it. */
int spool_topic_delete(spool_dir* dir, const char* topic);

/* Deletes a partition's records before `offset`, whether or not groups have read them.
 * SPOOL_NOT_FOUND if that is negative or beyond the end, and SPOOL_CONFLICT if the topic's
 * cleanup.policy lacks "delete". An open reader may still return records that it has read ahead. */
int spool_topic_trim(spool_dir* dir, const char* topic, int32_t partition, int64_t offset);

/* Sets *topics to the sorted names, followed by NULL, without internal topics. One spool_free()
 * frees the array and the names. */
int spool_topic_list(spool_dir* dir, char*** topics);

/* Sets *count to the number of partitions. They are numbered from 0. */
int spool_topic_partitions(spool_dir* dir, const char* topic, int32_t* count);

/* Sets *value to a topic config, or to its default if it is not set. Free it with spool_free(). */
int spool_topic_config(spool_dir* dir, const char* topic, const char* name, char** value);

/* Sets *start to a partition's first offset, and *end to the one after its last. */
int spool_topic_offsets(spool_dir* dir, const char* topic, int32_t partition, int64_t* start,
                        int64_t* end);

/* --- Appending --- */

/* Opens a writer for any topics. Close *writer with spool_writer_close(). Its settings are:
 *
 *   compression=none|gzip|snappy|lz4|zstd   default: the topic's compression.type
 *   create=true|false          true, the default, creates a missing topic with one partition
 *   fsync=batch|never          with never, flushes and commits do not wait for the disk, and their
 *                              records survive a crash of the program but not of the machine
 *   linger=DURATION            such as 5ms: stores records that long after they were appended, in
 *                              the background; the next call returns a failure to do so; off if
 *                              not given, and not for a transactional writer
 *   transactional=false|true   with true, records are stored only by spool_txn_commit()
 */
int spool_writer_open(spool_dir* dir, const char* const* settings, spool_writer** writer);

/* Copies a record into the writer's buffer, and blocks while that is full. The record is NOT
 * durable, and may be invisible to readers, until spool_flush() or spool_txn_commit() succeeds.
 * Records of one partition are stored in the order of the calls. SPOOL_ANY_PARTITION hashes the key
 * as Kafka's Java client does. A record may have up to 250 MiB.
 *
 * A writer uses added partitions within a second. Otherwise it knows a topic as it was when the
 * writer first used it: open another writer after deleting the topic and creating it again.
 *
 * A rejected record or a missing topic leaves the writer usable. After a failure to store, this and
 * all later calls on the writer fail, and a leading part of each partition's unflushed records may
 * be stored. Both can be SPOOL_NOT_FOUND; spool_flush() fails only after the second. */
int spool_append(spool_writer* writer, const char* topic, int32_t partition,
                 const spool_record* record);

/* Waits until all appended records are on disk. SPOOL_MISUSE for a transactional writer. */
int spool_flush(spool_writer* writer);

/* After spool_flush(), sets *partition and *offset to where the last appended record is stored.
 * SPOOL_NOT_FOUND if there is none, or if it was not flushed. Not for transactional writers. */
int spool_last_offset(spool_writer* writer, int32_t* partition, int64_t* offset);

/* Atomically stores the records that a transactional writer holds. Unless `reader` is NULL, the
 * transaction includes its spool_commit(); it must be of the same directory. A transaction can
 * include the offsets of one reader only.
 *
 * Unless the result is SPOOL_OK or SPOOL_MISUSE, it then acts as spool_txn_abort(). SPOOL_AGAIN
 * means that a rebalance took records from the reader or delays its seek, and nothing was stored:
 * continue reading. A seek in another member's partition is not part of the transaction.
 * After an error nothing was stored either, unless spool_errmsg() says that the broker did not
 * confirm the commit. A reader then continues at the right place in both cases. */
int spool_txn_commit(spool_writer* writer, spool_reader* reader);

/* Drops the records that a transactional writer holds. Unless `reader` is NULL, it returns to its
 * group's committed offsets, or to where it began if there are none. */
int spool_txn_abort(spool_writer* writer, spool_reader* reader);

/* Flushes, or drops an uncommitted transaction, and frees the writer even if that fails. Check the
 * result. NULL is allowed. */
int spool_writer_close(spool_writer* writer);

/* --- Reading --- */

/* Opens a reader for one partition of a topic, or for SPOOL_ALL_PARTITIONS, which includes those
 * added later. While `spool serve` runs, a reader of one partition cannot use a group whose members
 * read all: that is SPOOL_CONFLICT. Close *reader with spool_reader_close(). Its settings are:
 *
 *   group=NAME                 starts at the group's committed offsets; members that read all
 *                              partitions share them; needs a writable spool_dir
 *   reset=earliest|latest      where to start without a committed offset; default: earliest;
 *                              with latest, a member commits its start at once
 *   isolation=read_committed|read_uncommitted   the first is the default
 */
int spool_reader_open(spool_dir* dir, const char* topic, int32_t partition,
                      const char* const* settings, spool_reader** reader);

/* Moves to `offset`, SPOOL_OFFSET_START or SPOOL_OFFSET_END in one or all of the reader's
 * partitions. An offset outside the log is SPOOL_NOT_FOUND, and nothing moves. For a partition
 * that another member owns, it takes effect when this reader gets the partition, unless the group
 * has by then passed the present end of the log. */
int spool_seek(spool_reader* reader, int32_t partition, int64_t offset);

/* As spool_seek(), to the first record with at least this timestamp, or else to the end. */
int spool_seek_time(spool_reader* reader, int32_t partition, int64_t timestamp);

/* Waits up to `timeout_ms` for the next record, without a limit if that is negative. Records of
 * one partition come in order. The reader owns *record and all that it points to, until the next
 * call that takes the reader. *record is NULL unless the result is SPOOL_OK.
 *
 * SPOOL_END: the time is up, and all records have been read except those that an open transaction
 * hides. Later calls return new ones.
 * SPOOL_AGAIN: a signal handler ran, or the group is rebalancing. The next call may give up
 * partitions, so commit what has been processed first. A member must call this regularly, because
 * other members wait for it in a rebalance. Before a member starts a partition, it waits up to 70
 * seconds for a transaction that its previous owner left open.
 * SPOOL_ERROR: also returned once if records were deleted before the reader's group read them. The
 * next call continues at the oldest record that is left.
 * SPOOL_DAMAGED: later calls read the other partitions, and repeat the error until the reader seeks
 * past the damage. */
int spool_read(spool_reader* reader, int timeout_ms, const spool_record** record);

/* Returns a descriptor for poll(), select() or epoll. When it is readable, call spool_read() with
 * a timeout of 0 until the result is not SPOOL_OK. It may be readable without a record. The reader
 * owns it: do not read or close it. */
int spool_reader_fd(spool_reader* reader);

/* Commits the reader's position in the partitions that it owns: after the last record that
 * spool_read() returned, or at a later seek. A new member may own none until spool_read() returns
 * SPOOL_OK or SPOOL_END. Closing does not commit.
 *
 * SPOOL_AGAIN: a rebalance took some partitions first, and their new owner gets the uncommitted
 * records again; or a seek waits for a partition that the reader does not own yet. The others are
 * committed. */
int spool_commit(spool_reader* reader);

/* Commits `offset`, that of the first unprocessed record, in one partition, and does not move the
 * reader. SPOOL_AGAIN if the reader does not own the partition, and SPOOL_NOT_FOUND if the offset
 * is negative or beyond the end. */
int spool_commit_offset(spool_reader* reader, int32_t partition, int64_t offset);

/* Sets *offset to a group's committed offset. SPOOL_NOT_FOUND if it has none. */
int spool_group_offset(spool_dir* dir, const char* group, const char* topic, int32_t partition,
                       int64_t* offset);

/* Leaves the group and frees the reader. NULL is allowed. */
void spool_reader_close(spool_reader* reader);

#ifdef __cplusplus
}
#endif
