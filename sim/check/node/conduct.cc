#include "sim/check/node/conduct.h"

#include "core/node/api/wire.h"
#include "sim/check/node/contacts.h"
#include "sim/check/node/elections.h"
#include "sim/check/node/leadership.h"
#include "sim/check/node/member_changes.h"

namespace vesper::sim {

struct Conduct::Process {
  Process(const node::Node& running, Violations& violations)
      : node(running),
        contacts(node),
        elections(node, violations),
        leadership(node, contacts, violations),
        changes(node, contacts, violations) {}

  const node::Node& node;
  Contacts contacts;
  Elections elections;
  Leadership leadership;
  MemberChanges changes;
  Instant next_sample;
  bool has_turned = false;
};

Conduct::Conduct(std::size_t nodes, Violations& violations)
    : processes_(nodes), violations_(violations) {}

Conduct::~Conduct() = default;

void Conduct::on_opened(Instant /*at*/, const node::Node& node) {
  processes_[node.config().id.value()] = std::make_unique<Process>(node, violations_);
}

void Conduct::on_crash(Instant /*at*/, NodeId node) {
  processes_[node.value()].reset();
}

Conduct::Process* Conduct::enter(Instant at, NodeId node) {
  Process* const process = processes_[node.value()].get();
  if (process == nullptr || process->node.stopped() || process->node.raft() == nullptr)
    return nullptr;
  violations_.set_now(at);
  return process;
}

void Conduct::on_frame(Instant at, const FrameStep& step) {
  // Kinds of frames (core/node/api/wire.h). Decoding all frames would slow the simulator.
  constexpr std::byte kRaft{1};
  constexpr std::byte kHello{2};
  constexpr std::byte kRefusal{4};
  constexpr std::byte kPublish{11};
  constexpr std::byte kLinkProbe{15};
  constexpr std::byte kLastEntry{17};
  if (step.kind == FrameStep::Kind::kSent && step.bytes[4] == kRefusal) {
    if (Process* const sender = enter(at, step.from)) sender->elections.on_refusal_sent(step.to);
  }
  if (step.kind != FrameStep::Kind::kArrived || step.is_corrupt) return;
  Process* const process = enter(at, step.to);
  if (process == nullptr) return;
  const std::byte kind = step.bytes[4];
  if (kind == kRaft) {
    const RawMessage message(step.bytes);
    process->contacts.on_message(message, process->node.frame_cluster());
    return process->elections.on_message(message, process->node.frame_cluster());
  }
  if (kind == kLastEntry) {
    const node::Frame frame = node::decode_frame(SharedBytes::copy_of(step.bytes)).value();
    return process->elections.on_last_entry(std::get<node::LastEntry>(frame.body));
  }
  if ((kind != kHello && kind != kPublish && kind != kLinkProbe) ||
      !process->node.raft()->is_leader())
    return;
  const node::Frame frame = node::decode_frame(SharedBytes::copy_of(step.bytes)).value();
  const auto* const probe = std::get_if<node::LinkProbe>(&frame.body);
  if (probe == nullptr) return process->changes.on_frame(frame);
  if (probe->step == node::LinkProbe::Step::kOffer) process->leadership.on_offer(frame.from);
}

void Conduct::on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                           OperationId /*operation*/) {
  Process* const process = enter(at, node);
  if (process == nullptr) return;
  if (const auto* move = std::get_if<node::MoveLeader>(&request))
    process->leadership.on_request(*move);
  process->changes.on_request(id, request);
}

void Conduct::on_request_answered(Instant at, NodeId node, RequestId id,
                                  const node::Answer& answer) {
  if (Process* const process = enter(at, node)) process->changes.on_answer(id, answer);
}

void Conduct::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  Process* const process = enter(at, view.id);
  if (process == nullptr) return;
  if (view.role == node::Role::kLeader) {
    process->contacts.on_leading(view);
    process->leadership.on_ready(ready);
  }
  process->elections.on_ready(view, ready);
  process->changes.on_ready(ready);
}

void Conduct::on_configuration(Instant at, const node::NodeView& view, Index /*index*/,
                               const raft::Configuration& /*configuration*/) {
  if (Process* const process = enter(at, view.id)) process->changes.on_configuration();
}

void Conduct::on_node_event(Instant at, const node::NodeEvent& event) {
  Process* const process = enter(at, event.view.id);
  if (process == nullptr) return;
  if (node::is_any_of<node::Formed>(event.body)) process->elections.on_formed();
  process->leadership.on_event(event);
}

void Conduct::on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) {
  const NodeId id = node.config().id;
  Process* const process = enter(at, id);
  // The first call may come before the node's first turn.
  if (process == nullptr || !std::exchange(process->has_turned, true)) return;
  const Instant now = node.now();
  process->contacts.on_turn_end(now);
  process->elections.on_turn_end(now, disk);
  if (now < process->next_sample) return;
  process->next_sample = now + node.config().raft.heartbeat_interval;
  process->leadership.on_sample(now);
  process->changes.on_sample(now);
  const raft::Configuration& committed = node.raft()->configurations().at(node.raft()->commit());
  if (committed.find(id) == nullptr && id < committed.next_id())
    violations_.blame({id}, "membership", " runs on, although its removal is committed");
}

}  // namespace vesper::sim
