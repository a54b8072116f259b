// The long values of replies that are not sent yet. Replies with the same value share its bytes,
// which count once in the budget, and once for each client that has not read them yet. HttpServer
// owns it; only the loop's thread calls it.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <utility>

#include "core/base/bytes.h"
#include "net/http/clients.h"

namespace vesper::net {

class UnsentValues {
 public:
  using Client = std::shared_ptr<HttpClients::Client>;
  explicit UnsentValues(Budget& budget) : budget_(budget) {}

  // A value that is due to one client.
  class Value {
   public:
    Value(SharedBytes value, Client client, UnsentValues& all)
        : bytes(std::move(value)), client_(std::move(client)), all_(all) {
      client_->replies.used += bytes.size();
    }
    ~Value() {
      VESPER_CHECK(bytes.size() <= client_->replies.used);
      client_->replies.used -= bytes.size();
      const auto held = all_.values_.find(bytes.view().data());
      held->second.readers.erase(client_.get());
      if (held->second.readers.empty()) all_.values_.erase(held);
    }
    Value(const Value&) = delete;
    Value& operator=(const Value&) = delete;

    const SharedBytes bytes;

   private:
    const Client client_;
    UnsentValues& all_;
  };

  // Keep the result until the reply is sent. nullptr: the budget has too few bytes left.
  std::shared_ptr<const Value> hold(const SharedBytes& bytes, const Client& client) {
    auto held = values_.find(bytes.view().data());
    if (held == values_.end()) {
      if (!budget_.admits(client->replies, bytes.size())) return nullptr;
      held = values_.try_emplace(bytes.view().data(), budget_).first;
      VESPER_CHECK(held->second.share.grow_to(bytes.size()));
    }
    std::weak_ptr<const Value>& known = held->second.readers[client.get()];
    if (auto value = known.lock()) return value;
    const auto value = std::make_shared<const Value>(bytes, client, *this);
    known = value;
    return value;
  }

 private:
  struct Held {
    explicit Held(Budget& budget) : share(budget, account) {}
    Budget::Account account;
    Budget::Share share;
    std::map<const HttpClients::Client*, std::weak_ptr<const Value>> readers;
  };

  Budget& budget_;
  std::map<const std::byte*, Held> values_;  // by the address of their bytes
};

}  // namespace vesper::net
