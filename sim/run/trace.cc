#include "sim/run/trace.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include "sim/scenario/text.h"
#include "sim/world/disk.h"

namespace vesper::sim {

namespace {

std::string name_of(const std::optional<NodeId>& node) {
  return node ? name_of(*node) : "nobody";
}
std::string text(kv::IdempotencyKey once) {
  return fmt::format("{}/{}", once.session.value(), once.number.value());
}

std::string text(LogPosition position) {
  return fmt::format("{}/{}", position.term.value(), position.index.value());
}

struct BodyText {
  std::string operator()(const raft::PreVoteRequest& body) const {
    return " last " + text(body.last_log);
  }
  std::string operator()(const raft::PreVoteReply& body) const {
    return body.granted ? " granted" : " refused";
  }
  std::string operator()(const raft::VoteRequest& body) const {
    return " last " + text(body.last_log) + (body.by_transfer ? " by transfer" : "");
  }
  std::string operator()(const raft::VoteReply& body) const {
    return body.granted ? " granted" : " refused";
  }
  std::string operator()(const raft::AppendRequest& body) const {
    return fmt::format(" previous {} commit {} entries {}", text(body.previous),
                       body.commit.value(), body.entries.size());
  }
  std::string operator()(const raft::AppendReply& body) const {
    if (body.accepted) return fmt::format(" accepted, match {}", body.match.value());
    return fmt::format(" rejected {}, hint {}", body.rejected.value(), text(body.hint));
  }
  std::string operator()(const raft::HeartbeatRequest& body) const {
    return fmt::format(" commit {} round {}", body.commit.value(), body.round.value());
  }
  std::string operator()(const raft::HeartbeatReply& body) const {
    return fmt::format(" round {}", body.round.value());
  }
  std::string operator()(const raft::TimeoutNow&) const { return {}; }
  std::string operator()(const raft::SnapshotRequest& body) const {
    return fmt::format(" snapshot {} bytes {} to {} of {}", text(body.snapshot.last), body.offset,
                       body.offset + body.chunk.size(), body.snapshot.bytes);
  }
  std::string operator()(const raft::SnapshotReply& body) const {
    return fmt::format(" snapshot {} next {} of {}", text(body.snapshot.last), body.next,
                       body.snapshot.bytes);
  }
  std::string operator()(const raft::ReadIndexRequest& body) const {
    return fmt::format(" batch {}", body.batch.value());
  }
  std::string operator()(const raft::ReadIndexReply& body) const {
    if (!body.granted) return fmt::format(" batch {} refused", body.batch.value());
    return fmt::format(" batch {} index {}", body.batch.value(), body.index.value());
  }
};

struct RequestText {
  std::string operator()(const node::Call& call) const {
    kv::Operation operation;
    const auto failure = kv::decode_operation(as_bytes(call.operation), operation);
    return failure ? kv::describe(*failure) : kv::describe(operation) + kv::describe(call.caller);
  }
  std::string operator()(const node::Cancel& cancel) const {
    return fmt::format("cancel request {}", cancel.call.value());
  }
  std::string operator()(const node::Get& get) const {
    return fmt::format("get {}{}", get.key, kv::describe(get.caller));
  }
  std::string operator()(const node::Put& put) const {
    return fmt::format("put {} {}{}", put.key, put.value, kv::describe(put.caller));
  }
  std::string operator()(const node::Register&) const { return "register"; }
  std::string operator()(const node::MoveLeader&) const { return "move the leader"; }
  std::string operator()(const node::RaiseVersion&) const { return "raise the version"; }
  std::string operator()(const node::AddMember& add) const {
    return fmt::format("add a member at {}", add.address);
  }
  std::string operator()(const node::ReplaceMember& replace) const {
    return "replace " + name_of(replace.lost);
  }
  std::string operator()(const node::MoveMember& move) const {
    return fmt::format("move {} to {}", name_of(move.id), move.address);
  }
  std::string operator()(const node::ChangeMembers&) const { return "change the members"; }
  std::string operator()(const node::ListMembers&) const { return "list the members"; }
  std::string operator()(const node::MakeSnapshot&) const { return "make a snapshot"; }
  std::string operator()(const node::ReadSnapshot& read) const {
    return fmt::format("read a snapshot at {}", read.offset);
  }
  std::string operator()(const node::OpenBackup&) const { return "open a backup"; }
  std::string operator()(const node::ReadBackup&) const { return "read a backup"; }
  std::string operator()(const node::CloseBackup&) const { return "close a backup"; }
  std::string operator()(const node::KeepAlive& asked) const {
    return fmt::format("{} lease {}", asked.renews ? "renew" : "time of", asked.lease);
  }
  std::string operator()(const node::OpenStream&) const { return "open a stream"; }
  std::string operator()(const node::CloseStream&) const { return "close the stream"; }
  std::string operator()(const node::Watch& watch) const {
    return fmt::format("watch {}: {} from revision {}{}", watch.id,
                       kv::describe(watch.interest.keys), watch.from, kv::describe(watch.caller));
  }
  std::string operator()(const node::Unwatch& end) const {
    return fmt::format("unwatch {}", end.id);
  }
  std::string operator()(const node::Poll&) const { return "poll"; }
  std::string operator()(const node::Bootstrap&) const { return "bootstrap"; }
  std::string operator()(const node::PrepareStop&) const { return "prepare stop"; }
  std::string operator()(const node::WantProgress&) const { return "want progress"; }
  std::string operator()(const node::StillReading&) const { return "still reading"; }
};

// "success 1.5", "redirect "
struct AnswerText {
  std::string operator()(const node::Got& got) const { return text(got.value); }
  std::string operator()(const node::SnapshotRead& read) const { return text(read.block); }
  std::string operator()(const node::Elsewhere&) const { return "redirect "; }
  std::string operator()(const node::Rejected&) const { return "rejected "; }
  std::string operator()(const node::Unknown&) const { return "unknown "; }
  std::string operator()(const node::Overloaded& refusal) const {
    return fmt::format("overloaded ({}) ", describe(refusal.why));
  }
  std::string operator()(const node::DiskFull&) const { return "disk full "; }
  std::string operator()(const node::PutRefused& refused) const;
  std::string operator()(const node::Impossible& answer) const {
    return "impossible " + answer.why;
  }
  std::string operator()(const node::Called& called) const { return kv::describe(*called.outcome); }
  std::string operator()(const node::Failed& failed) const { return kv::describe(failed.why); }
  std::string operator()(const node::LeaseTime& time) const {
    if (time.granted == 0) return "no such lease";
    return fmt::format("{} of {} s", time.left, time.granted);
  }
  std::string operator()(const node::Polled& news) const {
    std::string all;
    for (const auto& [id, events, until, compacted, refusal] : news->deliveries) {
      all += refusal ? fmt::format("watch {}: {}, ", id, kv::describe(*refusal))
             : compacted != 0
                 ? fmt::format("watch {}: compacted {}, ", id, compacted)
                 : fmt::format("watch {}: {} until {}, ", id, kv::describe(events), until);
    }
    return fmt::format("{}progress {}", all, news->progress);
  }
  template <class Done>
  std::string operator()(const Done& /*done*/) const {
    return "success ";
  }

