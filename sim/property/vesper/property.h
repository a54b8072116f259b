// Property tests of your own protocol against a simulated vesper cluster. The manual is
// sim/PROPERTIES.md. Build with -std=c++20 and `pkg-config --cflags --libs vesper-property`.
//
// Source code that uses this header keeps working with later versions. These may add names, members
// and enumerators, so do not derive from its types or unpack them with structured bindings. The
// namespace `detail` and the members of Task are not for users.
#pragma once

#include <rapidcheck.h>

#include <any>
#include <chrono>
#include <coroutine>
#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace vesper::property {

using namespace std::chrono_literals;
using Time = std::chrono::milliseconds;  // simulated
using Revision = std::int64_t;

// --- A plan: all that happens in one case. Times count from when the cluster is ready ---

struct Cluster {
  int nodes = 3;
  Time latency = 1ms;        // between nodes, on average
  int loss_percent = 0;      // of the messages between nodes
  int snapshot_entries = 0;  // between two snapshots; 0: as in production
  std::uint32_t seed = 1;    // of all delays, losses and election timeouts
};

// A fault of the cluster. It ends after its length.
struct Fault {
  enum Kind {
    kCrash,      // it loses power
    kStop,       // it shuts down gracefully
    kPause,      // as with SIGSTOP
    kIsolate,    // clients reach it, but no other node does
    kCutLink,    // its messages to the next node are lost
    kClockJump,  // its clock jumps ahead by the length, so leases may end early
    kCompact,    // the history is compacted as it grows, and watches fall behind; any node
  };
  static constexpr int kLeader = -1;
  static constexpr int kAll = -2;
  // As the length of any fault, this stands for 8 s plus twice the longest lease, timeout or sleep
  // that the programs have used so far.
  static constexpr Time kLong = 8001ms;

  Kind kind = kCrash;
  int node = kLeader;  // from 0, modulo the number of nodes
  Time at = 0ms;
  Time length = 1s;
};

// A fault of a client, at one call of an operation. Those "after" need a call that succeeds.
struct ClientFault {
  enum Kind {
    // The process stands still for the length, and renews no lease.
    kPauseBefore,
    kPauseAfter,  // the answer is there, but your code has not seen it
    // The operation is abandoned. The client starts again after the length.
    kCrashBefore,
    kCrashAfter,
    // The call throws. These do nothing to sleep(), and to calls that wait for changes or a loss.
    kLoseRequest,
    kDelayRequest,  // but its request still arrives, after the length
    kLoseAnswer,
    // The process runs on, but from before the call and for the length, nothing passes
    kCutOff,   // between it and any node
    kSilence,  // on the connections of its watches and renewals; calls to other nodes work
    // gen::client_fault() draws none of the rest. They need a call as kLoseRequest does.
    kTimeout,       // it gets etcd's timeout after the length, and has no effect
    kTimeoutAfter,  // the same, but it takes effect
    kEndLease,      // an operator revokes the client's leases, and the request waits for the length
    kLagMember,     // for the length, serializable reads at its node are stale
    kCutMember,     // its node loses the others for the length
    kOutage,        // all nodes are down for the length
  };
  Kind kind = kPauseBefore;
  int call = 1;  // counted from 1
  Time length = 1s;
  // Otherwise Operation::fault strikes a background program too: see Simulation::background().
  bool spares_background = false;
};

// One run of your program. A client carries out its operations one after another.
template <class What>
struct Operation {
  int client = 0;
  Time at = 0ms;  // it starts no earlier
  What what;
  std::optional<ClientFault> fault = {};
  // For example at a call that recovers from `fault`. These strike no background program.
  std::vector<ClientFault> more_faults = {};
};

// A fault of one background program alone. Its call counts from the start of the case.
struct BackgroundFault {
  int program = 0;  // in the order of Simulation::background(), from 0, modulo their count
  ClientFault fault = {};
};

template <class What>
struct Plan {
  Cluster cluster = {};
  std::vector<Fault> faults = {};
  std::vector<Operation<What>> operations = {};
  std::vector<BackgroundFault> background_faults = {};
};

// --- Clients ---

// A coroutine that gives a T. It starts when it is awaited. Await it only once.
template <class T = void>
class Task;

enum class Lease : std::int64_t { kNone = 0 };

// For a key that does not exist, the value is empty and the numbers are 0.
struct KeyValue {
  std::string key;
  std::string value;
  Revision created = 0;
  Revision modified = 0;
  Lease lease = Lease::kNone;

  bool exists() const { return created != 0; }
  // The value as a decimal number, or 0 if the key does not exist. Throws if it is not a number.
  std::int64_t number() const;
};

