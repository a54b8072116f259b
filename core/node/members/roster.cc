#include "core/node/members/roster.h"

#include <algorithm>

#include "core/node/members/own_line.h"

namespace vesper::node {

namespace {

// A caller is reported only after it was ignored for this time, because every restarted member is
// ignored briefly, until this node has dialled it again.
constexpr Duration kIgnoredBeforeReport = Duration::seconds(1);
constexpr Duration kIgnoredCallerLifetime = Duration::seconds(10);

bool has_place(const raft::Urls& urls, const std::string& url) {
  return std::ranges::count(urls, without_scheme(url), without_scheme) > 0;
}

raft::Urls urls_in(const AddressRecord& record, NodeId id) {
  const raft::Member* const member = record.members.find(id);
  return member == nullptr ? raft::Urls() : member->peer_urls();
}

}  // namespace

// --- Addresses ---

void Roster::meet(AddressRecord own) {
  own_ = std::move(own);
  // Once the cluster has recorded the listed address, any address that it records later is newer.
  // So the listed address no longer overrides any other.
  for (auto& [id, listed] : list_) {
    if (has_place(recorded_urls(id), listed.url)) listed = {listed.url};
  }
  forget_moved();
}

void Roster::learn(AddressRecord told) {
  if (own_.cluster != ClusterId() && told.cluster != own_.cluster) return;
  if (told.cluster == learned_.cluster && told.version <= learned_.version) return;
  learned_ = std::move(told);
  forget_moved();
}

void Roster::date_list(NodeId own, const AddressList& before) {
  const auto differs = [this](NodeId id) {
    const raft::Urls recorded = recorded_urls(id);
    return !recorded.empty() && !has_place(recorded, list_.at(id).url);
  };
  for (auto& [id, listed] : list_) {
    const auto known = before.find(id);
    // If this node's own listed address differs from the recorded one, the whole list counts as
    // newer than the record.
    listed.is_undated = known == before.end() && differs(id) && !differs(own);
    if (has_place(recorded_urls(id), listed.url)) continue;
    if (known != before.end()) {
      listed.replaces = known->second.replaces;
      if (has_place({known->second.url}, listed.url)) continue;
      listed.replaces.insert(without_scheme(known->second.url));
    }
    if (differs(id) && !listed.is_undated)
      listed.replaces.insert(without_scheme(recorded_urls(id).front()));
  }
}

raft::Urls Roster::recorded_urls(NodeId id) const {
  // A node without data cannot tell whether a caller belongs to its cluster. So the node prefers
  // its own address list to the addresses that callers report.
  const bool is_newer = own_.cluster == ClusterId()
                            ? !list_.contains(id)
                            : learned_.cluster == own_.cluster && learned_.version > own_.version;
  const raft::Urls learned = is_newer ? urls_in(learned_, id) : raft::Urls();
  return learned.empty() ? urls_in(own_, id) : learned;
}

bool Roster::has_listed_majority(const AddressRecord& record) const {
  const auto listed = std::ranges::count_if(list_, [&](const auto& each) {
    return has_place(urls_in(record, each.first), each.second.url);
  });
  return 2 * listed > std::ssize(record.members.members());
}

raft::Urls Roster::urls_of(NodeId id) const {
  raft::Urls urls = recorded_urls(id);
  if (const auto found = list_.find(id); found != list_.end()) {
    const ListedAddress& listed = found->second;
    if (urls.empty() || listed.replaces.contains(without_scheme(urls.front()))) urls = {listed.url};
    // A stored configuration may have a leader's own line, even one with 0.0.0.0 or localhost.
    if (is_local_alias(urls.front(), listed.url) && !has_place(urls, listed.url))
      urls.insert(urls.begin(), listed.url);
    if (listed.is_undated && !has_place(urls, listed.url)) urls.push_back(listed.url);
  }
  // A node without data also tries the addresses that callers report, because the member may have
  // moved since this node was started.
  if (own_.cluster == ClusterId() && has_listed_majority(learned_)) {
    for (const std::string& url : urls_in(learned_, id))
      if (!has_place(urls, url)) urls.push_back(url);
  }
  // Falls back to the address that the caller has announced. This is needed to tell a removed
  // member of its removal.
  if (urls.empty() && announced_.contains(id)) urls.push_back(announced_.at(id));
  return urls;
}

// --- Processes ---

void Roster::on_call(const PeerClaim& caller) {
  if (announced_.size() == limits::kNodes && !announced_.contains(caller.id))
    announced_.erase(announced_.begin());
  announced_[caller.id] = caller.url;
  forget_moved();
}

void Roster::on_answer(NodeId id, const std::string& url, ProcessId process) {
  answerers_[id] = {url, process};
  std::erase_if(ignored_, [&](const auto& each) {
    return each.first.id == id && each.first.process == process;
  });
  date_by_answer(id, url);
}

void Roster::date_by_answer(NodeId id, const std::string& url) {
  const auto listed = list_.find(id);
  const raft::Urls recorded = recorded_urls(id);
  if (listed == list_.end() || recorded.empty() || !std::exchange(listed->second.is_undated, false))
    return;
  if (!has_place(recorded, url)) listed->second.replaces.insert(without_scheme(recorded.front()));
}

void Roster::forget_moved() {
  std::erase_if(answerers_, [this](const auto& each) {
    const raft::Urls urls = urls_of(each.first);
    return !urls.empty() && !has_place(urls, each.second.url);
  });
  for (const auto& [id, answerer] : answerers_) date_by_answer(id, answerer.url);
}

bool Roster::admits(const PeerClaim& caller, Instant now) {
  // A node without data admits every caller: it cannot vote, and must learn of any existing
  // cluster.
  if (own_.cluster == ClusterId()) return true;
  const auto answerer = answerers_.find(caller.id);
  if (answerer != answerers_.end() && caller.process == answerer->second.process) return true;
  std::erase_if(ignored_, [now](const auto& each) {
    return now - each.second.last > kIgnoredCallerLifetime;
  });
  if (ignored_.size() < limits::kNodes || ignored_.contains(caller))
    ignored_.try_emplace(caller, Calls{now, now}).first->second.last = now;
  return false;
}

std::vector<PeerClaim> Roster::ignored_callers(Instant now) const {
  std::vector<PeerClaim> callers;
  for (const auto& [caller, calls] : ignored_) {
    if (calls.last - calls.first >= kIgnoredBeforeReport &&
        now - calls.last <= kIgnoredCallerLifetime)
      callers.push_back(caller);
  }
  return callers;
}

bool Roster::has_ignored(NodeId id, const std::string& url, Instant now) const {
  return std::ranges::any_of(ignored_, [&](const auto& each) {
    return each.first.id == id && each.first.url == url &&
           now - each.second.last <= kIgnoredCallerLifetime;
  });
}

void Roster::verify() const {
  // Anybody can connect, so the number of remembered callers is limited like the number of members.
  VESPER_CHECK(announced_.size() <= limits::kNodes && ignored_.size() <= limits::kNodes);
  for (const auto& [caller, calls] : ignored_) {
    VESPER_CHECK(calls.first <= calls.last);
    const auto answerer = answerers_.find(caller.id);
    VESPER_CHECK(answerer == answerers_.end() || answerer->second.process != caller.process);
  }
}

}  // namespace vesper::node
