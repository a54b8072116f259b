// The links of one node (net/peers/lanes.h), a pair per peer, which follow the book's Roster.
// A removed member keeps its link: it must be told of its removal if it comes back. When
// there are too many links, those of the members that left first are closed. Runtime owns it; only
// the loop's thread calls it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/limits.h"
#include "net/log/rate_limit.h"
#include "net/loop/event_loop.h"
#include "net/peers/address_book.h"
#include "net/peers/lanes.h"

namespace vesper::net {

class PeerLinks : public EventLoop::User {
 public:
  // Enough for all other members.
  static constexpr std::size_t kLinks = limits::kNodes;

  // Book, loop and logger must outlive it. Its owner adds it to the loop.
  PeerLinks(OwnIdentity own, AddressBook& book, EventLoop& loop, Logger& logger)
      : own_(std::move(own)), book_(book), loop_(loop), logger_(logger) {}
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  // These four pass their news on to the Roster, and dial as it then says.
  void meet(const node::AddressRecord& record);
  void learn(const node::PeerClaim& caller, node::AddressRecord record);
  void on_call(const node::PeerClaim& caller);
  bool admits(const node::PeerClaim& caller);
  // A peer has called with this header Host. Warns if the peer's ip list differs from this node's.
  void on_dialled(NodeId peer, std::string_view host);
  // After any other change of the Roster.
  void follow_roster();
  std::vector<node::PeerClaim> ignored_callers() const {
    return book_.roster().ignored_callers(now());
  }
  // Whether a process at one of these URLs calls as a member that still answers elsewhere.
  bool has_copy_at(NodeId id, const raft::Urls& urls) const;
  // Drops the frame if the node's address is unknown.
  void send(NodeId to, ByteView frame);

  void set_own_address(std::string line) { own_.address = std::move(line); }
  const OwnIdentity& own() const { return own_; }
  std::size_t size() const { return peers_.size(); }
  // Nullptr: it has none yet.
  const PeerLanes* link_to(NodeId id) const {
    return peers_.contains(id) ? peers_.at(id).link.get() : nullptr;
  }

  void end_round() override;
  LoopTime next_deadline() const override;
  void on_stop() override;

 private:
  struct Peer {
    std::unique_ptr<PeerLanes> link;
    std::uint64_t left = 0;  // 0: a member; else rises with each node that left
  };
  using Peers = std::map<NodeId, Peer>;
  Peer* peer_of(NodeId id);
  void probe(NodeId id);
  bool answers(NodeId id) const { return link_to(id) != nullptr && link_to(id)->is_open(); }
  Instant now() const;
  void make_room();
  Peers::iterator drop(Peers::iterator peer);

  OwnIdentity own_;
  AddressBook& book_;
  EventLoop& loop_;
  Logger& logger_;
  std::vector<NodeId> members_;
  SharedBytes record_;  // of this node, encoded
  RateLimit warnings_{1, std::chrono::minutes(1)};
  RateLimit list_warnings_{limits::kNodes, std::chrono::minutes(1)};
  Peers peers_;
  std::uint64_t left_ = 0;
  std::vector<std::unique_ptr<PeerLanes>> ended_;  // in this round
};

}  // namespace vesper::net
