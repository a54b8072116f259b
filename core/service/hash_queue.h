// Decides which password is hashed next. Clients are served round-robin, and calls that wait for
// the same password and salt share one hash. Authenticator owns this class.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "core/service/environment.h"

namespace vesper::service {

class HashQueue {
 public:
  // Receives the hash, or nullopt if the queue is full or the system is out of memory.
  using Then = std::function<void(const std::optional<Key>&)>;

  explicit HashQueue(PasswordHasher& hasher) : hasher_(hasher) {}

  void add(const std::string& password, const std::string& salt, const Key& fingerprint,
           std::uint64_t client, Then then) {
    if (bytes_ >= kBytes && queues_.contains(client)) return then(std::nullopt);
    const auto [job, is_new] = jobs_.try_emplace(fingerprint, Job{password, salt});
    job->second.waiting.push_back(std::move(then));
    if (!is_new) return;
    bytes_ += job->second.bytes();
    queues_[client].push_back(fingerprint);
    if (queues_[client].size() == 1) turns_.push_back(client);
    if (jobs_.size() == 1) begin_next();
  }

  void on_hashed(const std::optional<Key>& key) {
    VESPER_CHECK(!turns_.empty());
    const std::uint64_t client = turns_.front();
    turns_.pop_front();
    std::deque<Key>& queue = queues_.at(client);
    const auto job = jobs_.extract(queue.front());
    queue.pop_front();
    bytes_ -= job.mapped().bytes();
    queue.empty() ? void(queues_.erase(client)) : turns_.push_back(client);
    VESPER_CHECK(turns_.size() == queues_.size());
    VESPER_CHECK(turns_.empty() == jobs_.empty());
    if (!jobs_.empty()) begin_next();
    for (const Then& then : job.mapped().waiting) then(key);
  }

  void forget_waiters() {
    for (auto& [fingerprint, job] : jobs_) job.waiting.clear();
  }

  void verify() const;

 private:
  // The queue's capacity. Hashing a full queue takes a minute or two. While the queue is full, only
  // a client without a waiting job may add one. CallBudgets limits these extra jobs, because each
  // job belongs to a call.
  static constexpr std::size_t kBytes = std::size_t{1024} * 1024;

  struct Job {
    std::string password;
    std::string salt;
    std::vector<Then> waiting;

    std::size_t bytes() const { return 1024 + password.size(); }
  };

  void begin_next() {
    const Job& next = jobs_.at(queues_.at(turns_.front()).front());
    hasher_.begin(next.password, next.salt);
  }

  PasswordHasher& hasher_;
  std::size_t bytes_ = 0;                            // the total of Job::bytes
  std::map<Key, Job> jobs_;                          // by fingerprint
  std::map<std::uint64_t, std::deque<Key>> queues_;  // by client
  std::deque<std::uint64_t> turns_;  // the waiting clients; the first one's job is being hashed
};

}  // namespace vesper::service
