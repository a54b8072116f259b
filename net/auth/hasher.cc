#include "net/auth/hasher.h"

#include <sys/resource.h>
#include <unistd.h>

namespace vesper::net::auth {

// About a tenth of a busy core.
constexpr int kHashingNiceness = 10;

Hasher::Hasher(EventLoop& loop) : loop_(loop), thread_([this] { work(); }) {}

Hasher::~Hasher() {
  hand_over({.is_last = true});
  thread_.join();
}

bool Hasher::has_room(std::uint64_t client) const {
  const auto queue = queues_.find(client);
  return budget_.admits(queue == queues_.end() ? Budget::Account() : queue->second.account, 1);
}

void Hasher::hash(std::string password, std::string salt, std::uint64_t client, Then then) {
  const Key name = fingerprint(password, salt);
  const auto [job, is_new] = jobs_.try_emplace(name, Job{{std::move(password), std::move(salt)}});
  job->second.waiting.push_back(std::move(then));
  if (!is_new) return;
  Queue& queue = queues_.try_emplace(client, budget_).first->second;
  queue.jobs.push_back(name);
  VESPER_CHECK(queue.share.grow_to(queue.jobs.size()));
  if (queue.jobs.size() == 1) turns_.push_back(client);
  if (jobs_.size() == 1) hand_over(job->second.input);
}

void Hasher::hand_over(Input input) {
  const std::lock_guard lock(mutex_);
  next_ = std::move(input);
  has_next_.notify_one();
}

void Hasher::work() {
  ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), kHashingNiceness);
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
  Queue& queue = queues_.at(client);
  const auto job = jobs_.extract(queue.jobs.front());
  queue.jobs.pop_front();
  queue.share.resize(queue.jobs.size());
  queue.jobs.empty() ? void(queues_.erase(client)) : turns_.push_back(client);
  if (!jobs_.empty()) hand_over(jobs_.at(queues_.at(turns_.front()).jobs.front()).input);
  for (const Then& then : job.mapped().waiting) then(key);
}

}  // namespace vesper::net::auth
