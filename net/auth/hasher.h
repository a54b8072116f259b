// Runs slow_key beside the event loop, one password at a time. Its thread has the normal priority,
// because with a lower one logins time out on a busy host. Clients take turns, and all who wait for
// the same password share the work. Gate owns it; only the loop's thread calls it.
#pragma once

#include <condition_variable>
#include <deque>
#include <map>

#include "net/auth/passwords.h"
#include "net/loop/event_loop.h"

namespace vesper::net::auth {

class Hasher {
 public:
  explicit Hasher(EventLoop& loop);
  // Requires: the loop's thread has ended.
  ~Hasher();

  // Whether this client may let another password wait.
  bool has_room(std::uint64_t client) const;
  // Called in a later round. Nullopt: the system has no memory, or it has stopped.
  using Then = std::function<void(const std::optional<Key>&)>;
  // Requires: has_room(client).
  void hash(std::string password, std::string salt, std::uint64_t client, Then then);
  // Calls every Then now, and has no room from now on.
  void stop();

 private:
  struct Input {
    std::string password;
    std::string salt;
    bool is_last = false;  // instead: the thread ends
  };
  struct Job {
    Input input;
    std::vector<Then> waiting;
  };
  void hand_over(Input input);
  void work();
  void end(const std::optional<Key>& key);

  EventLoop& loop_;
  bool has_stopped_ = false;
  std::map<Key, Job> jobs_;                          // by fingerprint
  std::map<std::uint64_t, std::deque<Key>> queues_;  // by client
  std::deque<std::uint64_t> turns_;  // the first job of the first client is in progress
  std::mutex mutex_;
  std::condition_variable has_next_;
  std::optional<Input> next_;  // guarded by mutex_
  std::thread thread_;
};

}  // namespace vesper::net::auth
