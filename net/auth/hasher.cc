#include "net/auth/hasher.h"

#include <utility>

namespace vesper::net::auth {

// A few seconds of work. Beyond it, only a client with none waiting may add one.
constexpr std::size_t kWaitingPasswords = 64;
constexpr std::size_t kWaitingPasswordsMax = 1024;

Hasher::Hasher(EventLoop& loop) : loop_(loop), thread_([this] { work(); }) {}

Hasher::~Hasher() {
  hand_over({.is_last = true});
  thread_.join();
}

bool Hasher::has_room(std::uint64_t client) const {
  if (has_stopped_) return false;
  return jobs_.size() < (queues_.contains(client) ? kWaitingPasswords : kWaitingPasswordsMax);
}

void Hasher::stop() {
  has_stopped_ = true;
  for (auto& [name, job] : jobs_) {
    for (const Then& then : std::exchange(job.waiting, {})) then(std::nullopt);
  }
}

void Hasher::hash(std::string password, std::string salt, std::uint64_t client, Then then) {
  const Key name = fingerprint(password, salt);
  const auto [job, is_new] = jobs_.try_emplace(name, Job{{std::move(password), std::move(salt)}});
  job->second.waiting.push_back(std::move(then));
  if (!is_new) return;
  queues_[client].push_back(name);
  if (queues_[client].size() == 1) turns_.push_back(client);
  if (jobs_.size() == 1) hand_over(job->second.input);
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
    loop_.post([this, key = slow_key(input.password, input.salt)] { end(key); });
  }
}

void Hasher::end(const std::optional<Key>& key) {
  const std::uint64_t client = turns_.front();
  turns_.pop_front();
  std::deque<Key>& queue = queues_.at(client);
  const auto job = jobs_.extract(queue.front());
  queue.pop_front();
  queue.empty() ? void(queues_.erase(client)) : turns_.push_back(client);
  if (!jobs_.empty()) hand_over(jobs_.at(queues_.at(turns_.front()).front()).input);
  for (const Then& then : job.mapped().waiting) then(key);
}

}  // namespace vesper::net::auth
