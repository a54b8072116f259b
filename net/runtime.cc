#include "net/runtime.h"

#include <sys/eventfd.h>
#include <sys/random.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "core/base/version.h"
#include "core/node/api/advice.h"
#include "core/node/members/own_line.h"
#include "core/raft/raft.h"
#include "core/service/service.h"
#include "net/peers/address_formats.h"

namespace vesper::net {

namespace {

// How long a running node may wait for a slow recording disk: too short for anyone to notice.
constexpr std::chrono::milliseconds kRecordingPatience{50};

}  // namespace

Result<Random> seeded_by_the_system() {
  std::uint64_t seed = 0;
  ssize_t count = 0;
  do {
    count = ::getrandom(&seed, sizeof seed, 0);  // blocks until the system has entropy
  } while (count < 0 && errno == EINTR);
  if (count != static_cast<ssize_t>(sizeof seed)) {
    return Error{ErrorCode::kIo,
                 std::string("cannot get a random seed from the system: ") + std::strerror(errno)};
  }
  return Random(seed);
}

Runtime::Runtime(Options options, EventLoop& loop, Logger& logger)
    : options_(std::move(options)),
      loop_(loop),
      logger_(logger),
      book_(options_.addresses, options_.tls != nullptr, options_.node.id, options_.node.profile),
      ended_(::eventfd(0, EFD_CLOEXEC)),
      peers_({options_.node.id, book_.line_of(options_.node.id), options_.secret, options_.tls,
              HandshakeTimeouts::for_election_timeout(options_.node.raft.election_timeout_min)},
             book_, loop, logger) {
  VESPER_CHECK(options_.addresses.contains(options_.node.id));
  for (NodeTls* const tls : {options_.tls, options_.client_tls}) {
    if (tls != nullptr) tls->attach(loop);
  }
  loop.add(*this);
  loop.add(peers_);
}

Runtime::~Runtime() {
  disk_.reset();  // first, because its threads use the other members
}

Status Runtime::start() {
  VESPER_CHECK(node_ == nullptr && service_ != nullptr);
  auto random = seeded_by_the_system();
  if (!random.ok()) return random.error();
  auto disk = PosixDisk::open(options_.disk);
  if (!disk.ok()) return disk.error();
  disk_ = std::move(disk.value());
  VESPER_TRY(open_node(random.value()));
  date_addresses();
  hold_if_formed();
  const auto on_done = [this](storage::DiskDone done) {
    {
      const std::lock_guard lock(done_mutex_);
      done_.push_back(std::move(done));
    }
    loop_.wake();
  };
  disk_->start(on_done, [this](const ReturnedFiles::Verdict& files) {
    const bool is_complete = files.state == ReturnedFiles::State::kComplete;
    logger_.line(is_complete ? LogLevel::kWarning : LogLevel::kError, files.message);
  });
  return {};
}

Status Runtime::open_node(Random random) {
  const std::chrono::nanoseconds date = std::chrono::system_clock::now().time_since_epoch();
  options_.node.clock_origin = Duration::nanoseconds(date.count() - clock_.now().nanoseconds());
  node::Environment environment{clock_, *this, *disk_, *this, *this, random};
  if (!options_.record.path.empty()) begin_recording(environment);
  node_ = std::make_unique<node::Node>(options_.node,
                                       recorder_ ? recorder_->environment() : environment);
  const Status opened = node_->open();
  if (recorder_) recorder_->opened(opened);
  if (!opened.ok()) {
    if (recorder_) recorder_->end();
    return opened.error();
  }
  replayed_ = node_->view().commit;
  leases_ = lease_count();
  service_->start();
  deadline_ = node_->next_deadline();
  if (recorder_) recorder_->seen(node_->view(), deadline_);
  if (record_) record_->set_patience(kRecordingPatience);
  watch_recording();
  return {};
}

// If the recording cannot be created, the node runs without it.
void Runtime::begin_recording(const node::Environment& environment) {
  auto file = RecordFile::create(options_.record);
  if (!file.ok()) {
    return logger_.line(LogLevel::kError, "cannot record: " + file.error().message);
  }
  record_ = std::move(file.value());
  recorder_ = std::make_unique<node::Recorder>(
      *record_, node::Recorder::Life{kVesperVersion, options_.sources, options_.node, environment});
  is_recording_ = true;
  logger_.line(LogLevel::kInfo, "recording to " + record_->path());
}

void Runtime::watch_recording() {
  if (!is_recording_ || recorder_->is_recording()) return;
  is_recording_ = false;
  std::string why = record_->failure();
  if (why.empty()) why = "an input is longer than the maximum length of a record";
  logger_.line(LogLevel::kError, "recording stopped: " + why);
}

// --- Any thread ---

// ended_ is written after the node's last change, so this thread sees its final state.
std::optional<Error> Runtime::wait_for_end() {
  std::uint64_t count = 0;
  while (::read(ended_.get(), &count, sizeof count) < 0 && errno == EINTR) {
  }
  return node_->stopped() ? std::optional(node_->stop_reason()) : std::nullopt;
}

// --- The loop's thread ---

std::optional<NodeTls::Ends> Runtime::certificate_ends() const {
  std::optional<NodeTls::Ends> first;
  for (NodeTls* const tls : {options_.tls, options_.client_tls}) {
    if (tls == nullptr) continue;
    const NodeTls::Ends ends = tls->ends();
    const NodeTls::Ends other = first.value_or(ends);
    first = {std::min(ends.own, other.own), std::min(ends.authority, other.authority)};
  }
  return first;
}

void Runtime::attach(service::Service& service, std::function<bool()> is_sending) {
  service_ = &service;
  is_sending_ = std::move(is_sending);
}

std::string Runtime::refusal_of(const node::Request& request) const {
  if (node::is_any_of<node::AddMember>(request)) return options_.why_alone;
  const auto* const move = std::get_if<node::MoveMember>(&request);
  if (move == nullptr || !peers_.has_copy_at(move->id, raft::split_urls(move->address))) return {};
  return "a second process runs as " + name_of(move->id) +
         " at that address, while the member still answers at " + book_.line_of(move->id) +
         ": stop the copy";
}

RequestId Runtime::submit(const node::Request& request) {
  const RequestId id = new_request();
  if (const std::string why = refusal_of(request); !why.empty()) {
    loop_.post([this, id, why] { answer(id, node::Impossible{why}); });
    return id;
  }
  if (recorder_) recorder_->on_request(id, request);
  node_->on_request(id, request);
  is_fed_ = true;
  return id;
}

void Runtime::report(node::MemoryPressure pressure) {
  if (recorder_) recorder_->on_pressure(pressure);
  node_->on_pressure(pressure);
  is_fed_ = true;
}

void Runtime::deliver(const SharedBytes& frame) {
  if (has_ended_ || is_held_) return;
  if (recorder_) recorder_->on_message(frame);
  vitals_.bytes_received += frame.size();
  vitals_.peers.on_received(frame);
  node_->on_message(frame);
  is_fed_ = true;
}

node::NodeStatus Runtime::status() const {
  return node::status_of(*node_, [&](NodeId id) { return book_.line_of(id); });
}

LoopTime Runtime::next_deadline() const {
  if (has_ended_) return kNever;
  // A client's next request may arrive after this round's turn, once the server has sent a reply.
  if (is_fed_) return loop_.now();
  const Instant next = std::min(deadline_, service_->next_deadline());
  const LoopTime turn =
      next == Instant::never() ? kNever : LoopTime(std::chrono::nanoseconds(next.nanoseconds()));
  // The server sends its last replies after this user's round.
  return service_->is_draining() ? std::min(turn, loop_.now() + std::chrono::milliseconds(1))
                                 : turn;
}

void Runtime::hold_if_formed() {
  if (!options_.on_formed || node_->view().cluster == ClusterId()) return;
  is_held_ = true;
  std::exchange(options_.on_formed, {})(*this);
}

void Runtime::take_disk_completions() {
  {
    const std::lock_guard lock(done_mutex_);
    std::swap(taken_, done_);
  }
  for (storage::DiskDone& done : taken_) {
    if (recorder_) recorder_->on_disk_done(done);
    node_->on_disk_done(std::move(done));
    is_fed_ = true;
  }
  taken_.clear();
  hold_if_formed();
}

void Runtime::end_round() {
  if (has_ended_) return;
  if (!is_held_) take_disk_completions();
  if (is_fed_ || deadline_ <= clock_.now()) take_turn();
  service_->run();
  if (options_.on_ready && service_->is_ready()) std::exchange(options_.on_ready, {})();
  const bool is_over = node_->stopped() && !node_->is_stranded();
  if (is_over || (service_->is_draining() && service_->may_exit(is_sending_()))) end();
}

void Runtime::take_turn() {
  is_fed_ = false;
  if (recorder_) recorder_->begin_turn();
  node_->run_turn();
  if (const raft::Raft* raft = node_->raft())
    logger_.set_position(raft->term(), raft->log().last_index());
  vitals_.after_turn(loop_.now(), node_->raft(), log_syncs());
  deadline_ = node_->next_deadline();
  if (recorder_) {
    recorder_->seen(node_->view(), deadline_);
    watch_recording();
  }
}

// Reports the end first, because ending a recording may wait for a hanging disk.
void Runtime::end() {
  last_status_ = status();
  ::eventfd_write(ended_.get(), 1);
  on_stop();
}

void Runtime::on_stop() {
  if (std::exchange(has_ended_, true)) return;
  service_->stop();
  if (recorder_) recorder_->end();
}

void Runtime::send(NodeId to, ByteView frame) {
  vitals_.bytes_sent += frame.size();
  vitals_.peers.on_sent(to, frame);
  peers_.send(to, frame);
}

void Runtime::meet(const node::AddressRecord& record) {
  peers_.meet(record);
  peers_.set_own_address(book_.caller_line());
  vitals_.peers.meet(record.members, options_.node.id);
  if (known_as_) warn_if_misplaced();
}

void Runtime::date_addresses() {
  if (!options_.node.is_joining() && !options_.node.profile.is_named()) {
    const Status dated = date_ip_list(options_.node.id, book_.roster(), *disk_);
    if (!dated.ok())
      logger_.line(LogLevel::kWarning, "cannot store the ip list: " + dated.error().message);
    peers_.follow_roster();
  }
  warn_if_misplaced();
}

void Runtime::warn_if_misplaced() {
  const std::string own = book_.line_of(options_.node.id);
  if (std::exchange(known_as_, own) == own || own == book_.caller_line()) return;
  // Such a line is a mistake and not a move. PeerLinks::on_dialled warns of it.
  if (node::is_local_alias(own_address().line, own)) return;
  logger_.line(LogLevel::kWarning, "the cluster knows this node as " + own + ", but it runs at " +
                                       own_address().line +
                                       ": start it there, or run `etcdctl member update`");
}

void Runtime::on_event(const node::NodeEvent& event) {
  logger_.event(event);
  corruptions_.on_event(event);
  if (const auto* const stopped = std::get_if<node::Stopped>(&event.body))
    logged_stop_ = stopped->why;
  if (node::is_any_of<node::Stopped>(event.body) && node_->is_stranded()) {
    logger_.line(
        LogLevel::kError,
        "refuses reads and writes, but keeps running: its memory may be the last copy of the data. "
        "Before you stop it, run vesperctl backup --local " +
            book_.client_line_of(event.view.id) + " FILE");
  }
  if (const auto* const ignored = std::get_if<node::Ignored>(&event.body))
    has_fork_without_quorum_ |= ignored->why.contains(node::kCandidateOfFork);
  if (event.view.leader) has_fork_without_quorum_ = false;
  if (const auto* const change = std::get_if<node::RoleChanged>(&event.body))
    vitals_.on_role_changed(loop_.now(), event.view, *change);
}

void Runtime::on_applied(const node::NodeView& /*view*/, const raft::Entry& entry,
                         const node::Applied& applied) {
  vitals_.on_applied();
  const std::uint64_t leases_before = std::exchange(leases_, lease_count());
  if (applied.verdict != kv::Verdict::kApplied || entry.index() <= replayed_) return;
  const kv::StateMachine::LastCall& call = node_->machine()->last_call();
  if (call.lease == 0) return;
  if (leases_ > leases_before) ++vitals_.leases_granted;
  if (leases_ < leases_before) ++vitals_.leases_revoked;
  if (leases_ < leases_before && !call.origin && raft()->is_leader()) ++vitals_.leases_expired;
  if (on_lease_end_ && store()->keys().revision() > call.began_at)
    on_lease_end_(call.lease, !call.origin);
}

void Runtime::answer(RequestId request, const node::Answer& answer) {
  service_->on_answer(request, answer);
}

}  // namespace vesper::net
