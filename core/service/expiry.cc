// Handles the calls about keys that expire: writes with kv::Put::ttl, and renewals.
#include <algorithm>

#include "core/base/hash.h"
#include "core/migration/versions.h"
#include "core/service/handlers.h"
#include "core/store/first_keys.h"

namespace vesper::service {

namespace {

bool has_own_leases(const Replica& replica) {
  return migration::rules_of(replica.cluster_version()).has_own_leases;
}

void collect_expiring(kv::Operation& operation, std::vector<kv::Put*>& puts) {
  if (auto* const put = std::get_if<kv::Put>(&operation.what); put != nullptr && put->ttl != 0)
    puts.push_back(put);
  auto* const transaction = std::get_if<kv::Transaction>(&operation.what);
  if (transaction == nullptr) return;
  for (auto* const branch : {&transaction->success, &transaction->failure}) {
    for (kv::Operation& each : *branch) collect_expiring(each, puts);
  }
}

// The low half of the id tells a lease that was granted for one key from those of etcd's clients.
// Members of release 0.8.0 use the same rule.
kv::LeaseId lease_for(std::string_view key, kv::LeaseId random) {
  return (random >> 32U | 1) << 32U | crc32c(as_bytes(key));
}

// Raises each ttl to the shortest time of a lease.
//
// Below cluster version 7, an entry cannot carry a ttl. Each such put then first gets an ordinary
// lease, so that no failure leaves a key without its expiry. After any write, the handler revokes
// the leases that are left without a key. A lease that a failure leaves behind expires.
class ExpiringWriteHandler final : public HandlerOf<Execute> {
  using HandlerOf::HandlerOf;

  void run() override {
    may_read_ = may_read_result(request_);
    const std::int64_t least = least_lease_seconds(context_.election_timeout_min);
    needs_grants_ = !has_own_leases(context_.replica);
    if (request_.least_ttl == 0 || (!needs_grants_ && request_.least_ttl >= least))
      return write(request_);
    // The node refuses an invalid operation, with the right error.
    if (kv::decode_operation(request_.operation, operation_,
                             context_.store_options.request_limits()))
      return write(request_);
    collect_expiring(operation_, puts_);
    for (kv::Put* const put : puts_) put->ttl = std::max(put->ttl, least);
    needs_grants_ ? grant_next() : write(Execute(operation_));
  }

  void grant_next() {
    if (granted_ == puts_.size()) return write(Execute(operation_));
    kv::Put& put = *puts_[granted_];
    put.lease = lease_for(put.key, new_lease_id(context_.crypto));
    execute(Execute({kv::Grant{put.lease, std::exchange(put.ttl, 0)}}), [this](const Outcome&) {
      set_effect(Effect::kNone);  // no key has changed yet
      ++granted_;
      grant_next();
    });
  }

  void write(const Execute& operation) {
    is_writing_ = true;
    execute(operation, [this](const Outcome& done) {
      if (needs_grants_) tidy_leases(*done);
      reply(done->revision, Executed{done, may_read_});
    });
  }

  void fail(const node::Answer& answer) override {
    if (!is_writing_) set_effect(Effect::kNone);
    if (!is_writing_ || effect_of(answer) == Effect::kNone) revoke_granted();
    Handler::fail(answer);
  }

  void tidy_leases(const kv::Outcome& done) {
    const auto is_put = [](const kv::Part& each) { return is_any_of<kv::Written>(each); };
    if (std::ranges::none_of(done.parts, is_put)) revoke_granted();
    // The time of a key begins with its put, which may have come long after the grant.
    for (const kv::Put* const put : std::span(puts_).first(granted_)) {
      leave_to_node(node::KeepAlive{put->lease});
      revoke_replaced(put->key, done.revision);
    }
    if (puts_.empty()) revoke_replaced(kv::first_keys(request_.operation).key, done.revision);
  }

