// One client of a plan. It runs the user's coroutine for each of its operations, turns the calls
// into those of the simulated client library, and injects the operation's fault.
#pragma once

#include <deque>

#include "sim/clients/lease_keeper.h"
#include "sim/clients/watch_stream.h"
#include "sim/property/history.h"

namespace vesper::property {

using Program = std::function<Task<>(Client&)>;

// What the processes of a case share.
struct Shared {
  sim::Cluster& cluster;
  History& history;
  std::map<Lease, std::int64_t> lease_seconds;
  // The latest time, past or future, at which an operation or a fault begins or ends.
  Instant last_change;
  const Client* running = nullptr;  // whose program runs now

  void changes_at(Instant at) { last_change = std::max(last_change, at); }
};

class Process final : public Client {
 public:
  Process(Shared& shared, int id, std::string name);

  // Their times count from now. They must outlive this.
  void start(std::deque<const Operation<Program>*> operations);
  // Closes its connections.
  void stop() { library_.crash({}); }
  bool is_done() const { return operations_.empty(); }
  const std::string& name() const { return name_; }
  const std::string& last_call() const { return last_call_; }
  // What its program has thrown, unless that was a CallError.
  const std::exception_ptr& error() const { return error_; }

  int id() const override { return id_; }
  Time now() const override { return to_time(world_.now()); }
  Revision revision() const override { return revision_; }
  Task<KeyValue> get(std::string_view key, Read read) override;
  Task<std::vector<KeyValue>> list(std::string_view prefix, Read read) override;
  Task<> put(std::string_view key, std::string_view value, Lease lease) override;
  Task<bool> erase(std::string_view key) override;
  Task<bool> commit(const Txn& txn) override;
  Task<std::vector<KeyValue>> watch(std::string_view prefix, Revision after, Time timeout) override;
  Task<Lease> grant(Time time_to_live) override;
  void keep_alive(Lease lease) override;
  Task<> revoke(Lease lease) override;
  Task<Lock> lock(std::string_view name, Lease lease) override;
  Task<> unlock(const Lock& lock) override;
  Task<> sleep(Time time) override;

 private:
  // Which errors prove that a call has had no effect.
  enum class Proof : std::uint8_t {
    kAnyError,  // it only reads
    kRefusal,
    kNone,  // it has several steps, or the library repeats it
  };
  struct Request {
    std::string text;
    service::Request request;
    Proof proof = Proof::kRefusal;
    std::vector<Keys> keys;
    std::optional<service::RpcError> harmless;  // counts as a success
  };
  template <class T>
  using Convert = std::function<T(const sim::Response&)>;
  // Suspends the program until wake().
  struct Suspend : std::suspend_always {
    std::coroutine_handle<>* slot;
    void await_suspend(std::coroutine_handle<> program) const { *slot = program; }
  };

  Suspend suspend() { return {{}, &suspended_}; }
  void wake();
  void plan_operation(Duration delay);
  void end_operation(Duration down_for);
  void note(std::string text) { shared_.history.add(world_.now(), name_, std::move(text)); }

  // Whether the operation has this fault at the current call. It then counts as injected.
  bool takes_fault(ClientFault::Kind kind);
  Time fault_length() const { return operations_.front()->fault->length; }
  Task<> interrupt(ClientFault::Kind pause, ClientFault::Kind crash);
  // Every call goes through this. `work` does what is special to it.
  template <class T>
  Task<T> call(std::string text, Task<T> work);
  // A call that is one request. `convert` makes its result from the response.
  template <class T>
  Task<T> ask(Request request, Convert<T> convert);
  template <class T>
  Task<T> exchange(Request request, Convert<T> convert);
  void send(const Request& request, sim::Client::Then then);
  void send_with_faults(const Request& request, sim::Response& response);
  Task<std::vector<KeyValue>> wait_for_changes(Keys keys, Revision after, Time timeout);
  Task<> wait(Time time);

  Shared& shared_;
  sim::World& world_ = shared_.cluster.world;
  const int id_;
  const std::string name_;
  sim::Client library_;
  std::optional<sim::LeaseKeeper> keeper_;
  std::optional<sim::WatchStream> watches_;
  std::uint64_t watches_ended_ = 0;
  Revision revision_ = 0;
  Instant started_;
  std::deque<const Operation<Program>*> operations_;  // the first one runs, or is next
  int calls_ = 0;                                     // of that operation
  std::string last_call_;
  std::exception_ptr error_;
  std::coroutine_handle<> suspended_;
  std::optional<Task<>> program_;  // last, because its destructors may use the rest
};

}  // namespace vesper::property
