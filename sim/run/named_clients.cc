#include "sim/run/named_clients.h"

#include <fmt/format.h>

#include "sim/clients/lease_keeper.h"
#include "sim/clients/watch_stream.h"
#include "sim/scenario/scripted_calls.h"
#include "sim/scenario/serializer.h"

namespace vesper::sim {

namespace {

constexpr std::uint64_t kFirstScriptedId = 800;
// The default timeout, except for calls that wait for other clients (lock, campaign and observe).
constexpr Duration kScriptedTimeout = Duration::seconds(5);

class NamedClients final : public ScriptedClients {
 public:
  NamedClients(const Scenario& scenario, Cluster& cluster)
      : scenario_(scenario), world_(cluster.world), faults_(cluster.faults) {
    for (const Step& step : scenario.steps) {
      const auto* action = std::get_if<actions::ByClient>(&step.action);
      references_.push_back(action ? action->references() : References());
      if (action == nullptr || processes_.contains(action->client)) continue;
      const std::uint64_t id = kFirstScriptedId + processes_.size();
      cluster.client_names[id] = action->client;
      processes_.try_emplace(action->client, cluster, id);
    }
  }

 private:
  // A call or a stream that a step has begun, and that is not over.
  struct Open {
    std::uint64_t call = 0;
    AnswerSpec expected;
    Instant timeout;                                 // Instant() if there is no timeout
    std::optional<std::vector<std::string>> events;  // what a stream has received so far
    bool is_established = false;                     // the call is a stream, and has been opened
    WatchStream* stream = nullptr;
    std::uint64_t watcher = 0;
    std::vector<std::byte> file;  // the snapshot bytes received so far

    bool lacks_something() const {
      return !is_established || expected.error || (expected.events && expected.events != events);
    }
    bool may_stay_so() const { return is_established ? !lacks_something() : expected.may_fail; }
  };
  struct Process {
    Process(Cluster& cluster, std::uint64_t id) : client(cluster, id, {}) {}
    Client client;
    std::optional<LeaseKeeper> keeper{std::in_place, client, true};
    std::deque<WatchStream> streams;
    std::map<std::size_t, Open> open;  // by step
  };

  const actions::ByClient& action_of(std::size_t step) const {
    return std::get<actions::ByClient>(scenario_.steps[step].action);
  }
  Process& process_of(std::size_t step) { return processes_.at(action_of(step).client); }
  Open* find(std::size_t step) {
    const auto found = process_of(step).open.find(step);
    return found == process_of(step).open.end() ? nullptr : &found->second;
  }

  // --- The interface ScriptedClients ---

  std::optional<std::string> obstacle(std::size_t step) const override {
    const actions::ByClient& action = action_of(step);
    const bool is_from_outside =
        is_any_of<verbs::Pause, verbs::Resume, verbs::Disconnect, verbs::Crash>(action.verb);
    if (!is_from_outside && processes_.at(action.client).client.is_paused())
      return action.client + " is paused";
    for (const std::string& name : references_[step].leases) {
      if (!lease(name)) return fmt::format("the lease {} was not granted", name);
    }
    for (const std::string& name : references_[step].won) {
      if (!learned_.wins.contains({action.client, name}))
        return fmt::format("{} has not won \"{}\"", action.client, name);
    }
    for (const std::string& name : references_[step].steps) {
      if (!learned_.revisions.contains(name))
        return fmt::format("the step \"{}\" has not succeeded", name);
    }
    return std::nullopt;
  }

  bool begin(std::size_t step, std::optional<NodeId> member) override {
    const actions::ByClient& action = action_of(step);
    Process& process = process_of(step);
    if (action.is<verbs::Local>()) {
      const bool has_effect = finds_work(action, process);
      act_locally(action, process);
      return has_effect;
    }
    Open& open = process.open[step] = {.expected = action.expect};
    if (auto& revision = open.expected.revision)
      revision = {{}, static_cast<std::uint64_t>(learned_.resolve(revision))};
    if (member) process.client.prefer(*member);
    if (action.is<verbs::Stream>()) open.events.emplace();
    action.is<verbs::Watch>() ? watch(step, open) : call(step, open, member);
    return true;
  }

  bool is_done(std::size_t step) const override {
    const actions::ByClient& action = action_of(step);
    const auto& open = processes_.at(action.client).open;
    if (action.is<verbs::Await>()) {
      return std::none_of(open.begin(), open.end(),
                          [](const auto& each) { return each.second.lacks_something(); });
    }
    return !action.wait || !open.contains(step) || open.at(step).is_established;
  }

  void resume(const std::string& client) override { processes_.at(client).client.resume(); }
  void resume_all() override {
    for (auto& [name, process] : processes_) process.client.resume();
  }

