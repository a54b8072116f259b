#include "net/peers/address_book.h"

#include <utility>

#include "core/base/limits.h"
#include "net/address/urls.h"

namespace vesper::net {

namespace {

constexpr std::size_t kStrangers = limits::kNodes;

}  // namespace

void AddressBook::meet(const raft::Configuration& configuration) {
  Addresses configured;
  for (const raft::Member& member : configuration.members()) {
    if (list_.contains(member.id)) first_configured_.emplace(member.id, spelt(member.address));
    // A failure means that the member has no address: POST /members accepts only valid ones.
    auto address = parse_address(spelt(member.address));
    if (address.ok()) configured.emplace(member.id, std::move(address.value()));
  }
  members_ = configuration;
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
  const auto fits = [this](const std::string& url) { return spelt(url) == url; };
  if (std::ranges::all_of(raft::split_urls(line), fits)) return {};
  return Error{ErrorCode::kInvalid,
               std::string("the addresses of this cluster begin with ") + spelt("://")};
}

std::optional<std::string> AddressBook::normalize(std::string_view address) const {
  auto urls = parse_urls(address);
  if (!urls.ok()) return std::nullopt;
  // Scripts for etcd often have TLS only for clients.
  if (is_tls_) {
    for (std::string& url : urls.value()) url = spelt(url);
  }
  std::sort(urls.value().begin(), urls.value().end());
  const std::string line = raft::joined(urls.value());
  return check_scheme(line).ok() ? std::optional(line) : std::nullopt;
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
  if (profile_.is_named()) return false;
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

std::vector<NodeAddress> AddressBook::alternatives(NodeId id) const {
  std::vector<NodeAddress> all;
  if (const NodeAddress* other = alternative(id)) all.push_back(*other);
  const raft::Member* const member = members_.find(id);
  if (member == nullptr) return all;
  for (const std::string& url : member->more_addresses) {
    if (auto address = parse_address(spelt(url)); address.ok())
      all.push_back(std::move(address.value()));
  }
  return all;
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
  if (members_.members().empty()) {
    for (const auto& [id, address] : list_) lines.push_back(address.line);
  }
  for (const raft::Member& member : members_.members()) {
    if (const NodeAddress* found = look_up(member.id)) lines.push_back(found->line);
  }
  return lines;
}

// Operators drop the flags that begin with `initial` later on, and their default is localhost.
std::string AddressBook::caller_line() const {
  const NodeAddress& listed = list_.at(*own_);
  return profile_.is_named() && listed.host == "localhost" ? line_of(*own_) : listed.line;
}

std::string AddressBook::client_line_of(const std::optional<NodeId>& id) const {
  if (!id) return {};
  if (id == own_ && profile_.is_named()) return url_for_clients(profile_.client_urls);
  const raft::Member* const member = members_.find(*id);
  if (member != nullptr && member->profile.is_named())
    return url_for_clients(member->profile.client_urls);
  // Among named nodes, a peer URL serves clients only if the log says so.
  const bool is_in_log =
      member != nullptr && member->has_joined() && own_ && members_.find(*own_) != nullptr;
  return is_in_log || !profile_.is_named() ? line_of(*id) : std::string();
}

std::vector<std::string> AddressBook::client_lines() const {
  std::vector<std::string> all;
  if (members_.members().empty()) {
    for (const auto& [id, address] : list_) all.push_back(client_line_of(id));
  }
  for (const raft::Member& member : members_.members()) all.push_back(client_line_of(member.id));
  std::erase(all, "");
  return all;
}

}  // namespace vesper::net