struct Lock {
  std::string key;
  Revision revision = 0;  // higher for each later holder: a fencing token
};

// A transaction: if all conditions hold, all writes happen at once. Each function returns *this, so
// keep `Txn().put(...)` by value, not by reference.
class Txn {
 public:
  enum Relation { kEqual, kGreater, kLess, kNotEqual };
  struct Result {
    bool succeeded = false;  // the conditions held
    // What each get() and list() of the chosen branch has found. An absent key gives an empty list.
    std::vector<std::vector<KeyValue>> reads;
  };

  Txn& if_absent(std::string_view key);
  Txn& if_value(std::string_view key, std::string_view value);
  // The key has not been written since this was read, or is absent now as it was then.
  Txn& if_unchanged(const KeyValue& read);
  Txn& if_held(const Lock& lock);
  // Values compare as bytes, so "10" is less than "9". For an absent key, no relation holds.
  Txn& if_value_is(std::string_view key, Relation relation, std::string_view value);
  // For an absent key, these numbers are 0.
  Txn& if_created(std::string_view key, Relation relation, Revision revision);
  Txn& if_modified(std::string_view key, Relation relation, Revision revision);
  Txn& if_version(std::string_view key, Relation relation, std::int64_t version);

  Txn& put(std::string_view key, std::string_view value, Lease lease = Lease::kNone);
  Txn& erase(std::string_view key);
  Txn& erase_prefix(std::string_view prefix);
  // Reads see the writes before them. Client::transact() gives their results.
  Txn& get(std::string_view key);
  Txn& list(std::string_view prefix);
  // "Else": the writes and reads after this happen only if a condition does not hold.
  Txn& otherwise();

 private:
  friend struct TxnParts;
  enum class Kind {
    kIfValue,
    kIfCreated,
    kIfModified,
    kIfVersion,
    kIfHeld,
    kPut,
    kErase,
    kGet,
    kOtherwise
  };
  struct Part {
    Kind kind;
    std::string key = {};
    std::string value = {};
    std::int64_t number = 0;
    Relation relation = kEqual;
    bool is_prefix = false;
  };
  Txn& add(Part part);
  std::vector<Part> parts_;
};

// A call that does not succeed throws Rejected or Unknown. If your program does not catch it, the
// operation ends, and the client goes on with its next one.
struct CallError : std::runtime_error {
  using std::runtime_error::runtime_error;
};
// The call has changed nothing, and never will.
struct Rejected : CallError {
  using CallError::CallError;
};
// The call may have taken effect, or may still do so, even after later calls.
struct Unknown : CallError {
  using CallError::CallError;
};

enum class Read { kLinearizable, kSerializable };

// A process with a connection to the cluster. Each function that returns a Task is a call.
class Client {
 public:
  // A watch, a read or a compaction needs a revision that is no longer in the history.
  struct Compacted : Rejected {
    explicit Compacted(Revision oldest_kept = 0);
    Revision oldest;  // that is left; only a watch learns it, otherwise 0
  };
  struct Page {
    std::vector<KeyValue> keys;
    bool has_more = false;
    Revision revision = 0;  // at which they were read
  };
  enum class Watch : std::uint64_t {};

  virtual int id() const = 0;
  // Since the nodes started, as in reports and pictures. A plan's times count from a later moment.
  virtual Time now() const = 0;
  // Of the store, in the last answer.
  virtual Revision revision() const = 0;

  virtual Task<KeyValue> get(std::string_view key, Read read = Read::kLinearizable) = 0;
  // Ordered by key.
  virtual Task<std::vector<KeyValue>> list(std::string_view prefix,
                                           Read read = Read::kLinearizable) = 0;
  // As they were at a revision; 0: the newest. The limit 0 is none. For the next page, pass the
  // revision and the last key of this one.
  Task<KeyValue> get_at(std::string_view key, Revision at);
  Task<Page> list_at(std::string_view prefix, Revision at, std::int64_t limit = 0,
                     std::string_view after_key = {});
  // The number of puts since the key was created.
  Task<std::int64_t> version_of(std::string_view key);

  virtual Task<> put(std::string_view key, std::string_view value, Lease lease = Lease::kNone) = 0;
  // Whether the key existed.
  virtual Task<bool> erase(std::string_view key) = 0;
  // How many keys there were.
  Task<std::int64_t> erase_prefix(std::string_view prefix);
  // Whether the conditions held.
  virtual Task<bool> commit(const Txn& txn) = 0;
  Task<Txn::Result> transact(const Txn& txn);
  // Discards the history before this revision.
  Task<> compact(Revision oldest);

