#pragma once
/// Appends to a partition of a directory that a server may take, or give back, at any moment.
///
/// As long as nobody has the directory this is an Appender. Where that finds a spool server, the
/// same batches go there by Produce, under a producer id and sequence numbers, several at a time. A
/// server that has gone leaves open what became of those that it did not answer: they are looked
/// for in the log, and those that are not there are stored by whoever has the directory then. So
/// each is stored once, and in order. What is promised of Appender's calls holds of those here,
/// whoever does them.

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "backend/directory/dir_server.h"
#include "log/appender.h"
#include "log/place.h"

namespace spool::client {

/// One thread may append while another one syncs; all other uses are one at a time.
class PartitionWriter {
 public:
  /// `env` and `server` are borrowed.
  PartitionWriter(const LogEnv& env, PartitionPlace place, DirServer& server)
      : env_(env), server_(server), appender_(env, std::move(place)) {}

  /// Says early what is wrong with the partition. What others left there, and did not sync, is
  /// synced by the next sync().
  [[nodiscard]] Result<void> open();

  [[nodiscard]] Result<Appender::Appended> append(MutableBytes batch);
  /// Offsets, leader epoch and append time stand in each batch when `done` hears of it.
  [[nodiscard]] Result<void> append_all(std::span<const MutableBytes> batches,
                                        const std::function<void(const Appender::Appended&)>& done);
  [[nodiscard]] Result<void> sync();
  [[nodiscard]] Result<void> close();
  void park() { appender_.park(); }

  // What needs the directory to itself: Errc::kServed where a server has it.
  [[nodiscard]] Result<void> open_alone();
  [[nodiscard]] Result<Appender::Appended> append_as_it_stands(Bytes batch, Offset end);
  [[nodiscard]] Result<void> begin_at(Offset start);
  /// For transactions, which decide by themselves when to use a server, and sync through this.
  [[nodiscard]] Appender& appender() { return appender_; }
  /// After one of the three.
  [[nodiscard]] Offset next_offset() const { return appender_.next_offset(); }

  [[nodiscard]] const PartitionPlace& place() const { return appender_.place(); }

 private:
  /// What is to be appended by one call.
  struct Run {
    std::span<const MutableBytes> batches;
    const std::function<void(const Appender::Appended&)>& done;
    std::size_t stored = 0;      ///< so many in front are in the log
    std::size_t unanswered = 0;  ///< so many behind those were sent, and may be

    [[nodiscard]] std::span<const MutableBytes> left() const { return batches.subspan(stored); }
  };
  /// The end of what a server has written for us and nobody has synced.
  struct Unsynced {
    Offset last{-1};  ///< -1: written by others
    Epoch epoch{-1};
  };

  [[nodiscard]] bool is_servers(const Error& error, bool met) const;
  [[nodiscard]] Result<void> append_anywhere(Run run);
  [[nodiscard]] Result<void> release_files();
  [[nodiscard]] Result<void> append_here(Run& run);
  [[nodiscard]] Result<void> append_there(Run& run);
  [[nodiscard]] Result<void> begin_line(Run& run);
  [[nodiscard]] Result<void> send(Connection& server, MutableBytes batch);
  [[nodiscard]] Result<void> receive(Connection& server, Run& run);
  [[nodiscard]] Result<void> stored_there(Run& run, Offset base, Epoch epoch,
                                          TimestampMs append_time);
  [[nodiscard]] Result<void> settle(Run& run);
  [[nodiscard]] Result<void> check_kept(const Unsynced& what);
  [[nodiscard]] Result<void> sync_there(const Unsynced& what);
  [[nodiscard]] std::optional<Unsynced> unsynced();
  void note_here();

  const LogEnv& env_;
  DirServer& server_;
  Appender appender_;

  // The appending thread's own.
  bool served_ = false;
  std::uint64_t line_ = 0;      ///< the connection that was used last
  bool known_there_ = false;    ///< the server has a batch of ours, and so judges those that follow
  Offset appended_to_;          ///< the end of our last batch
  std::optional<Offset> from_;  ///< what was not answered is not below

  std::mutex mutex_;   ///< guards both below
  bool here_ = false;  ///< something of our own is not synced
  std::optional<Unsynced> there_;
};

}  // namespace spool::client