  std::optional<Instant> missing_until() const override {
    std::optional<Instant> latest;
    for (const auto& [name, process] : processes_) {
      for (const auto& [step, open] : process.open) {
        if (!open.may_stay_so() && !scenario_.steps[step].optional)
          latest = std::max(latest.value_or(Instant()), open.timeout);
      }
    }
    return latest;
  }

  void stop() override {
    for (auto& [name, process] : processes_) {
      for (const auto& [step, open] : process.open) {
        if (!open.may_stay_so() && !scenario_.steps[step].optional)
          report_missing(step, open, "the end of the run");
      }
      crash(process);
    }
  }

  bool has(const std::string& client) const override { return processes_.contains(client); }
  Injector& faults() override { return faults_; }

  std::optional<kv::LeaseId> lease(const std::string& name) const override {
    const auto found = learned_.leases.find(name);
    return found == learned_.leases.end() ? std::nullopt : std::optional(found->second);
  }
  std::optional<SharedBytes> backup(const std::string& name) const override {
    const auto found = learned_.backups.find(name);
    return found == learned_.backups.end() ? std::nullopt : std::optional(found->second);
  }
  const std::optional<WrongAnswer>& wrong_answer() const override { return wrong_; }

  // --- Verbs ---

  bool finds_work(const actions::ByClient& action, const Process& process) const {
    if (const auto* of = std::get_if<verbs::LetExpire>(&action.verb)) {
      return std::ranges::any_of(processes_, [&](const auto& each) {
        return each.second.keeper->leases().contains(*lease(of->lease.text));
      });
    }
    if (action.is<verbs::Pause>()) return !process.client.is_paused();
    if (action.is<verbs::Resume>()) return process.client.is_paused();
    if (action.is<verbs::Progress>()) return !process.streams.empty();
    return !action.is<verbs::Cancel>() || !process.open.empty();
  }

  void act_locally(const actions::ByClient& action, Process& process) {
    if (const auto* of = std::get_if<verbs::LetExpire>(&action.verb)) {
      for (auto& [name, each] : processes_) each.keeper->remove(*lease(of->lease.text));
    }
    if (action.is<verbs::Pause>()) process.client.pause();
    if (action.is<verbs::Resume>()) process.client.resume();
    if (action.is<verbs::Disconnect>()) process.client.break_connections({});
    if (action.is<verbs::Crash>()) crash(process);
    if (action.is<verbs::Progress>()) {
      for (const WatchStream& each : process.streams)
        process.client.send(each.call(), service::RequestProgress());
    }
    if (action.is<verbs::Cancel>()) {
      for (const auto& [step, open] : give_up(process))
        open.stream ? open.stream->remove(open.watcher) : process.client.cancel(open.call);
    }
  }

  void crash(Process& process) {
    give_up(process);
    process.client.crash({});
    process.keeper.emplace(process.client, true);
    process.streams.clear();
  }

  // Abandons and returns the client's open calls. A missing answer is reported only for steps that
  // have an explicit `expect`.
  std::map<std::size_t, Open> give_up(Process& process) {
    for (const auto& [step, open] : process.open) {
      if (open.expected != AnswerSpec() && !open.may_stay_so())
        report_missing(step, open, "the client gave up");
    }
    return std::exchange(process.open, {});
  }

  void call(std::size_t step, Open& open, std::optional<NodeId> member) {
    const actions::ByClient& action = action_of(step);
    CallSettings settings{action.timeout, action.needs_leader, member};
    if (!action.timeout && !is_any_of<verbs::Lock, verbs::Campaign, verbs::Observe>(action.verb))
      settings.timeout = kScriptedTimeout;
    if (settings.timeout) open.timeout = world_.now() + *settings.timeout;
    if (action.is<verbs::Observe>()) {
      open.is_established = true;  // the server sends no confirmation for this stream
      settings.on_reply = [this, step](const service::Reply& reply) {
        on_event(step, std::string(std::get<service::CurrentLeader>(reply.body).record.value()));
      };
    }
    if (action.is<verbs::Snapshot>()) {
      settings.on_reply = [this, step](const service::Reply& reply) {
        const ByteView part = std::get<service::SnapshotPart>(reply.body).bytes.view();
        if (Open* const own = find(step))
          own->file.insert(own->file.end(), part.begin(), part.end());
      };
    }
    Client& client = process_of(step).client;
    open.call =
        client.call(request_of(action, learned_), settings, [this, step](const Response& response) {
          if (response.reply && !response.error) learn(step, response);
          on_end(step, parts_of(response));
        });
    if (const auto* renewal = std::get_if<verbs::KeepAlive>(&action.verb)) {
      client.send(open.call, service::RenewLease{*lease(renewal->lease.text)});
      client.half_close(open.call);
    }
  }

