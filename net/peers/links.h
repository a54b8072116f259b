// The links of one node (net/peers/lanes.h), a pair per peer, created when something is first sent
// to it. A removed member keeps its link: it must be told of its removal if it comes back. When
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
#include "net/loop/event_loop.h"
#include "net/peers/address_book.h"
#include "net/peers/lanes.h"

namespace vesper::net {

class PeerLinks : public EventLoop::User {
 public:
  // Enough for all other members.
  static constexpr std::size_t kLinks = limits::kNodes;

  // Book, loop and logger must outlive it. Its owner adds it to the loop.
  PeerLinks(OwnIdentity own, const AddressBook& book, EventLoop& loop, Logger& logger)
      : own_(std::move(own)), book_(book), loop_(loop), logger_(logger) {}
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  // Closes links whose peer has a new address. Requires: the book already has this configuration.
  void meet(const raft::Configuration& configuration);
  // Closes the node's link if the book has a new address for it.
  void follow(NodeId id, const NodeAddress& announced);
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
  bool has_moved(NodeId id, const Peer& peer) const;
  void make_room();
  Peers::iterator drop(Peers::iterator peer);

  OwnIdentity own_;
  const AddressBook& book_;
  EventLoop& loop_;
  Logger& logger_;
  std::vector<NodeId> members_;
  Peers peers_;
  std::uint64_t left_ = 0;
  std::vector<std::unique_ptr<PeerLanes>> ended_;  // in this round
};

}  // namespace vesper::net
