// Runs slow_key beside the event loop. Its thread has the normal priority, because with a lower one
// logins time out on a busy host. Only the loop's thread calls it.
#pragma once

#include <condition_variable>

#include "core/service/environment.h"
#include "net/loop/event_loop.h"

namespace vesper::net::auth {

class Hasher final : public service::PasswordHasher {
 public:
  // Called on the loop's thread.
  using OnHashed = std::function<void(const std::optional<service::Key>&)>;

  Hasher(EventLoop& loop, OnHashed on_hashed)
      : loop_(loop), on_hashed_(std::move(on_hashed)), thread_([this] { work(); }) {}
  // Requires: the loop's thread has ended.
  ~Hasher() override;

  void begin(const std::string& password, const std::string& salt) override {
    hand_over({password, salt});
  }

 private:
  struct Input {
    std::string password;
    std::string salt;
    bool is_last = false;  // instead: the thread ends
  };

  void hand_over(Input input);
  void work();

  EventLoop& loop_;
  const OnHashed on_hashed_;
  std::mutex mutex_;
  std::condition_variable has_next_;
  std::optional<Input> next_;  // guarded by mutex_
  std::thread thread_;
};

}  // namespace vesper::net::auth