 private:
  static std::string text(const std::optional<SharedBytes>& value) {
    return value ? fmt::format("success {}", value->text()) : "absent ";
  }
};

// Empty for most verdicts.
const char* verdict_text(kv::Verdict verdict) {
  switch (verdict) {
    case kv::Verdict::kNone:
    case kv::Verdict::kApplied:
      return "";
    case kv::Verdict::kRepeated:
      return ", applied before";
    case kv::Verdict::kOtherBody:
      return ", refused: another body";
    case kv::Verdict::kBelowWindow:
      return ", refused: below the window";
    case kv::Verdict::kExpired:
      return ", refused: expired";
    case kv::Verdict::kNeverIssued:
      return ", refused: never issued";
    case kv::Verdict::kNoSpace:
      return ", refused: no space";
    case kv::Verdict::kStopped:
      return ", stopped by an alarm";
    case kv::Verdict::kDenied:
      return ", denied";
  }
  VESPER_UNREACHABLE();
}

std::string AnswerText::operator()(const node::PutRefused& refused) const {
  return fmt::format("refused {}", verdict_text(refused.verdict));
}

struct EventName {
  const char* operator()(const node::Waiting&) const { return "waits"; }
  const char* operator()(const node::Formed&) const { return "formed"; }
  const char* operator()(const node::Recovered&) const { return "recovered"; }
  const char* operator()(const node::RoleChanged&) const { return "is"; }
  const char* operator()(const node::Paused&) const { return "did not run"; }
  const char* operator()(const node::HandsOver&) const { return "hands over"; }
  const char* operator()(const node::HandOverFailed&) const { return "leadership transfer"; }
  const char* operator()(const node::MembersInForce&) const { return "has the members"; }
  const char* operator()(const node::HasSnapshot&) const { return "has a snapshot"; }
  const char* operator()(const node::StateDiffers&) const { return "differs from"; }
  const char* operator()(const node::InDoubt&) const { return "is in doubt:"; }
  const char* operator()(const node::DoubtOver&) const { return "reports that its doubt is"; }
  const char* operator()(const node::Ignored&) const { return "ignores"; }
  const char* operator()(const node::Stopped&) const { return "stopped"; }
  const char* operator()(const node::Replaces&) const { return "learns that the replacement"; }
  const char* operator()(const node::Refuses&) const { return "refuses"; }
  const char* operator()(const node::CompactsForRoom&) const { return "compacts"; }
  const char* operator()(const node::DiskIsFull&) const { return "reports that its disk"; }
  const char* operator()(const node::DiskHasRoom&) const { return "reports that its disk"; }
};

struct FrameText {
  std::string operator()(const raft::Message& message) const { return describe(message); }
  std::string operator()(const node::Hello&) const { return "Hello"; }
  std::string operator()(const node::Form&) const { return "Form"; }
  std::string operator()(const node::Refusal&) const { return "Refusal"; }
  std::string operator()(const node::VersionRequest&) const { return "VersionRequest"; }
  std::string operator()(const node::VersionReply& body) const {
    return fmt::format("VersionReply highest {}", body.highest.value());
  }
  std::string operator()(const node::Forward& body) const {
    const auto call = kv::decode_call(body.command.view());
    return "Forward " + (call ? kv::describe(*call) : "invalid");
  }
  std::string operator()(const node::LeaseRequest& body) const {
    std::vector<std::string> all;
    for (const node::KeepAlive& each : body.questions) all.push_back(RequestText()(each));
    return fmt::format("LeaseRequest batch {} [{}]", body.batch, fmt::join(all, ", "));
  }
  std::string operator()(const node::LeaseReply& body) const {
    std::vector<std::string> all;
    for (const auto& each : body.times) all.push_back(each ? AnswerText()(*each) : "undecided");
    return fmt::format("LeaseReply batch {} [{}]", body.batch, fmt::join(all, ", "));
  }
  std::string operator()(const node::LinkProbe& body) const {
    constexpr std::array kSteps{"ask",       "ping",      "pong",      "offer",
                                "bulk ping", "complaint", "committed", "ask for all"};
    return fmt::format("LinkProbe {} {}", kSteps[static_cast<std::size_t>(body.step) - 1], body.id);
  }
  std::string operator()(const node::Publish& body) const {
    return fmt::format("Publish {} {}", body.profile.name, raft::joined(body.profile.client_urls));
  }
  std::string operator()(const node::DiskLimit& body) const {
    return fmt::format("DiskLimit {}{}{}", body.bytes, body.is_crowded ? " crowded" : "",
                       body.is_stuck ? " stuck" : "");
  }
  std::string operator()(const node::MemoryLimit& body) const {
    return fmt::format("MemoryLimit {}", body.bytes);
  }
  std::string operator()(const node::LastEntry& body) const {
    return fmt::format("LastEntry {}/{}{}", body.position.term.value(), body.position.index.value(),
                       body.asks ? " asks" : "");
  }
  std::string operator()(const node::ForkNotice& body) const {
    return fmt::format("ForkNotice last {}", body.last.value());
  }
  std::string operator()(const node::LeaderHistory& body) const {
    return fmt::format("LeaderHistory commit {}", body.commit.value());
  }
  std::string operator()(const node::ForkNoted& /*body*/) const { return "ForkNoted"; }
  std::string operator()(const node::Fingerprint& body) const {
    return fmt::format("Fingerprint index {} state {:016x}", body.index.value(), body.state_hash);
  }
};

// Each is empty, or begins with a space.
std::string limits_text(const LinkSpec& link) {
  if (!link.bandwidth.value().is_limited()) return {};
  return ' ' + format_bandwidth(link.bandwidth.value()) +
         (link.queue.value() == Size() ? "" : ", queue " + format_size(link.queue.value()));
}

std::string limits_text(const DiskSpec& disk) {
  const Size each_second{disk.throughput.value().bits_per_second / 8};
  return (disk.size.value() == Size() ? "" : ' ' + format_size(disk.size.value())) +
         (each_second == Size() ? "" : ' ' + format_size(each_second) + "/s");
}

std::string limits_text(const CpuSpec& cpu) {
  if (cpu == CpuSpec()) return {};
  return fmt::format(" {} per input, {} per KiB, {} per key",
                     format_duration(cpu.per_input.value()), format_duration(cpu.per_kib.value()),
                     format_duration(cpu.per_key.value()));
}

}  // namespace

std::string describe(const raft::Message& message) {
  return fmt::format("{} term {}{}", raft::message_name(message.body), message.term.value(),
                     std::visit(BodyText{}, message.body));
}

std::string describe_frame(ByteView frame) {
  const Result<node::Frame> decoded = node::decode_frame(SharedBytes::copy_of(frame));
  if (!decoded.ok()) return "an invalid frame";
  return std::visit(FrameText{}, decoded.value().body);
}

std::string_view describe_loss(FrameStep::Kind kind) {
  switch (kind) {
    case FrameStep::Kind::kDropped:
      return "lost on the way";
    case FrameStep::Kind::kCut:
      return "lost: the link is cut";
    case FrameStep::Kind::kNotRunning:
      return "lost: the node is not running";
    case FrameStep::Kind::kNoRoom:
      return "lost: too many frames wait";
    case FrameStep::Kind::kSent:
    case FrameStep::Kind::kRepeated:
    case FrameStep::Kind::kWaits:
    case FrameStep::Kind::kArrived:
    case FrameStep::Kind::kDeparted:
      break;
  }
  return {};
}

std::string describe(const node::NodeEvent& event) {
  std::string what = std::visit(EventName{}, event.body);
  if (std::holds_alternative<node::RoleChanged>(event.body)) {
    std::string whose;
    if (event.view.role == node::Role::kFollower)
      whose = event.view.leader ? " of " + name_of(event.view.leader) : " without a leader";
    return what + fmt::format(" {}{} in term {}: {}", node::role_name(event.view.role), whose,
                              event.view.term.value(), node::describe(event.body));
  }
  return what + " " + node::describe(event.body);
}

std::string describe(const node::Request& request) {
  return std::visit(RequestText(), request);
}

std::string describe(const node::Answer& answer) {
  return std::visit(AnswerText{}, answer);
}

std::string describe_limits(const WorldConfig& config) {
  std::vector<std::string> parts;
  const auto add = [&](const std::string& what, const auto& spec, const auto& usual) {
    const std::string said = limits_text(spec);
    if (said != limits_text(usual))
      parts.push_back(what + ':' + (said.empty() ? " unlimited" : said));
  };
  add("links", config.network, LinkSpec());
  for (const auto& [ends, link] : config.links)
    add(fmt::format("link {} > {}", name_of(ends.first), name_of(ends.second)), link,
        config.network);
  add("disks", config.disk, DiskSpec());
  for (const auto& [node, disk] : config.disks) add("disk of " + name_of(node), disk, config.disk);
  add("CPUs", config.cpu, CpuSpec());
  for (const auto& [node, cpu] : config.cpus) add("CPU of " + name_of(node), cpu, config.cpu);
  return fmt::to_string(fmt::join(parts, "; "));
}

std::string format_instant(Instant at) {
  return fmt::format("{}.{:09}s", at.nanoseconds() / 1'000'000'000,
                     at.nanoseconds() % 1'000'000'000);
}

void Trace::line(Instant at, std::string_view who, std::string_view what) {
  buffer_.clear();
  fmt::format_to(std::back_inserter(buffer_), "{:>7} {:>16} {}{} {}\n", event_ + 1,
                 format_instant(at), namesake_ ? name_of(*namesake_) + " as " : "", who, what);
  std::replace(buffer_.begin(), buffer_.end(), '\0', '.');  // of sparse values
  sink_.write(buffer_);
}

void Trace::on_world(const WorldConfig& config) {
  const std::string limits = describe_limits(config);
  if (!limits.empty()) line(Instant(), "limits", limits);
}

void Trace::on_swapped(Instant at, NodeId former, NodeId node) {
  line(at, name_of(node),
       fmt::format("now names the machine of {0}, and its own machine is known as {0}",
                   name_of(former)));
}

void Trace::on_busy(Instant at, NodeId node, Duration lasts) {
  line(at, name_of(node), "is busy for " + format_duration(lasts));
}

void Trace::on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) {
  const NodeId id = node.config().id;
  if (!disk.size() || std::exchange(disk_used_[namesake_.value_or(id)], disk.used()) == disk.used())
    return;
  line(at, name_of(id), fmt::format("disk holds {} of {} bytes", disk.used(), *disk.size()));
}

void Trace::on_start(Instant at, NodeId node, std::uint64_t life) {
  line(at, name_of(node), fmt::format("starts life {}", life));
}

void Trace::on_opened(Instant at, const node::Node& node) {
  const node::NodeView view = node.view();
  line(at, name_of(view.id),
       fmt::format("opened: term {} vote {} last {}", view.term.value(), name_of(view.vote),
                   view.last.value()));
}

void Trace::on_crash(Instant at, NodeId node) {
  line(at, name_of(node), "crashes");
}

void Trace::on_stopped(Instant at, NodeId node, const Error& reason) {
  line(at, name_of(node), "stops: " + reason.message);
}

void Trace::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  if (ready.write == WriteId()) return;
  std::string what = fmt::format("writes {}:", ready.write.value());
  if (ready.hard_state) {
    what += fmt::format(" term {} vote {}", ready.hard_state->term.value(),
                        name_of(ready.hard_state->vote));
  }
  if (ready.truncate_from) what += fmt::format(" cut from {}", ready.truncate_from->value());
  if (!ready.entries.empty()) {
    what += fmt::format(" entries {} to {}", text(ready.entries.front().position()),
                        text(ready.entries.back().position()));
  }
  line(at, name_of(view.id), what);
}

