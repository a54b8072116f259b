// The single thread that runs a node's network and core. It waits for sockets, for tasks from other
// threads and for deadlines, and calls the code that handles them. Nothing that runs on it may
// block. Runtime, HttpServer and PeerLinks use it; vesperd and the tests own it.
//
// In each round, the loop first notifies every source that is ready. Then it calls end_round() of
// every user, in the order in which they were added. So inputs that arrive together are processed
// together, and their outputs leave together.
#pragma once

#include <sys/epoll.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <thread>
#include <vector>

#include "core/base/result.h"
#include "net/loop/file_descriptor.h"

namespace vesper::net {

using LoopTime = std::chrono::steady_clock::time_point;
// Means "no deadline".
inline constexpr LoopTime kNever = LoopTime::max();

// What code on the loop's thread needs from the loop. Tests replace it to control time.
class Reactor {
 public:
  // Receives the events of a descriptor.
  class Source {
   public:
    virtual ~Source() = default;
    // `events`: EPOLLIN etc. A source may close itself or others here. Its owner must keep the
    // object until the round ends, because a later event of this round may still refer to it.
    virtual void on_ready(std::uint32_t events) = 0;
  };

  class User {
   public:
    virtual ~User() = default;
    // Called once per round. The next round begins at next_deadline() at the latest.
    virtual void end_round() = 0;
    virtual LoopTime next_deadline() const = 0;
    // The loop ends; this is its last call to the user.
    virtual void on_stop() = 0;
  };

  virtual ~Reactor() = default;
  // The user must outlive the loop's thread.
  virtual void add(User& user) = 0;
  // Level-triggered. Closing a descriptor ends its watch. Errors: kIo.
  virtual Status watch(int descriptor, std::uint32_t events, Source& source) = 0;
  virtual void change(int descriptor, std::uint32_t events, Source& source) = 0;
  // Ends the watch of a descriptor that stays open.
  virtual void forget(int descriptor) = 0;
  // When this round began.
  virtual LoopTime now() const = 0;
  virtual LoopTime read_clock() const = 0;
};

class EventLoop final : public Reactor {
 public:
  // For a watchdog.
  struct Progress {
    pid_t thread = 0;          // 0: the loop does not run
    std::uint64_t rounds = 0;  // that have ended
  };

  EventLoop();
  // Calls stop().
  ~EventLoop() override;
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // --- Before start() ---
  void add(User& user) override { users_.push_back(&user); }
  // Errors: kIo if the system has no free descriptor or cannot start a thread.
  // `name`: that of the thread, for tools such as top.
  Status start(const char* name = nullptr);

  // --- Any thread ---
  // Ends the thread and waits for it. Users and sources may be destroyed afterwards. Tasks that
  // have not run by then are dropped.
  void stop();
  // Runs the task on the loop's thread in the next round.
  void post(std::function<void()> task);
  // Starts a round immediately.
  void wake();
  Progress progress() const { return {thread_id_, rounds_}; }
  // Of the loop's thread; 0 if that does not run.
  std::chrono::nanoseconds cpu_time() const;

  // --- The loop's thread, or any thread before start() ---
  Status watch(int descriptor, std::uint32_t events, Source& source) override;
  void change(int descriptor, std::uint32_t events, Source& source) override;
  void forget(int descriptor) override;
  LoopTime now() const override { return now_; }
  LoopTime read_clock() const override { return std::chrono::steady_clock::now(); }

 private:
  void run(const char* name);
  void wait();
  int poll(std::span<epoll_event> events, LoopTime deadline);
  void run_posted();

  FileDescriptor epoll_;
  FileDescriptor woken_;
  std::vector<User*> users_;
  std::thread thread_;
  LoopTime now_;
  std::atomic<bool> is_woken_{false};    // since the last wait
  std::atomic<bool> is_waiting_{false};  // only then must wake() write to woken_
  std::mutex mutex_;
  std::vector<std::function<void()>> posted_;  // guarded by mutex_
  std::vector<std::function<void()>> tasks_;   // of this round
  std::atomic<bool> stop_{false};
  std::atomic<pid_t> thread_id_{0};
  clockid_t cpu_clock_ = 0;  // set before thread_id_
  std::atomic<std::uint64_t> rounds_{0};
};

}  // namespace vesper::net
