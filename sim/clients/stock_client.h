// An ordinary application: one long-lived client that knows all members and behaves like etcd's Go
// client. It puts and gets at a fixed rate, without waiting for earlier calls.
#pragma once

#include "sim/clients/workload.h"

namespace vesper::sim {

class StockClient {
 public:
  static constexpr Duration kInterval = Duration::milliseconds(100);

  // The client must outlive the world's last event.
  explicit StockClient(Cluster& cluster) : client_(cluster, kId, {.rotates = true}) {
    cluster.client_names[kId] = "stock client";
    call();
  }
  void stop() { client_.crash({}); }

  std::uint64_t successes() const { return successes_; }
  // Describes the last failed call, such as `a put failed with "context deadline exceeded"`. Empty
  // if no call has failed.
  const std::string& last_failure() const { return last_failure_; }

 private:
  static constexpr std::uint64_t kId = 801;
  static constexpr std::string_view kKey = "s/stock";

  void call() {
    client_.after(kInterval, [this] { call(); });
    // The choice is random, because the client calls the members in rotation: with a fixed pattern,
    // one member might never get a put.
    const bool is_put = client_.draws().below(4) != 0;
    const std::string value = unique_value(client_.cluster());
    client_.call(is_put ? service::Execute({kv::Put{kKey, value}})
                        : service::Execute({kv::Range{.keys = {kKey, {}}}}),
                 {.timeout = Duration::seconds(5)}, [this, is_put](const Response& response) {
                   if (!response.error) {
                     ++successes_;
                     return;
                   }
                   last_failure_ = std::string(is_put ? "a put" : "a get") + " failed with \"" +
                                   response.error->message + '"';
                 });
  }

  Client client_;
  std::uint64_t successes_ = 0;
  std::string last_failure_;
};

}  // namespace vesper::sim
