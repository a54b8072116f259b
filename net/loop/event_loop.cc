#include "net/loop/event_loop.h"

#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <system_error>
#include <utility>

namespace vesper::net {

namespace {

// Events taken in one round; the others wait for the next. The server limits the time that it
// spends on them. So a peer or a second client waits only a few rounds behind 16,000 busy
// connections.
constexpr int kEventsARound = 4096;

Error io_error(const char* what) {
  return {ErrorCode::kIo, std::string(what) + ": " + std::strerror(errno)};
}

// Does not shorten the wait: an early round would find nothing to do.
int whole_milliseconds(LoopTime::duration left) {
  const auto time = std::chrono::ceil<std::chrono::milliseconds>(left).count();
  return static_cast<int>(std::clamp<std::int64_t>(time, 0, std::numeric_limits<int>::max()));
}

}  // namespace

EventLoop::EventLoop()
    : epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      woken_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      now_(std::chrono::steady_clock::now()) {
  if (!epoll_.is_open() || !woken_.is_open()) return;  // start() reports it
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.ptr = nullptr;
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, woken_.get(), &event);
}

EventLoop::~EventLoop() {
  stop();
}

Status EventLoop::start() {
  if (!epoll_.is_open() || !woken_.is_open()) return io_error("cannot create the event loop");
  try {
    thread_ = std::thread([this] { run(); });
  } catch (const std::system_error& error) {
    return Error{ErrorCode::kIo,
                 std::string("cannot start a thread for the event loop: ") + error.what()};
  }
  return {};
}

void EventLoop::stop() {
  stop_.store(true);
  wake();
  if (thread_.joinable()) thread_.join();
}

void EventLoop::post(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(task));
  }
  wake();
}

void EventLoop::wake() {
  if (is_woken_.exchange(true)) return;
  ::eventfd_write(woken_.get(), 1);
}

Status EventLoop::watch(int descriptor, std::uint32_t events, Source& source) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = &source;
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, descriptor, &event) == 0) return {};
  return io_error("cannot watch a descriptor");
}

void EventLoop::change(int descriptor, std::uint32_t events, Source& source) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = &source;
  VESPER_CHECK(::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, descriptor, &event) == 0);
}

void EventLoop::run() {
  thread_id_ = ::gettid();
  while (!stop_.load()) {
    wait();
    run_posted();
    for (User* user : users_) user->end_round();
    ++rounds_;
  }
  for (User* user : users_) user->on_stop();
  thread_id_ = 0;
}

void EventLoop::wait() {
  LoopTime deadline = kNever;
  for (const User* user : users_) deadline = std::min(deadline, user->next_deadline());
  std::array<epoll_event, kEventsARound> events;
  const int count = poll(events, deadline);
  now_ = std::chrono::steady_clock::now();
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    if (event.data.ptr != nullptr) {
      static_cast<Source*>(event.data.ptr)->on_ready(event.events);
      continue;
    }
    std::uint64_t times = 0;
    [[maybe_unused]] const ssize_t got = ::read(woken_.get(), &times, sizeof times);
    // Cleared before the posted tasks are read: a task that is posted later wakes the loop again.
    is_woken_.store(false);
  }
}

// Returns the number of events; 0 after the deadline or a signal.
int EventLoop::poll(std::span<epoll_event> events, LoopTime deadline) {
  const int time =
      deadline == kNever ? -1 : whole_milliseconds(deadline - std::chrono::steady_clock::now());
  const int count =
      ::epoll_wait(epoll_.get(), events.data(), static_cast<int>(events.size()), time);
  if (count >= 0) return count;
  if (errno == EINTR) return 0;
  std::fprintf(stderr, "vesper: cannot wait for sockets: %s\n", std::strerror(errno));
  std::abort();
}

void EventLoop::run_posted() {
  {
    const std::lock_guard lock(mutex_);
    tasks_.swap(posted_);
  }
  for (const auto& task : tasks_) task();
  tasks_.clear();
}

}  // namespace vesper::net
