// Runs slow_key beside the event loop. Its thread has the normal priority, because with a lower one
// logins time out on a busy host. Only the loop's thread calls it.
#pragma once

#include "core/service/environment.h"
#include "net/auth/cryptography.h"
#include "net/loop/event_loop.h"
#include "net/loop/thread_pool.h"

namespace vesper::net::auth {

// It must outlive the loop's thread.
class Hasher final : public service::PasswordHasher {
 public:
  // Called on the loop's thread.
  using OnHashed = std::function<void(const std::optional<service::Key>&)>;

  Hasher(EventLoop& loop, OnHashed on_hashed) : loop_(loop), on_hashed_(std::move(on_hashed)) {}

  void begin(const std::string& password, const std::string& salt) override {
    thread_.post([this, password, salt] {
      loop_.post([this, key = slow_key(password, salt)] { on_hashed_(key); });
    });
  }

 private:
  EventLoop& loop_;
  const OnHashed on_hashed_;
  ThreadPool thread_{1};
};

}  // namespace vesper::net::auth
