// Runs tasks that may block. The pool begins with one thread, and adds a thread whenever a task
// would have to wait, up to a limit. Tasks begin in the order in which they were posted.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

namespace vesper::net {

class ThreadPool {
 public:
  using Task = std::function<void()>;

  explicit ThreadPool(std::size_t threads_max) : threads_max_(threads_max) { add_thread(); }
  // Waits for all tasks.
  ~ThreadPool() {
    std::unique_lock lock(mutex_);
    is_closed_ = true;
    changed_.notify_all();
    lock.unlock();
    for (std::thread& each : threads_) each.join();
  }

  // The thread that runs the task also destroys it.
  void post(Task task) {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    changed_.notify_one();
    if (++unfinished_ <= threads_.size() || threads_.size() >= threads_max_) return;
    try {
      add_thread();
    } catch (const std::system_error&) {
      // The system cannot create a thread now, so the task waits for an existing thread.
    }
  }

 private:
  void add_thread() {
    threads_.emplace_back([this] { run(); });
  }
  void run() {
    for (std::unique_lock lock(mutex_);; --unfinished_) {
      changed_.wait(lock, [this] { return is_closed_ || !tasks_.empty(); });
      if (tasks_.empty()) return;
      Task task = std::move(tasks_.front());
      tasks_.pop_front();
      lock.unlock();
      task();
      task = nullptr;
      lock.lock();
    }
  }

  const std::size_t threads_max_;
  std::condition_variable changed_;
  std::mutex mutex_;  // guards what follows
  std::deque<Task> tasks_;
  std::size_t unfinished_ = 0;  // tasks that wait or run
  bool is_closed_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace vesper::net