void Trace::on_log_durable(Instant at, NodeId node, std::uint64_t ticket) {
  line(at, name_of(node), fmt::format("disk has carried out batch {}", ticket));
}

void Trace::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                       const node::Applied& applied) {
  line(at, name_of(view.id),
       fmt::format("applies {} {}{}", text(entry.position()),
                   applied.state_hash ? fmt::format("state {:016x}", *applied.state_hash)
                                      : "while it sweeps",
                   verdict_text(applied.verdict)));
}

void Trace::on_restored(Instant at, const node::NodeView& view, LogPosition last,
                        std::uint64_t state_hash) {
  line(at, name_of(view.id), fmt::format("restores {} state {:016x}", text(last), state_hash));
}

void Trace::on_node_event(Instant at, const node::NodeEvent& event) {
  line(at, name_of(event.view.id), describe(event));
}

void Trace::on_frame(Instant at, const FrameStep& step) {
  using Kind = FrameStep::Kind;
  const bool leaves = step.kind == Kind::kSent || step.kind == Kind::kRepeated;
  std::string what = fmt::format("#{} ", step.number);
  if (leaves || (step.kind == Kind::kArrived && !step.is_corrupt)) {
    if (step.kind == Kind::kRepeated) what += fmt::format("repeats #{}: ", step.original);
    what += describe_frame(step.bytes);
  } else if (step.kind == Kind::kDeparted) {
    what += fmt::format("leaves the queue after {}, {} bytes", format_duration(step.queued),
                        step.bytes.size());
  } else if (step.kind == Kind::kArrived) {
    what += "corrupted on the way";
  } else {
    what += step.kind == Kind::kWaits ? std::string_view("waits") : describe_loss(step.kind);
  }
  line(at,
       leaves ? fmt::format("{} > {}", name_of(step.from), name_of(step.to))
              : fmt::format("{} < {}", name_of(step.to), name_of(step.from)),
       what);
}