  // Waits for the first changes after a revision. A deletion has only `key` and `modified`.
  // Empty: none has arrived in time, which does not prove that there is none.
  virtual Task<std::vector<KeyValue>> watch(std::string_view prefix, Revision after,
                                            Time timeout) = 0;
  // Collects changes until it is closed or this operation ends. It survives a broken connection.
  Watch open_watch(std::string_view prefix, Revision after);
  // Takes them, or waits for some as watch() does.
  Task<std::vector<KeyValue>> next_changes(Watch open, std::optional<Time> timeout = {});
  void close_watch(Watch open);

  // The time is rounded up to seconds, and to at least 2.
  virtual Task<Lease> grant(Time time_to_live) = 0;
  // Renews the lease in the background, until this operation ends.
  virtual void keep_alive(Lease lease) = 0;
  // After keep_alive(): the lease has ended, or no renewal was confirmed for its time to live.
  // It is then no longer renewed. False does not prove that it lives.
  bool is_lost(Lease lease);
  // Waits until is_lost(), and returns it.
  Task<bool> wait_for_loss(Lease lease, std::optional<Time> timeout = {});
  // Deletes its keys and releases its locks. It succeeds also if the lease has ended.
  virtual Task<> revoke(Lease lease) = 0;
  // Waits as long as others hold it.
  virtual Task<Lock> lock(std::string_view name, Lease lease) = 0;
  virtual Task<> unlock(const Lock& lock) = 0;

  virtual Task<> sleep(Time time) = 0;

 protected:
  ~Client() = default;
};

// --- Properties ---

struct Node {
  bool is_up = false;      // if not, the rest is 0
  bool is_leader = false;  // as far as it knows
  std::uint64_t term = 0;
  Revision revision = 0;  // of its own copy of the store
};

// What is true at one moment: the committed keys, and the nodes.
class State {
 public:
  virtual Time now() const = 0;  // as Client::now()
  virtual Revision revision() const = 0;
  virtual KeyValue get(std::string_view key) const = 0;
  virtual std::vector<KeyValue> list(std::string_view prefix) const = 0;
  virtual std::vector<Node> nodes() const = 0;

 protected:
  ~State() = default;
};

// One case of a property. Say what must hold, then call run() once.
class Simulation {
 public:
  using Condition = std::function<bool(const State&)>;

  // A key that exists when the plan begins.
  virtual void given(std::string key, std::string value) = 0;
  // Must hold at every revision, and after every event.
  virtual void always(std::string name, Condition condition) = 0;
  // Must hold at some moment after all operations and faults have ended.
  virtual void eventually(std::string name, Condition condition) = 0;
  // How long to wait for that, or for the end of any operation, after the faults and after the
  // leases that nobody renews. Default: 60 s.
  virtual void set_timeout(Time timeout) = 0;
  // Must hold at some moment of at least one case. It shows that the test reaches what it is for.
  void sometimes(std::string name, Condition condition);
  // What Fault::kLong stands for: if your program measures time with now(), or assumes a limit.
  void set_long_fault(Time length);
  // Runs beside the operations with a client of its own, and need not end. It starts again after a
  // crash or an uncaught CallError. The fault of each operation also strikes one such program:
  // that with the number of the operation's client, modulo their count.
  void background(std::string name, std::function<Task<>(Client&)> program);

  // Calls `Task<> program(Client&, What)` for each operation. Returns only if all has held.
  template <class What, class Program>
  void run(const Plan<What>& plan, Program program);

 protected:
  ~Simulation() = default;

 private:
  virtual void run_programs(const Plan<std::function<Task<>(Client&)>>& plan) = 0;
};

// Calls `property(Simulation&, const Input&)` for 100 random inputs, usually plans; RC_PARAMS sets
// their number and seed. If the plans come from gen::plan(), it then pairs each call of your
// program with each fault that the random plans had, while other clients act. VESPER_MAX_TIME, such
// as "2m", gives the search a budget of time instead. Shrinks a failure, prints it with a command
// that replays it, and writes its picture to the working directory. Returns whether all cases have
// passed.
template <class Input, class Property>
[[nodiscard]] bool check(const std::string& name, const rc::Gen<Input>& inputs, Property property);

// --- Generators ---

