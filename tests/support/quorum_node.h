#pragma once
/// A node of a quorum whose state is the list of its commands.

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "io/posix_fs.h"
#include "replication/quorum/node.h"
#include "replication/quorum/quorum.h"
#include "support/temp_dir.h"

namespace spool::test {

/// The commands, one a line. Thread-safe to look at.
class Lines final : public quorum::StateMachine {
 public:
  void apply(std::uint64_t /*index*/, std::string_view command) override {
    const std::lock_guard guard(mutex_);
    text_ += command;
    text_ += '\n';
  }
  [[nodiscard]] std::string snapshot() const override { return text(); }
  [[nodiscard]] Result<void> restore(std::string_view snapshot) override {
    const std::lock_guard guard(mutex_);
    text_ = snapshot;
    return {};
  }
  [[nodiscard]] std::string text() const {
    const std::lock_guard guard(mutex_);
    return text_;
  }

 private:
  mutable std::mutex mutex_;
  std::string text_;
};

/// Waits until it holds; false after 30 s.
[[nodiscard]] inline bool eventually(const std::function<bool()>& holds) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

class QuorumNode {
 public:
  /// `channel` belongs to this node from now on.
  QuorumNode(std::unique_ptr<peer::Channel> channel, const quorum::Options& options,
             Fs& fs = posix_fs())
      : channel_(std::move(channel)) {
    auto node = std::make_unique<quorum::Node>(
        fs, options, *channel_, lines_,
        quorum::Events{.member = [this](const std::string& id) { tell("member " + id); },
                       .notice = [this](const std::string& text) { tell(text); },
                       .refused = [this](const Error& why) { tell("refused: " + why.message()); }});
    if (const Result<void> started = node->start(); !started) {
      tell("start: " + started.error().message());
      return;
    }
    quorum_ = std::move(node);
  }
  ~QuorumNode() {
    quorum_.reset();
    channel_.reset();
  }
  QuorumNode(const QuorumNode&) = delete;
  QuorumNode& operator=(const QuorumNode&) = delete;

  quorum::Quorum* operator->() const { return quorum_.get(); }
  [[nodiscard]] bool opened() const { return quorum_ != nullptr; }
  [[nodiscard]] std::string text() const { return lines_.text(); }
  [[nodiscard]] bool leads() const { return quorum_ && quorum_->leadership().ready; }
  [[nodiscard]] std::vector<std::string> told() const {
    const std::lock_guard guard(mutex_);
    return told_;
  }
  [[nodiscard]] bool was_told(const std::string& part) const {
    const std::vector<std::string> all = told();
    return std::any_of(all.begin(), all.end(), [&part](const std::string& line) {
      return line.find(part) != std::string::npos;
    });
  }
  /// Waits for the outcome of one call.
  [[nodiscard]] Result<std::uint64_t> wait(
      const std::function<void(quorum::Quorum&, quorum::Quorum::Done)>& call) const {
    std::promise<Result<std::uint64_t>> outcome;
    call(*quorum_,
         [&outcome](Result<std::uint64_t> index) { outcome.set_value(std::move(index)); });
    return outcome.get_future().get();
  }
  [[nodiscard]] Result<std::uint64_t> propose(const std::string& command) const {
    return wait([&command](quorum::Quorum& q, quorum::Quorum::Done done) {
      q.propose(command, std::move(done));
    });
  }
  [[nodiscard]] std::size_t voters() const {
    const auto members = quorum_->members();
    return static_cast<std::size_t>(
        std::count_if(members.begin(), members.end(),
                      [](const auto& m) { return m.role == quorum::Role::kVoter; }));
  }

 private:
  void tell(std::string line) {
    const std::lock_guard guard(mutex_);
    told_.push_back(std::move(line));
  }
  std::unique_ptr<peer::Channel> channel_;
  Lines lines_;
  mutable std::mutex mutex_;  ///< guards told_
  std::vector<std::string> told_;
  std::unique_ptr<quorum::Quorum> quorum_;
};

}  // namespace spool::test
