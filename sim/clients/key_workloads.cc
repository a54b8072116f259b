// Random client programs (workload.h) that write, read, watch and compact keys.
#include "sim/clients/watch_stream.h"
#include "sim/clients/workload.h"
#include "sim/service/invalid_operations.h"

namespace vesper::sim {

namespace {

class WriterWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    for (auto count = one_in(6) ? 2 + below(4) : 1; count > 0; --count)
      one_in(6) ? ask_node() : operate();
    if (one_in(12)) call(one_of(invalid_operations()).request);
    step_later();
  }

  void operate() {
    const std::string key = any_key();
    const std::string value = unique_value(cluster_) + std::string(one_in(5) ? 150 : 0, '.');
    if (one_in(4)) {
      return execute({kv::Range{.keys = {key, one_in(2) ? "s0" : ""},
                                .revision = one_in(4) ? board_.revision + 2 - below(30) : 0,
                                .serializable = one_in(3)}});
    }
    if (one_in(8)) return execute({kv::Delete{{key, one_in(3) ? "s/l" : ""}, one_in(2)}});
    if (!one_in(3)) return execute({kv::Put{key, value, one_in(8) ? board_.lease : 0, one_in(2)}});
    kv::Transaction all;
    all.compares.push_back(
        {.keys = {key, {}}, .relation = kv::Compare::Relation::kLess, .number = below(20)});
    for (const char* each : {"s/k0", "s/k1", "s/k2"}) all.success.push_back({kv::Put{each, value}});
    all.failure.push_back({kv::Range{{key, {}}}});
    execute({all});
  }

  // Sends a request like those of the REST API's endpoint /request.
  void ask_node() {
    const char* const key = one_in(4) ? "t/json" : "s/json";
    const auto value = std::make_shared<std::string>('"' + unique_value(cluster_) + '"');
    node::Request request = node::Get{key, one_in(2)};
    if (one_in(2)) request = node::Put{.key = key, .value = *value, .is_json = one_in(2)};
    if (one_in(12)) request = node::Register();
    call(service::AskNode{request}, {}, {.bytes = value});
  }
};

class WatcherWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    step_after(think_time() * (is_calm_ && !watchers_.empty() ? 10 : 1));
    std::erase_if(watchers_, [this](std::uint64_t each) { return !stream_.has(each); });
    if (std::ssize(watchers_) < most_) return watchers_.push_back(stream_.add(draw_watcher()));
    if (most_ == 0) return;
    if (one_in(5)) stream_.remove(one_of(watchers_));
    if (one_in(5)) client_.send(stream_.call(), service::RequestProgress());
    if (one_in(10)) client_.stop_reading(stream_.call(), up_to(4000));
    if (!one_in(40)) return;
    client_.half_close(stream_.call());
    client_.after(up_to(3000), [this, id = stream_.call()] { client_.cancel(id); });
  }

  service::CreateWatch draw_watcher() {
    service::CreateWatch wanted{
        .key = any_key(),
        .interest = {{}, one_in(2), one_in(8), one_in(8)},
        .from = one_in(2) ? 0 : std::max<kv::Revision>(board_.revision + 3 - below(30), 1),
        .id = one_in(5) ? below(4) : 0,
        .wants_notices = one_in(3),
        .takes_fragments = one_in(2)};
    if (is_quiet_ || one_in(6)) {
      wanted.key = "s/quiet";
    } else if (!one_in(3)) {
      wanted.end = "s0";
    }
    return wanted;
  }

  const bool is_calm_ = one_in(2);               // the client seldom sends anything
  const bool is_quiet_ = is_calm_ && one_in(3);  // the watched key never changes
  const std::int64_t most_ = below(5);
  WatchStream stream_{client_, one_in(2)};
  std::vector<std::uint64_t> watchers_;
};

// A slow watcher that also writes, lists and deletes the watched keys. It reads one flow-control
// window of events a few times a second, and occasionally stops reading for up to 15 s.
class SlowReaderWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    if (watcher_ == 0) pause();
    if (!stream_.has(watcher_)) {
      watcher_ = stream_.add({.key = std::string(kKeys.key),
                              .end = std::string(kKeys.end),
                              .interest = {.wants_previous = !one_in(4)},
                              .takes_fragments = true});
    }
    step_later();
    if (is_waiting_) return;
    const std::string key = std::string(kKeys.key) + std::to_string(below(48));
    const std::string value = unique_value(cluster_) + std::string(500, '.');
    kv::Operation operation{kv::Put{key, value}};
    if (one_in(30)) operation = {kv::Range{kKeys}};
    if (one_in(80)) operation = {kv::Delete{kKeys, one_in(2)}};
    is_waiting_ =
        call(service::Execute(operation), [this](const Response&) { is_waiting_ = false; }) != 0;
  }

  void pause() {
    const Duration time = one_in(150) ? up_to(15'000) : up_to(300);
    client_.stop_reading(stream_.call(), time);
    client_.after(time + Duration::microseconds(1), [this] { pause(); });
  }

  static constexpr kv::KeyRange kKeys{"s/slow/", "s/slow0"};
  WatchStream stream_{client_, false};
  std::uint64_t watcher_ = 0;
  bool is_waiting_ = false;
};

// Like Kubernetes: compacts up to the revision that it saw one interval ago.
class CompactorWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    if (seen_ > 1) execute({kv::Compact{seen_}});
    execute({kv::Put{"s/compacted", unique_value(cluster_)}}, [this](const Response& response) {
      if (!response.error) seen_ = response.reply->revision;
    });
    step_after(std::max(cluster_.spec.compact_every.value(), Duration::milliseconds(1)));
  }

  kv::Revision seen_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_writer(Client& client, Noticeboard& board) {
  return std::make_unique<WriterWorkload>(client, board);
}

std::unique_ptr<Workload> make_watcher(Client& client, Noticeboard& board) {
  return std::make_unique<WatcherWorkload>(client, board);
}

std::unique_ptr<Workload> make_slow_reader(Client& client, Noticeboard& board) {
  return std::make_unique<SlowReaderWorkload>(client, board);
}

std::unique_ptr<Workload> make_compactor(Client& client, Noticeboard& board) {
  return std::make_unique<CompactorWorkload>(client, board);
}

}  // namespace vesper::sim