  // Revokes the lease that the key had before this revision, if that lease was granted for the key,
  // and has no key now.
  void revoke_replaced(std::string_view key, kv::Revision revision) {
    const kv::Table& keys = store()->keys();
    if (revision <= keys.oldest() || revision > keys.revision()) return;
    const kv::Record* const before = keys.get(key, revision - 1);
    const kv::LeaseId lease = before != nullptr ? before->fields().lease : 0;
    if (lease == 0 || lease != lease_for(key, lease)) return;
    if (store()->lease(lease) && store()->is_within(lease, kv::KeySet())) revoke(lease);
  }

  // Requires: no put has taken effect, or ever will.
  void revoke_granted() {
    for (const kv::Put* const put : std::span(puts_).first(std::exchange(granted_, 0)))
      revoke(put->lease);
  }

  void revoke(kv::LeaseId lease) {
    leave_to_node(node::Call{as_text(Execute({kv::Revoke{lease}}).operation), caller(), {}});
  }

  // The client does not wait for the answer. The empty callback makes a graceful stop wait for it.
  void leave_to_node(const node::Request& request) {
    context_.node.ask(request, [](const node::Answer&) {});
  }

  bool may_read_ = true;
  bool needs_grants_ = false;
  bool is_writing_ = false;
  kv::Operation operation_;     // has views into request_
  std::vector<kv::Put*> puts_;  // those of operation_ with a ttl
  std::size_t granted_ = 0;     // so many of puts_ have got a lease
};

// A key's own lease ends with the key's next write. So if the leader renews the own lease that this
// member sees, the member's record of the key is current, and the call needs no read index.
class RenewKeyHandler final : public HandlerOf<RenewKey> {
  using HandlerOf::HandlerOf;
  using Verdict = KeyRenewed::Verdict;

  // A key that is overwritten again and again may lose each lease before its renewal.
  static constexpr int kRenewalsMax = 3;

  void run() override {
    if (authenticator().users().is_enabled()) return catch_up();
    const kv::Record* const record = store()->get(request_.key);
    if (verdict_on(record) != Verdict::kRenewed) return catch_up();
    const std::optional<kv::Lease> lease = store()->lease(record->fields().lease);
    lease && lease->is_own ? renew(lease->id) : catch_up();
  }

  Verdict verdict_on(const kv::Record* record) const {
    if (record == nullptr) return Verdict::kNoKey;
    const std::vector<kv::Revision>& wanted = request_.revisions;
    if (!wanted.empty() && !std::ranges::contains(wanted, record->revision()))
      return Verdict::kOtherRevision;
    return record->fields().lease == 0 ? Verdict::kNoExpiry : Verdict::kRenewed;
  }

  void catch_up() {
    after_rights_check([this] {
      const kv::Record* const record = store()->get(request_.key);
      const kv::LeaseId lease = record != nullptr ? record->fields().lease : 0;
      // A condition reads the key, and the lease may have further keys.
      const kv::Put rights{
          .key = request_.key, .lease = lease, .wants_previous = !request_.revisions.empty()};
      if (const auto why = refusal_of({rights})) return finish(error_of(*why));
      const Verdict verdict = verdict_on(record);
      verdict == Verdict::kRenewed ? renew(lease) : reply(revision(), KeyRenewed{verdict});
    });
  }

  void renew(kv::LeaseId lease) {
    if (++renewals_ > kRenewalsMax) return finish(timed_out());
    ask<node::LeaseTime>(node::KeepAlive{lease}, [this](node::LeaseTime time) {
      if (time.granted == 0) return catch_up();
      reply(revision(), KeyRenewed{Verdict::kRenewed, time.granted});
    });
  }

  int renewals_ = 0;
};

}  // namespace

bool concerns_expiry(const Execute& request, const Replica& replica) {
  return request.least_ttl != 0 || (request.access == kv::Access::kWrite &&
                                    replica.store() != nullptr && !has_own_leases(replica));
}

SharedHandler expiring_write_handler(Opening&& opening, Execute request) {
  return std::make_shared<ExpiringWriteHandler>(std::move(opening), std::move(request));
}

SharedHandler handler_for(Opening&& opening, RenewKey request) {
  return std::make_shared<RenewKeyHandler>(std::move(opening), std::move(request));
}

}  // namespace vesper::service
