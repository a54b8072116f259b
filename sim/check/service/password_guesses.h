// Tracks which clients one member may have barred from its cache of logins. A member bars a client
// for the rest of a second once 16 of its passwords have not matched that cache (kMissesASecond in
// core/service/authenticator.cc). The member then hashes even that client's correct password.
// All times are whole seconds of the member's wall clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace vesper::sim {

class PasswordGuesses {
 public:
  // A call of `client` has brought `password`, right or wrong, to the member.
  void on_sent(std::uint64_t client, std::string_view password) {
    senders_[significant_part(password)].insert(client);
  }

  // A call with a wrong password has arrived. The member usually compares the password with its
  // cache at once, so the call counts even if it times out before the hash, as it does without a
  // leader. A call that gets further is compared up to four times, and leads to on_wrong_hash.
  void on_wrong_call(std::uint64_t client, std::uint64_t now) {
    Client& guesser = clients_[client];
    if (std::exchange(guesser.second, now) != now) guesser.wrong_calls = 0;
    if (++guesser.wrong_calls >= kWrongCallsThatBar) guesser.barred_at = now;
  }

  // The member hashes a wrong password. Any number of calls may share that one hash, so each client
  // that has sent the password may be barred.
  void on_wrong_hash(std::string_view password, std::uint64_t now) {
    for (const std::uint64_t client : senders_[significant_part(password)])
      clients_[client].barred_at = now;
  }

  // Whether a client that has sent `password` may have been barred in this second or the previous
  // one. A hash can wait in the member's queue until the next second.
  bool may_bypass_cache(std::string_view password, std::uint64_t now) const {
    const auto senders = senders_.find(significant_part(password));
    return senders != senders_.end() && std::ranges::any_of(senders->second, [&](auto client) {
             const auto found = clients_.find(client);
             return found != clients_.end() && found->second.barred_at &&
                    now <= *found->second.barred_at + 1;
           });
  }

 private:
  static constexpr int kWrongCallsThatBar = 16;

  struct Client {
    std::uint64_t second = 0;  // the second that wrong_calls covers
    int wrong_calls = 0;
    std::optional<std::uint64_t> barred_at;
  };

  // For a user with a bcrypt hash, the member hashes only the first 72 bytes of a password.
  static std::string significant_part(std::string_view password) {
    return std::string(password.substr(0, 72));
  }

  std::map<std::string, std::set<std::uint64_t>> senders_;  // by password
  std::map<std::uint64_t, Client> clients_;
};

}  // namespace vesper::sim
