#include "net/loop/event_loop.h"

#include <pthread.h>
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
  event.events = EPOLLIN | EPOLLET;  // each write is an event, so nobody has to read
  event.data.ptr = nullptr;
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, woken_.get(), &event);
}

EventLoop::~EventLoop() {
  stop();
}

Status EventLoop::start(const char* name) {
  if (!epoll_.is_open() || !woken_.is_open()) return io_error("cannot create the event loop");
  try {
    thread_ = std::thread([this, name] { run(name); });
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
  if (!is_woken_.exchange(true) && is_waiting_) ::eventfd_write(woken_.get(), 1);
}

std::chrono::nanoseconds EventLoop::cpu_time() const {
  timespec time{};
  if (thread_id_ != 0) ::clock_gettime(cpu_clock_, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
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

void EventLoop::forget(int descriptor) {
  VESPER_CHECK(::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, descriptor, nullptr) == 0);
}

void EventLoop::run(const char* name) {
  if (name != nullptr) ::pthread_setname_np(::pthread_self(), name);
  VESPER_CHECK(::pthread_getcpuclockid(::pthread_self(), &cpu_clock_) == 0);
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
  // Either this thread sees is_woken_, or wake() sees is_waiting_.
  is_waiting_ = true;
  const int count = poll(events, is_woken_ ? now_ : deadline);
  is_waiting_ = false;
  now_ = std::chrono::steady_clock::now();
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    if (event.data.ptr != nullptr) static_cast<Source*>(event.data.ptr)->on_ready(event.events);
  }
  // Cleared before the posted tasks are read: a task that is posted later wakes the loop again.
  is_woken_.exchange(false);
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