  void watch(std::size_t step, Open& open) {
    const auto& wanted = std::get<verbs::Watch>(action_of(step).verb);
    Process& process = process_of(step);
    open.stream = &process.streams.emplace_back(
        process.client, action_of(step).needs_leader,
        [this, step](const service::Reply& reply) { on_watch_reply(step, reply); });
    open.watcher = open.stream->add({.key = wanted.range_key(),
                                     .end = wanted.range_end(),
                                     .from = learned_.resolve(wanted.revision),
                                     .takes_fragments = true},
                                    [this, step](const std::vector<kv::Event>& events) {
                                      for (const kv::Event& each : events)
                                        on_event(step, event_text(each.record()));
                                    });
  }

  static std::string event_text(const kv::Record& record) {
    if (record.is_tombstone()) return fmt::format("DELETE {}", record.key());
    return fmt::format("PUT {}{}{}", record.key(), record.value().empty() ? "" : " ",
                       record.value());
  }

  // --- Answers ---

  void learn(std::size_t step, const Response& response) {
    const actions::ByClient& action = action_of(step);
    const kv::Revision revision = response.reply->revision;
    learned_.revisions[scenario_.steps[step].name] = revision;
    if (action.is<verbs::Snapshot>())
      learned_.backups[scenario_.steps[step].name] = SharedBytes::copy_of(find(step)->file);
    if (const auto* grant = std::get_if<verbs::Grant>(&action.verb)) {
      const kv::Granted& granted = *response.part<kv::Granted>();
      learned_.leases[grant->lease] = granted.lease;
      if (grant->keep_alive) process_of(step).keeper->add(granted.lease, granted.seconds);
    }
    if (const auto* lock = std::get_if<verbs::Lock>(&action.verb))
      learned_.wins[{action.client, lock->lock}] = {response.as<service::Locked>()->key, revision};
    if (const auto* elected = response.as<service::Elected>())
      learned_.wins[{action.client, elected->name}] = {elected->key, elected->created};
    if (const auto* login = std::get_if<verbs::Login>(&action.verb))
      process_of(step).client.log_in(*response.as<service::Token>(), login->password);
  }

  void on_watch_reply(std::size_t step, const service::Reply& reply) {
    Open* const open = find(step);
    if (open == nullptr) return;
    if (is_any_of<service::WatchCreated>(reply.body)) open->is_established = true;
    if (open->stream->has(open->watcher)) return;
    if (const auto* refused = std::get_if<service::WatchRefused>(&reply.body))
      on_end(step, {.error = refused->reason});
    if (const auto* ended = std::get_if<service::WatchEnded>(&reply.body)) {
      on_end(step, {.error = ended->compacted != 0 ? kv::describe(kv::Failure::kCompacted)
                                                   : ended->reason});
    }
  }

  void on_event(std::size_t step, const std::string& event) {
    Open* const open = find(step);
    if (open == nullptr || !open->expected.events) return;
    const std::size_t place = open->events->size();
    open->events->push_back(event);
    if (place >= open->expected.events->size() || (*open->expected.events)[place] != event)
      report(step, *open, format_answer({.events = open->events}));
  }

  void on_end(std::size_t step, AnswerSpec answer) {
    const auto over = process_of(step).open.extract(step);
    if (!over) return;
    const Open& open = over.mapped();
    if (open.expected.events) answer.events = open.events;
    const std::optional<AnswerSpec> found = difference(open.expected, answer);
    if (!found) return;
    const bool is_absent = open.expected.value && found->values && found->values->empty();
    report(step, open, is_absent ? "no such key" : format_answer(*found));
  }

  void report_missing(std::size_t step, const Open& open, const char* moment) {
    std::string found = open.is_established ? "no error" : "no answer";
    if (open.is_established && open.expected.events) found = format_answer({.events = open.events});
    report(step, open, fmt::format("{} before {}", found, moment));
  }

  void report(std::size_t step, const Open& open, const std::string& found) {
    if (wrong_) return;
    wrong_ = {step, open.stream ? open.stream->call() : open.call, format_answer(open.expected),
              found};
  }

  const Scenario& scenario_;
  const World& world_;
  Injector& faults_;
  std::vector<References> references_;  // by step
  std::map<std::string, Process> processes_;
  Learned learned_;
  std::optional<WrongAnswer> wrong_;
};

}  // namespace

std::unique_ptr<ScriptedClients> make_named_clients(const Scenario& scenario, Cluster& cluster) {
  return std::make_unique<NamedClients>(scenario, cluster);
}

}  // namespace vesper::sim
