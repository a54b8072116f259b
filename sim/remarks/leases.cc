#include "sim/remarks/leases.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"
#include "sim/picture/client_words.h"

namespace vesper::sim::remarks {

constexpr std::size_t kLeasesMax = 1024;
constexpr std::size_t kLossesMax = 64;
constexpr std::size_t kRegisteredKeyBytesMax = 4096;

// A program never sees the lease of a key with a ttl. So one id stands for all leases of that key.
static kv::LeaseId stand_in_for(std::string_view key) {
  return static_cast<kv::LeaseId>(hash64(as_bytes(key)) | 1U);
}

std::string Leases::words_for(kv::LeaseId lease) const {
  const std::string& name = leases_.at(lease).name;
  return name.empty() ? name_of_lease(lease) : name;
}

// --- What the program sends ---

void Leases::on_key_renewal(std::string_view key) {
  on_renewal(stand_in_for(key));
}

void Leases::on_renewal(kv::LeaseId lease) {
  const auto found = leases_.find(lease);
  if (found == leases_.end()) return;
  Lease& kept = found->second;
  if (facts_.now - kept.confirmed_at <= kept.time_to_live) kept.is_being_renewed = true;
}

// If the program attaches any key to `lease`, assume that it has rewritten the keys that it lost
// with its other leases. Comparing the old and new key names would not work, because a name often
// contains the id of its lease.
void Leases::on_use(kv::LeaseId lease) {
  last_used_ = lease;
  last_used_at_ = facts_.now;
  std::erase_if(losses_, [&](const Loss& each) { return each.lease != lease; });
}

void Leases::on_delete(kv::KeyRange keys) {
  const auto is_deleted = [&](const std::string& key) {
    return key >= keys.key && keys.reaches(key);
  };
  for (auto& [id, lease] : leases_) {
    if (is_deleted(lease.key)) lease.key.clear();
  }
  std::erase_if(losses_, [&](const Loss& each) { return is_deleted(each.key); });
}

void Leases::on_revoke(kv::LeaseId lease) {
  if (leases_.contains(lease)) leases_.at(lease).key.clear();
  std::erase_if(losses_, [&](const Loss& each) { return each.lease == lease; });
}

void Leases::on_claim(kv::LeaseId lease) {
  on_use(lease);
  if (leases_.contains(lease)) leases_.at(lease).is_for_claim = true;
}

// --- What the program receives ---

void Leases::on_alive(kv::LeaseId lease, std::int64_t seconds) {
  if (leases_.size() == kLeasesMax && !leases_.contains(lease)) leases_.clear();
  Lease& alive = leases_[lease];
  alive.confirmed_at = facts_.now;
  alive.time_to_live = Duration::seconds(std::min<std::int64_t>(seconds, INT32_MAX));
  alive.is_being_renewed = false;
  if (!refusals_.is_empty()) refusals_.end(Refusal::Of::kLease, words_for(lease));
}

void Leases::on_key_renewed(std::string_view key, const service::KeyRenewed& reply,
                            const CallRemark::Source& source, Transport transport) {
  using enum service::KeyRenewed::Verdict;
  const kv::LeaseId lease = stand_in_for(key);
  if (reply.verdict == kNoKey) on_ended(lease, source, transport);
  if (reply.verdict == kRenewed && leases_.contains(lease)) on_alive(lease, reply.seconds);
}

void Leases::on_registered(const kv::Put& put) {
  if (put.ttl != 0 && put.key.size() <= kRegisteredKeyBytesMax) {
    const kv::LeaseId lease = stand_in_for(put.key);
    on_alive(lease, put.ttl);
    leases_.at(lease).key = put.key;
    leases_.at(lease).name = "the time of " + Keys{std::string(put.key)}.words();
  }
  if (leases_.contains(put.lease) && put.key.size() <= kRegisteredKeyBytesMax)
    leases_.at(put.lease).key = put.key;
}

void Leases::on_ended(kv::LeaseId lease, const CallRemark::Source& source, Transport transport) {
  const auto found = leases_.find(lease);
  if (found == leases_.end()) return;  // a test may use a lease that never existed
  refusals_.add({Refusal::Of::kLease, words_for(lease)}, source);
  Lease& ended = found->second;
  const std::string key = std::exchange(ended.key, {});
  // A client may notice the expiry by its own clock, and switch to a new lease before the cluster
  // reports the end of the old one.
  const bool is_replaced = last_used_ != lease && last_used_at_ >= ended.confirmed_at;
  if (key.empty() || !ended.is_being_renewed || ended.is_for_claim || is_replaced ||
      losses_.size() == kLossesMax)
    return;
  const std::string text = fmt::format(
      "the program was told that {} has ended while it was renewing it, and has not written {} "
      "again. A correct client {}",
      words_for(lease), Keys{key}.words(),
      ended.name.empty() ? "asks for a new lease, and registers the key again"
                         : "puts the key again after a renewal gets 404");
  losses_.push_back({lease,
                     key,
                     {CallRemark::Kind::kLostRegistration, facts_.now - Instant(), source, text},
                     transport});
}

// --- The verdict ---

void Leases::on_new_topic() {
  std::erase_if(losses_, [](const Loss& each) { return !each.remark.is_certain; });
}

void Leases::on_disconnected(const std::string& client) {
  for (Loss& each : losses_) {
    if (each.remark.source.client == client && each.transport == Transport::kGrpc)
      each.is_connected = false;
  }
}

void Leases::forget() {
  for (const Loss& each : std::exchange(losses_, {})) {
    if (each.remark.is_certain) facts_.keep(each.remark);
  }
  leases_.clear();
}

void Leases::review() {
  std::erase_if(losses_, [this](const Loss& each) {
    const bool is_overdue = facts_.is_overdue(Instant() + each.remark.at);
    return !facts_.changes.is_deleted(each.key) ||
           (is_overdue && !each.is_connected && !each.remark.is_certain);
  });
  for (Loss& each : losses_)
    each.remark.is_certain |= facts_.is_overdue(Instant() + each.remark.at);
}

bool Leases::has_suspicion() const {
  return std::ranges::any_of(
      losses_, [](const Loss& each) { return each.is_connected && !each.remark.is_certain; });
}

void Leases::report(CallRemarks& remarks) const {
  for (const Loss& each : losses_) {
    if (facts_.changes.is_deleted(each.key)) remarks.push_back(each.remark);
  }
}

}  // namespace vesper::sim::remarks
