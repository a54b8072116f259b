#include "net/auth/hasher.h"

#include "net/auth/cryptography.h"

namespace vesper::net::auth {

Hasher::~Hasher() {
  hand_over({.is_last = true});
  thread_.join();
}

void Hasher::hand_over(Input input) {
  const std::lock_guard lock(mutex_);
  next_ = std::move(input);
  has_next_.notify_one();
}

void Hasher::work() {
  while (true) {
    std::unique_lock lock(mutex_);
    has_next_.wait(lock, [this] { return next_.has_value(); });
    const Input input = *std::exchange(next_, std::nullopt);
    lock.unlock();
    if (input.is_last) return;
    loop_.post([this, key = slow_key(input.password, input.salt)] { on_hashed_(key); });
  }
}

}  // namespace vesper::net::auth
