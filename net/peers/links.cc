#include "net/peers/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/node/members/own_line.h"
#include "net/peers/address_formats.h"

namespace vesper::net {

void PeerLinks::meet(const node::AddressRecord& record) {
  book_.roster().meet(record);
  record_ = SharedBytes::copy_of(encode_address_record(record));
  members_.clear();
  for (const raft::Member& member : record.members.members()) members_.push_back(member.id);
  follow_roster();
  for (auto& [id, peer] : peers_) {
    peer.link->set_record(record_);
    if (record.members.find(id) != nullptr) {
      peer.left = 0;
    } else if (peer.left == 0) {
      peer.left = ++left_;
    }
  }
  // Followers too must know each other's processes, or an election would lose its first votes.
  for (const raft::Member& member : record.members.members()) {
    if (member.has_joined()) probe(member.id);
  }
}

// Copies of a quorum have a record of their own.
void PeerLinks::learn(const node::PeerClaim& caller, node::AddressRecord record) {
  if (answers(caller.id) && !admits(caller)) return;
  book_.roster().learn(std::move(record));
  follow_roster();
}

void PeerLinks::on_call(const node::PeerClaim& caller) {
  book_.roster().on_call(caller);
  follow_roster();
  if (admits(caller)) probe(caller.id);  // otherwise that has probed
}

void PeerLinks::on_dialled(NodeId peer, std::string_view host) {
  if (!book_.note_dial(peer, host) || !list_warnings_.admit(loop_.now())) return;
  const std::string line = book_.caller_line();
  logger_.line(
      LogLevel::kWarning,
      fmt::format("the ip lists differ: this node's own line says {}, but {} dials it at "
                  "{}. Give all nodes the same list. {}",
                  line, name_of(peer), book_.dials().at(peer), node::advice_on_bind(line)));
}

bool PeerLinks::admits(const node::PeerClaim& caller) {
  if (book_.roster().admits(caller, now())) return true;
  probe(caller.id);
  if (std::ranges::count(ignored_callers(), caller) > 0 && warnings_.admit(loop_.now())) {
    logger_.line(
        LogLevel::kWarning,
        fmt::format(
            "ignores a second process that calls as {} from {}: it is not the one that answers at "
            "{}. Stop it if it is a copy. If the member has moved, run `etcdctl member update`. "
            "Otherwise check that no firewall keeps this node from reaching that address",
            name_of(caller.id), caller.url, book_.line_of(caller.id)));
  }
  return false;
}

bool PeerLinks::has_copy_at(NodeId id, const raft::Urls& urls) const {
  const auto is_there = [&](const std::string& url) {
    return book_.roster().has_ignored(id, url, now());
  };
  return answers(id) && std::ranges::any_of(urls, is_there);
}

void PeerLinks::follow_roster() {
  for (auto& [id, peer] : peers_) {
    if (const auto addresses = book_.addresses_of(id); !addresses.empty())
      peer.link->set_addresses(addresses);
  }
}

void PeerLinks::probe(NodeId id) {
  if (Peer* const peer = id == own_.id ? nullptr : peer_of(id)) peer->link->probe();
}

Instant PeerLinks::now() const {
  return Instant::from_nanoseconds(
      std::chrono::nanoseconds(loop_.now().time_since_epoch()).count());
}

PeerLinks::Peers::iterator PeerLinks::drop(Peers::iterator peer) {
  peer->second.link->close();
  ended_.push_back(std::move(peer->second.link));
  return peers_.erase(peer);
}

void PeerLinks::send(NodeId to, ByteView frame) {
  if (Peer* peer = peer_of(to)) peer->link->send(frame);
}

PeerLinks::Peer* PeerLinks::peer_of(NodeId id) {
  if (const auto found = peers_.find(id); found != peers_.end()) return &found->second;
  const std::vector<NodeAddress> addresses = book_.addresses_of(id);
  if (addresses.empty()) return nullptr;
  const bool is_member = std::binary_search(members_.begin(), members_.end(), id);
  Peer peer{std::make_unique<PeerLanes>(own_, id, addresses, loop_, logger_),
            is_member ? 0 : ++left_};
  if (!record_.empty()) peer.link->set_record(record_);
  peer.link->on_answer([this, id](const NodeAddress& at, node::ProcessId process) {
    book_.roster().on_answer(id, at.line, process);
    follow_roster();
  });
  make_room();
  return &peers_.emplace(id, std::move(peer)).first->second;
}

void PeerLinks::make_room() {
  if (peers_.size() < kLinks) return;
  auto first = peers_.end();
  for (auto at = peers_.begin(); at != peers_.end(); ++at) {
    if (at->second.left > 0 && (first == peers_.end() || at->second.left < first->second.left)) {
      first = at;
    }
  }
  if (first != peers_.end()) drop(first);
}

void PeerLinks::end_round() {
  for (auto& [id, peer] : peers_) peer.link->end_round();
  ended_.clear();
}

LoopTime PeerLinks::next_deadline() const {
  LoopTime first = kNever;
  for (const auto& [id, peer] : peers_) first = std::min(first, peer.link->next_deadline());
  return first;
}

void PeerLinks::on_stop() {
  for (auto& [id, peer] : peers_) peer.link->close();
  ended_.clear();
}

}  // namespace vesper::net
