#include "net/peers/address_book.h"

#include <utility>

#include "core/base/limits.h"

namespace vesper::net {

namespace {

constexpr std::size_t kStrangers = limits::kNodes;

}  // namespace

void AddressBook::meet(const raft::Configuration& configuration) {
  std::vector<NodeId> members;
  Addresses configured;
  for (const raft::Member& member : configuration.members()) {
    members.push_back(member.id);
    if (list_.contains(member.id)) first_configured_.emplace(member.id, spelt(member.address));
    // A failure means that the member has no address: POST /members accepts only valid ones.
    auto address = parse_address(spelt(member.address));
    if (address.ok()) configured.emplace(member.id, std::move(address.value()));
  }
  members_ = std::move(members);
  configured_ = std::move(configured);
}

Status AddressBook::note_sender(NodeId id, std::string_view line) {
  if (list_.contains(id)) runs_as_listed_[id] = list_.at(id).line == line;
  if (configured_.contains(id) || list_.contains(id)) return {};
  auto address = parse_address(line);
  if (!address.ok()) return address.error();
  if (const auto known = strangers_.find(id); known != strangers_.end()) {
    known->second = std::move(address.value());
    return {};
  }
  if (strangers_order_.size() == kStrangers) {
    strangers_.erase(strangers_order_.front());
    strangers_order_.pop_front();
  }
  strangers_.emplace(id, std::move(address.value()));
  strangers_order_.push_back(id);
  return {};
}

Status AddressBook::check_scheme(std::string_view line) const {
  if (spelt(line) == line) return {};
  return Error{ErrorCode::kInvalid,
               std::string("the addresses of this cluster begin with ") + spelt("://")};
}

std::string AddressBook::spelt(std::string_view line) const {
  const std::size_t rest = line.find("://");
  if (rest == std::string_view::npos) return std::string(line);
  return (is_tls_ ? "https" : "http") + std::string(line.substr(rest));
}

std::string AddressBook::line_of(const raft::Member& member) const {
  if (member.address.empty()) return line_of(member.id);
  const std::string line = spelt(member.address);
  return is_replaced_by_list(member.id, line) ? list_.at(member.id).line : line;
}

bool AddressBook::is_replaced_by_list(NodeId id, const std::string& configured) const {
  const auto first = first_configured_.find(id);
  if (first == first_configured_.end() || first->second != configured) return false;
  if (list_.at(id).line == configured) return false;
  if (id == own_) return true;
  if (runs_as_listed_.contains(id)) return runs_as_listed_.at(id);
  return own_ && configured_.contains(*own_) &&
         is_replaced_by_list(*own_, configured_.at(*own_).line);
}

const NodeAddress* AddressBook::alternative(NodeId id) const {
  if (!list_.contains(id) || !configured_.contains(id)) return nullptr;
  return look_up(id) == &list_.at(id) ? &configured_.at(id) : &list_.at(id);
}

const NodeAddress* AddressBook::look_up(NodeId id) const {
  if (configured_.contains(id) && is_replaced_by_list(id, configured_.at(id).line))
    return &list_.at(id);
  for (const Addresses* from : {&std::as_const(configured_), &list_, &std::as_const(strangers_)}) {
    if (const auto found = from->find(id); found != from->end()) return &found->second;
  }
  return nullptr;
}

std::optional<NodeAddress> AddressBook::find(NodeId id) const {
  const NodeAddress* found = look_up(id);
  return found == nullptr ? std::nullopt : std::optional(*found);
}

std::string AddressBook::line_of(NodeId id) const {
  const NodeAddress* found = look_up(id);
  return found == nullptr ? std::string() : found->line;
}

std::string AddressBook::line_of(const std::optional<NodeId>& id) const {
  return id ? line_of(*id) : std::string();
}

std::vector<std::string> AddressBook::lines() const {
  std::vector<std::string> lines;
  if (members_.empty()) {
    for (const auto& [id, address] : list_) lines.push_back(address.line);
  }
  for (const NodeId member : members_) {
    if (const NodeAddress* found = look_up(member)) lines.push_back(found->line);
  }
  return lines;
}

}  // namespace vesper::net
