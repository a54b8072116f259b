// Limits what all clients use together: connections, requests in progress, or bytes. The limit for
// one client falls as the budget fills up. So a single client can use most of the budget, but can
// never lock the other clients out.
#pragma once

#include <cstddef>

#include "core/base/check.h"

namespace vesper {

class Budget {
 public:
  explicit Budget(std::size_t bound) : bound_(bound), free_(bound) {}
  ~Budget() { VESPER_CHECK(used() == 0); }
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;

  std::size_t bound() const { return bound_; }
  std::size_t used() const { return bound_ - free_; }

  // The amount that one client uses of one budget.
  struct Account {
    std::size_t used = 0;
  };

  // Whether the client may use `more` in addition to what its account has.
  bool admits(const Account& account, std::size_t more) const {
    // A client may hold up to about kTimes times the amount that remains free. So a single client
    // gets at most 8/9 of the budget, and two equal clients get 8/17 each.
    constexpr std::size_t kTimes = 8;
    return more <= free_ && account.used + more <= kTimes * (free_ - more + 1);
  }

  // The part of the budget that one connection or call uses. The destructor gives the part back.
  class Share {
   public:
    Share(Budget& budget, Account& account) : budget_(budget), account_(&account) {}
    ~Share() { give_back(); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Returns false, and leaves the share unchanged, if the budget does not admit the growth.
    // Requires: `amount` is at least the current amount.
    bool grow_to(std::size_t amount) {
      const std::size_t more = amount - amount_;
      if (!budget_.admits(*account_, more)) return false;
      budget_.free_ -= more;
      account_->used += more;
      amount_ = amount;
      return true;
    }

    // Like grow_to, but the share may also shrink, which always succeeds.
    bool resize(std::size_t amount) {
      if (amount > amount_) return grow_to(amount);
      VESPER_CHECK(amount_ <= budget_.used());
      VESPER_CHECK(amount_ <= account_->used);
      budget_.free_ += amount_ - amount;
      account_->used -= amount_ - amount;
      amount_ = amount;
      return true;
    }

    std::size_t amount() const { return amount_; }
    void give_back() { resize(0); }
    // From now on this share counts for another client, even beyond that client's limit.
    void move_to(Account& account) {
      VESPER_CHECK(amount_ <= account_->used);
      account_->used -= amount_;
      account_ = &account;
      account_->used += amount_;
    }

   private:
    Budget& budget_;
    Account* account_;
    std::size_t amount_ = 0;
  };

 private:
  const std::size_t bound_;
  std::size_t free_;
};

}  // namespace vesper