void Trace::on_corrupted(Instant at, NodeId from, NodeId to, ByteView frame, bool left_trace) {
  line(at, fmt::format("{} < {}", name_of(to), name_of(from)),
       fmt::format("a corrupted frame of {} bytes, {}", frame.size(),
                   left_trace ? "accepted" : "ignored"));
}

void Trace::on_invoke(Instant at, const Operation& operation) {
  std::string what = operation.kind == OperationKind::kPut
                         ? fmt::format("put {} {}", operation.key, operation.value)
                         : fmt::format("get {}", operation.key);
  if (operation.once) what += ' ' + text(*operation.once);
  if (operation.call != nullptr) what = describe(*operation.call);
  line(at, fmt::format("c{}", operation.client.value()),
       fmt::format("asks {}: {} (operation {})", name_of(operation.node), what,
                   operation.id.value()));
}

void Trace::on_retry(Instant at, OperationId id, NodeId node) {
  line(at, fmt::format("operation {}", id.value()), fmt::format("asks {} again", name_of(node)));
}

void Trace::on_redirect(Instant at, OperationId id, NodeId node) {
  line(at, fmt::format("operation {}", id.value()), "follows a redirect to " + name_of(node));
}

void Trace::on_register(Instant at, ClientId client, NodeId node) {
  line(at, fmt::format("c{}", client.value()), fmt::format("asks {}: register", name_of(node)));
}

void Trace::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  line(at, fmt::format("operation {}", id.value()), describe(answer));
}

void Trace::on_give_up(Instant at, OperationId id) {
  line(at, fmt::format("operation {}", id.value()), "given up");
}

void Trace::on_fault(Instant at, const Fault& fault) {
  line(at, "fault", describe(fault));
}

}  // namespace vesper::sim