namespace gen {

rc::Gen<Cluster> cluster();
rc::Gen<Fault> fault();
rc::Gen<ClientFault> client_fault();
// Conditions and writes on these keys, with the values "0" to "3".
rc::Gen<Txn> txn(std::vector<std::string> keys);

struct PlanOptions {
  int clients_max = 4;
  int operations_max = 24;
  int faults_max = 6;
  int client_fault_percent = 50;  // of the operations
  rc::Gen<Cluster> clusters = cluster();
  rc::Gen<Fault> faults = fault();
  rc::Gen<ClientFault> client_faults = client_fault();
  // The fault model: which of the drawn faults your program must survive. The names are those of
  // scenario files, such as "pause" or "lose_reply"; sim/PROPERTIES.md lists them.
  std::vector<std::string> fault_kinds = {};  // only these; empty: all that are not rare
  std::vector<std::string> without_faults = {};
  std::vector<std::string> with_faults = {};  // rare ones, such as "end_lease"
  std::optional<Time> longest_fault = {};     // also the length that Fault::kLong gets
  // The faults of clients in one case of the systematic search; one operation may meet all of them.
  // 0: check() runs only random plans, in which each operation has at most one.
  int planned_faults_max = 3;
};
template <class What>
rc::Gen<Plan<What>> plan(const rc::Gen<What>& operations, const PlanOptions& options = {});

}  // namespace gen

// These print generated values as C++, so that you can keep a failed plan as a test.
std::ostream& operator<<(std::ostream& out, const Txn& txn);
template <class What>
std::ostream& operator<<(std::ostream& out, const Plan<What>& plan);

// --- The interface ends here. The rest implements its templates ---

namespace detail {

template <class T>
struct Returned {
  std::optional<T> value;
  void return_value(T result) { value.emplace(std::move(result)); }
  T take() { return std::move(*value); }
};
template <>
struct Returned<void> {
  void return_void() {}
  void take() {}
};

struct ResumeCaller : std::suspend_always {
  template <class Promise>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> done) noexcept {
    return done.promise().caller;
  }
};

template <class To, class From, class Convert>
Plan<To> map(const Plan<From>& plan, Convert convert) {
  Plan<To> mapped{plan.cluster, plan.faults, {}, plan.background_faults};
  for (const Operation<From>& each : plan.operations)
    mapped.operations.push_back(
        {each.client, each.at, convert(each.what), each.fault, each.more_faults});
  return mapped;
}

struct Case {
  std::string input;
  std::function<void(Simulation&)> property;
};
bool check_cases(const std::string& name, const rc::Gen<Case>& cases);
rc::Gen<Plan<std::any>> plans(const rc::Gen<std::any>& operations, const gen::PlanOptions& options);
std::string describe(const Plan<std::string>& plan);

}  // namespace detail

template <class T>
class [[nodiscard]] Task {
 public:
  struct promise_type : detail::Returned<T> {
    promise_type() = default;
    Task get_return_object() { return Task(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() { return {}; }
    detail::ResumeCaller final_suspend() noexcept { return {}; }
    void unhandled_exception() { error = std::current_exception(); }

    std::coroutine_handle<> caller;
    std::exception_ptr error;
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const { return handle_.done(); }
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> caller) {
    handle_.promise().caller = caller;
    return handle_;
  }
  T await_resume() {
    if (handle_.promise().error) std::rethrow_exception(handle_.promise().error);
    return handle_.promise().take();
  }

 private:
  using Handle = std::coroutine_handle<promise_type>;
  explicit Task(Handle handle) : handle_(handle) {}
  Handle handle_;
};

template <class What, class Program>
void Simulation::run(const Plan<What>& plan, Program program) {
  run_programs(detail::map<std::function<Task<>(Client&)>>(plan, [&program](const What& what) {
    // A coroutine, so that an argument lives long enough even if it is a converted copy.
    return [&program, &what](Client& client) -> Task<> { co_await program(client, what); };
  }));
}

template <class Input, class Property>
bool check(const std::string& name, const rc::Gen<Input>& inputs, Property property) {
  const auto to_case = [&property](const Input& input) {
    return detail::Case{rc::toString(input),
                        [&property, input](Simulation& each) { property(each, input); }};
  };
  return detail::check_cases(name, rc::gen::map(inputs, to_case));
}

template <class What>
rc::Gen<Plan<What>> gen::plan(const rc::Gen<What>& operations, const PlanOptions& options) {
  const auto erased = rc::gen::map(operations, [](const What& what) { return std::any(what); });
  return rc::gen::map(detail::plans(erased, options), [](const Plan<std::any>& drawn) {
    return detail::map<What>(drawn, [](const std::any& what) { return std::any_cast<What>(what); });
  });
}

template <class What>
std::ostream& operator<<(std::ostream& out, const Plan<What>& plan) {
  return out << detail::describe(detail::map<std::string>(plan, rc::toString<What>));
}

}  // namespace vesper::property
