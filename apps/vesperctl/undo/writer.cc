#include "apps/vesperctl/undo/writer.h"

#include <algorithm>
#include <deque>

#include "apps/vesperctl/import/import_messages.h"
#include "apps/vesperctl/progress.h"

namespace vesper::ctl::undoing {

using namespace importing;

namespace {

constexpr const char* kTxnMethod = "/etcdserverpb.KV/Txn";
constexpr std::size_t kRoundKeys = 4096;
// The transactions that are sent together share one sync of the members' logs.
constexpr std::size_t kBytesAtOnce = std::size_t{8} * 1024 * 1024;
constexpr std::size_t kTransactionsAtOnce = 64;
// The writer gives up after this many transactions in a row have neither restored nor skipped a
// key. That happens if a transaction fails, but its keys and leases look unchanged afterwards.
constexpr int kFutileAttempts = 100;

bool is_json_value(const Repair* repair) {
  return repair->wanted && repair->wanted.form() == kv::Form::kJson;
}

// Appends a transaction that repairs one key if its mod revision is `expected`. Protobuf merges
// concatenated messages, so the encodings for several keys form one transaction.
void append_guarded_write(const Repair& repair, kv::Revision expected, std::string& request) {
  constexpr std::int64_t kByRevision = 2;
  static_assert(kTargets[kByRevision] == "MOD");
  const FieldOutput to{false, request};
  to.message(kTxnRequest["compare"], [&] {
    to.bytes(kCompare["key"], repair.key());
    to.number(kCompare["target"], kByRevision);
    to.number(kCompare["mod_revision"], expected);
  });
  const auto put = [&] {
    to.bytes(kPutRequest["key"], repair.key());
    to.bytes(kPutRequest["value"], repair.wanted.value());
    to.number(kIsJsonField, is_json_value(&repair));
    to.number(kPutRequest["lease"], repair.lease);
  };
  const auto remove = [&] { to.bytes(kDeleteRequest["key"], repair.key()); };
  to.message(kTxnRequest["success"], [&] {
    repair.wanted ? to.message(kRequestOp["request_put"], put)
                  : to.message(kRequestOp["request_delete_range"], remove);
  });
}

}  // namespace

const char* Writer::Transaction::method() const {
  return std::ranges::any_of(batch, is_json_value) ? "/vesper.KV/Restore" : kTxnMethod;
}

Status Writer::run() {
  Progress progress("writing", plan_.repairs().size(), Progress::Unit::kKeys);
  VESPER_TRY(plan_.check_deletions());
  for (Repairs left = plan_.repairs(); !left.empty();) {
    const Repairs round = left.first(std::min(left.size(), kRoundKeys));
    VESPER_TRY(write_round(round));
    VESPER_TRY(plan_.check_deletions());
    for (Repair* each : round) {
      if (each->deleted_at != 0 && each->deleted_at < each->created_at) VESPER_TRY(retract(*each));
    }
    left = left.subspan(round.size());
    progress.add(round.size());
  }
  return {};
}

// Makes a transaction for the first pending repairs of `rest`, and advances `rest`.
Writer::Transaction Writer::take_transaction(Repairs& rest) const {
  Transaction transaction;
  auto& [batch, request] = transaction;
  for (; !rest.empty() && batch.size() < keys_max_; rest = rest.subspan(1)) {
    Repair* const each = rest.front();
    if (!each->is_pending()) continue;
    if (separates_leases_ && !batch.empty() && each->lease != batch.front()->lease) continue;
    const std::size_t before = request.size();
    append_guarded_write(*each, each->found ? each->found.revision() : 0, request);
    if (!batch.empty() && request.size() > bytes_max_) {
      request.resize(before);
      break;
    }
    batch.push_back(each);
  }
  return transaction;
}

// Keeps several transactions in flight, and sends no more once one has failed. The keys of a failed
// transaction stay pending.
void Writer::write_at_once(Repairs round) {
  struct Sent {
    std::vector<Repair*> batch;
    std::size_t bytes;
    std::shared_ptr<GrpcClient::Call> call;
  };
  std::deque<Sent> sent;
  for (std::size_t bytes = 0; !round.empty() || !sent.empty();) {
    // Read a finished call first, so that nothing more is sent after a failure.
    if (!sent.empty() && (round.empty() || bytes >= kBytesAtOnce || sent.front().call->is_over ||
                          sent.size() == kTransactionsAtOnce)) {
      if (!note_reply(sent.front().batch, cluster_.reply_to(*sent.front().call))) round = {};
      bytes -= sent.front().bytes;
      sent.pop_front();
    } else if (Transaction next = take_transaction(round); !next.batch.empty()) {
      auto call = cluster_.open(next.method(), next.request);
      bytes += next.request.size();
      sent.emplace_back(std::move(next.batch), next.request.size(), std::move(call));
    }
  }
}

Status Writer::write_round(Repairs round) {
  write_at_once(round);
  // The remaining transactions go one at a time, so that each failure can be handled.
  for (int futile = 0; futile < kFutileAttempts;) {
    Repairs rest = round;
    const Transaction next = take_transaction(rest);
    if (next.batch.empty()) return {};
    VESPER_TRY(write(next));
    futile = std::ranges::all_of(next.batch, &Repair::is_pending) ? futile + 1 : 0;
  }
  return Error{ErrorCode::kInvalid, "keys or leases keep coming and going: stop their client"};
}

Status Writer::write(const Transaction& transaction) {
  constexpr auto kNoSuchLease = net::GrpcCode::kNotFound;
  const auto& [batch, request] = transaction;
  auto reply = cluster_.ask(transaction.method(), request, kNoSuchLease);
  // A put of the maximum size can exceed Txn's size limit once the revision comparison is added.
  // vesper's own RPCs, Import and Restore, allow for these extra bytes.
  if (!reply.ok() && reply.error().code == ErrorCode::kLimit && batch.size() == 1 &&
      !is_json_value(batch.front()))
    reply = cluster_.ask("/vesper.KV/Import", request, kNoSuchLease);
  if (!reply.ok()) return on_refused(batch, request.size(), reply.error());
  if (note_reply(batch, reply.value())) return {};
  VESPER_TRY(plan_.review(batch));
  return plan_.check_deletions();
}

// Returns whether the transaction has succeeded.
bool Writer::note_reply(Repairs batch, std::string_view reply) {
  if (field_of(reply, kTxnResponse["succeeded"]) == 0) return false;
  const kv::Revision revision = revision_of(reply);
  for (Repair* each : batch) {
    each->fate = Fate::kRestored;
    if (!each->found) each->created_at = revision;
  }
  plan_.skip_own_revision(revision);
  return true;
}

// Handles a refused transaction: changes how the next one is built, or marks the keys as skipped.
// Returns the error if neither helps.
Status Writer::on_refused(Repairs batch, std::size_t bytes, const Error& error) {
  const auto says = [&](const char* words) { return error.message.contains(words); };
  if (error.code == ErrorCode::kLimit) {
    if (batch.size() == 1) batch.front()->fate = Fate::kTooLarge;
    bytes_max_ = std::min(bytes_max_, bytes / 2);
  } else if (says("too many operations in txn request") && batch.size() > 1) {
    keys_max_ = batch.size() / 2;
  } else if (says("permission denied") && !separates_leases_) {
    separates_leases_ = true;
  } else if (says("permission denied") && batch.front()->lease != 0) {
    for (Repair* each : batch) each->fate = Fate::kLeaseDenied;
  } else {
    return error;
  }
  return {};
}

Status Writer::retract(Repair& repair) {
  std::string request;
  append_guarded_write({repair.named}, repair.created_at, request);
  const auto reply = cluster_.ask(kTxnMethod, request);
  if (!reply.ok()) return reply.error();
  repair.fate = Fate::kChanged;
  return {};
}

}  // namespace vesper::ctl::undoing
