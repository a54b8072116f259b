// vesperctl import: copies the keys of one revision of the source, then each later change, in the
// order of their revisions. It only reads from the source.
//
// The writes are numbered transactions. Each holds only if the key kMark has the number before its
// own, and sets its own. So many can be on their way, and be repeated, and yet each takes effect
// once and in order.
#include <fmt/format.h>

#include <algorithm>
#include <csignal>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/credentials.h"
#include "apps/vesperctl/client/page_size.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/import/import_leases.h"
#include "apps/vesperctl/import/import_protection.h"
#include "apps/vesperctl/import/import_users.h"
#include "apps/vesperctl/import/page_range.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/progress.h"
#include "core/base/json_object.h"
#include "core/base/limits.h"
#include "net/api/etcd/requests.h"
#include "net/peers/handshake.h"

namespace vesper::ctl::importing {

namespace {

constexpr std::int64_t kLess = 2;
constexpr std::int64_t kByModRevision = 2;
constexpr std::int64_t kByValue = 3;
static_assert(kRelations[kLess] == "LESS");
static_assert(kTargets[kByModRevision] == "MOD" && kTargets[kByValue] == "VALUE");

using namespace std::chrono_literals;

constexpr const char* kDeleteRange = "/etcdserverpb.KV/DeleteRange";
// Unlike Txn, this method has room for the mark beside a put of the largest size, and
// its puts can carry versions and JSON types.
constexpr const char* kImport = "/vesper.KV/Import";
// The source never reaches the revisions of the target.
constexpr kv::Revision kRevisionGap = kv::Revision{1} << 40;
// The copies of short leases must not end while a member hangs.
constexpr auto kTargetSilence = 1500ms;
constexpr std::size_t kStepBytes = 1024 * 1024;
constexpr std::size_t kBatchBytes = 4 * 1024 * 1024;
constexpr std::size_t kBatchSteps = 2048;
constexpr int kReadAttempts = 20;
constexpr int kWatchLogins = 5;

volatile std::sig_atomic_t is_asked_to_finish = 0;

struct Change {
  kv::Revision revision = 0;  // in the source
  std::string key;
  std::optional<std::string> value;  // none: it is deleted
  kv::LeaseId lease = 0;
  std::int64_t version = 0;
  bool is_json = false;       // only a source that is vesper has such values
  bool only_creates = false;  // a later change has the value

  static Change of(std::string_view record) {
    return {field_of(record, kKeyValue["mod_revision"]),
            std::string(bytes_at(record, kKeyValue["key"])),
            std::string(bytes_at(record, kKeyValue["value"])),
            field_of(record, kKeyValue["lease"]),
            field_of(record, kKeyValue["version"]),
            field_of(record, kIsJsonField) != 0};
  }
  // As a part of a transaction.
  std::string operation() const {
    Protobuf inner;
    inner.with(kPutRequest["key"], key);
    if (!value) return Protobuf().with(kRequestOp["request_delete_range"], inner.text).text;
    inner.with(kPutRequest["value"], *value)
        .with(kPutRequest["lease"], lease)
        .with(kIsJsonField, is_json ? 1 : 0)
        .with(kLeastVersionField, version);
    return Protobuf().with(kRequestOp["request_put"], inner.text).text;
  }
};

// The changes of one transaction.
struct Step {
  kv::Revision revision = 0;  // in the source
  std::string first_key;
  Protobuf operations;
  std::set<kv::LeaseId> leases;
};

Protobuf keys_from(std::string_view key) {
  return Protobuf().with(kRangeRequest["key"], key).with(kRangeRequest["range_end"], kv::kNoEnd);
}
Result<std::string> count_keys(GrpcClient& cluster) {
  return cluster.ask(kRange, keys_from(kv::kNoEnd).with(kRangeRequest["count_only"], 1).text);
}
Result<std::string> read_mark(GrpcClient& cluster) {
  return cluster.ask(kRange, Protobuf().with(kRangeRequest["key"], kMark).text);
}

class Import {
 public:
  Import(const ImportOptions& options, const net::TlsContext& source_tls)
      : options_(options),
        source_(options.source, source_tls, {.silence = 10s, .patience = options.timeout}),
        target_(options.target, Api::tls_for(options.target),
                {.silence = kTargetSilence, .patience = options.timeout}),
        protection_(options, source_tls, source_, target_) {
    source_.meanwhile = [this] { static_cast<void>(leases_.renew().ok()); };
    target_.use(Api::authorization());
  }

  Status run() {
    Status done = copy();
    if (done.ok() || !has_copies_) return done;
    // The source may have refused a request because its RBAC was enabled meanwhile.
    if (!protection_.is_lacking() && done.error().code == ErrorCode::kInvalid) {
      if (Status checked = protection_.check(); protection_.is_lacking()) done = checked;
    }
    if (!protection_.is_lacking()) return done;
    const Status removed = remove_copies();
    return invalid(done.error().message +
                   (removed.ok() ? ". The keys that were already copied have been deleted"
                                 : ". The keys that were already copied are still readable (" +
                                       removed.error().message + ")"));
  }
  bool has_copies() const { return has_copies_; }

 private:
  Status copy() {
    if (!options_.source_user.empty()) {
      const Result<std::string> login = with_password(options_.source_user);
      VESPER_TRY(login.ok() ? source_.log_in(login.value()) : login.error());
    }
    VESPER_TRY(check_clusters());
    VESPER_TRY(protection_.check());
    VESPER_TRY(check_versions_are_kept());
    VESPER_TRY(ask_if_types_are_kept());
    VESPER_TRY(read_keys());
    VESPER_TRY(begin());
    while (!is_ready_) {
      VESPER_TRY(receive());
      VESPER_TRY(leases_.renew());
      if (!waiting_.empty()) VESPER_TRY(protection_.check());
      VESPER_TRY(write_batch());
      if (GrpcClient::Clock::now() >= looks_at_) VESPER_TRY(look());
    }
    return finish();
  }

  void report(const std::string& text, JsonObject& json) const {
    say(options_.json ? json.finish() : text);
  }

  // --- The source ---

  Status check_clusters() {
    const auto target = count_keys(target_);
    if (!target.ok()) return target.error();
    const auto source = read_mark(source_);
    if (!source.ok()) return source.error();
    const auto cluster = [](const Result<std::string>& reply) {
      return field_of(bytes_at(reply.value(), kHeaderField), kHeader["cluster_id"]);
    };
    if (cluster(source) == cluster(target)) return invalid("both addresses belong to one cluster");
    if (const std::int64_t keys = field_of(target.value(), kRangeResponse["count"])) {
      return invalid(fmt::format("{} must be empty, but it has {} keys", options_.target[0], keys));
    }
    base_ = std::max(revision_of(source.value()), revision_of(target.value())) + kRevisionGap;
    return {};
  }

  Status read_keys() {
    for (int attempt = 0; attempt < kReadAttempts; ++attempt) {
      const auto now = count_keys(source_);
      if (!now.ok()) return now.error();
      first_ = received_ = revision_of(now.value());
      // At once: later compactions do not harm a watch that is up to date.
      VESPER_TRY(open_watch());
      const Result<bool> is_complete =
          read_pages(static_cast<std::uint64_t>(field_of(now.value(), kRangeResponse["count"])));
      if (!is_complete.ok()) return is_complete.error();
      if (is_complete.value()) return {};
      report(fmt::format("the old cluster has compacted revision {}: reading again", first_),
             JsonObject().add("type", "compacted").add("revision", first_));
      waiting_.clear();
      source_.disconnect({});
    }
    return invalid(
        "the old cluster compacts before all keys are read: let it keep more history, or restore a "
        "snapshot instead");
  }

  // False: the revision was compacted meanwhile.
  Result<bool> read_pages(std::uint64_t keys) {
    PageSize size(16'384);
    Progress reading("reading", keys, Progress::Unit::kKeys);
    for (PageRange range; !range.is_done();) {
      Protobuf request;
      request.with(kRangeRequest["key"], range.next().key);
      request.with(kRangeRequest["range_end"], range.next().end);
      request.with(kRangeRequest["revision"], first_).with(kRangeRequest["limit"], size.keys());
      const auto page = source_.ask(kRange, request.text, net::GrpcCode::kOutOfRange);
      if (!page.ok()) return page.error();
      if (page.value().empty()) return false;
      const auto listed = list_at(page.value(), kRangeResponse["kvs"]);
      for (const std::string_view record : listed) {
        Change change = Change::of(record);
        VESPER_TRY(check_type_is_kept(change));
        // The order of creation counts too: it decides who has a lock, or leads an election.
        const kv::Revision created = field_of(record, kKeyValue["create_revision"]);
        // The put that creates a key cannot give it another version than 1.
        if (created != change.revision || change.version > 1)
          waiting_.push_back(
              {.revision = created, .key = change.key, .value = "", .only_creates = true});
        waiting_.push_back(std::move(change));
        reading.add(1);
      }
      if (listed.empty() || field_of(page.value(), kRangeResponse["more"]) == 0) {
        range.on_last_page(listed.empty());
        continue;
      }
      range.on_full_page(bytes_at(listed.front(), kKeyValue["key"]),
                         bytes_at(listed.back(), kKeyValue["key"]));
      size.adapt(page.value().size());
    }
    std::stable_sort(waiting_.begin(), waiting_.end(),
                     [](const Change& a, const Change& b) { return a.revision < b.revision; });
    report(fmt::format("copying the {} keys of revision {}", keys, first_),
           JsonObject().add("type", "copying").add("revision", first_).add("keys", keys));
    copying_.emplace("copying", keys, Progress::Unit::kKeys);
    return true;
  }

  Status open_watch() {
    VESPER_TRY(source_.renew_token());
    // From a revision that it has: etcd leaves out the deletions of a compacted revision.
    const std::string create =
        keys_from(kv::kNoEnd).with(kWatchCreate["start_revision"], received_).text;
    const std::string request = Protobuf().with(kWatchRequest["create_request"], create).text;
    watch_ = source_.open_stream("/etcdserverpb.Watch/Watch", {&request, 1});
    return {};
  }

  // A message has all events of its revisions.
  Status receive() {
    if (watch_ == nullptr) VESPER_TRY(open_watch());
    if (waiting_.empty()) source_.wait();
    while (const auto message = watch_->take_message()) {
      if (field_of(*message, kWatchResponse["canceled"]) != 0) {
        const std::string_view why = bytes_at(*message, kWatchResponse["cancel_reason"]);
        // The token may have ended between the login and the creation of the watcher.
        if (source_.needs_new_token(why) && ++refused_tokens_ < kWatchLogins) {
          source_.disconnect({});
          break;
        }
        return invalid(
            fmt::format("the old cluster does not send the changes after revision {}: {}",
                        received_, why.empty() ? "it has compacted them" : why));
      }
      refused_tokens_ = 0;
      const kv::Revision known = received_;
      const auto listed = list_at(*message, kWatchResponse["events"]);
      for (const std::string_view event : listed) {
        Change change = Change::of(bytes_at(event, kEvent["kv"]));
        if (change.revision <= known) continue;
        if (change.revision > std::exchange(received_, change.revision) + 1) {
          return invalid(fmt::format("the old cluster has left out revision {}", received_ - 1));
        }
        if (field_of(event, kEvent["type"]) != 0) change.value.reset();
        VESPER_TRY(check_type_is_kept(change));
        waiting_.push_back(std::move(change));
      }
    }
    if (watch_->is_over) watch_.reset();
    return {};
  }

  // --- The target ---

  std::string mark(std::int64_t steps) const { return fmt::format("{} {}", run_, steps); }

  // The next transaction, so far without changes. Before the first, the mark must not exist.
  Protobuf next_step() {
    Protobuf compare;
    compare.with(kCompare["key"], kMark);
    if (steps_ > 0)
      compare.with(kCompare["target"], kByValue).with(kCompare["value"], mark(steps_));
    const Change own{.key = std::string(kMark), .value = mark(++steps_)};
    return Protobuf()
        .with(kTxnRequest["compare"], compare.text)
        .with(kTxnRequest["success"], own.operation());
  }

  // Sends a put that is never executed, because a transaction without compares succeeds. The reply
  // is empty if the target answers with `refusal`.
  Result<std::string> offer(Change put, net::GrpcCode refusal) {
    put.key = kMark;
    put.value = "";
    return target_.ask(kImport, Protobuf().with(kTxnRequest["failure"], put.operation()).text,
                       refusal);
  }

  // A release that ignores the JSON type accepts even an empty text as JSON.
  Status ask_if_types_are_kept() {
    const auto malformed = offer({.is_json = true}, net::GrpcCode::kInvalidArgument);
    if (!malformed.ok()) return malformed.error();
    keeps_types_ = malformed.value().empty();
    return {};
  }

  Status check_type_is_kept(const Change& change) const {
    if (keeps_types_ || !change.is_json) return {};
    return invalid(
        fmt::format("the key {} has a JSON value, which the new cluster would store as text: "
                    "upgrade all its members to vesper 0.9.0 or later",
                    quoted_key(change.key)));
  }

  Status check_versions_are_kept() {
    const auto valid = offer({.version = 1}, net::GrpcCode::kFailedPrecondition);
    if (!valid.ok()) return invalid(valid.error().message + "; is it a member of vesper?");
    // A release that does not know the field accepts even a negative version.
    const auto negative = offer({.version = -1}, net::GrpcCode::kInvalidArgument);
    if (!negative.ok()) return negative.error();
    if (!valid.value().empty() && negative.value().empty()) return {};
    return invalid(fmt::format(
        "the new cluster needs cluster version 6 to keep the keys' versions: upgrade all its "
        "members, and run vesperctl raise-version {}",
        options_.target[0]));
  }

  Status begin() {
    // If the target is already there, an earlier attempt has succeeded.
    const auto skipped =
        target_.ask("/vesper.KV/Skip", Protobuf().with(kCompactionRequest["revision"], base_).text,
                    net::GrpcCode::kOutOfRange);
    if (!skipped.ok()) return skipped.error();
    // After the skip, the revision no longer shows a write that came while the keys were read.
    const auto target = count_keys(target_);
    if (!target.ok()) return target.error();
    if (field_of(target.value(), kRangeResponse["count"]) != 0)
      return invalid(fmt::format("{} must be empty, but another client has written to it",
                                 options_.target[0]));
    has_copies_ = true;
    return write(std::vector<Step>(1));
  }

  // Deletes all keys with their history, unless somebody else has written to the target.
  Status remove_copies() {
    const auto now = read_mark(target_);
    if (!now.ok()) return now.error();
    if (revision_of(now.value()) != base_ + steps_)
      return invalid("other clients have written to the new cluster");
    // The compares refuse a write that comes just now, and one that hides behind a lost step.
    Protobuf is_marked, is_unchanged, all;
    is_marked.with(kCompare["key"], kMark).with(kCompare["target"], kByValue);
    is_marked.with(kCompare["value"], mark(steps_));
    is_unchanged.with(kCompare["key"], kv::kNoEnd).with(kCompare["range_end"], kv::kNoEnd);
    is_unchanged.with(kCompare["target"], kByModRevision).with(kCompare["result"], kLess);
    is_unchanged.with(kCompare["mod_revision"], base_ + steps_ + 1);
    all.with(kDeleteRequest["key"], kv::kNoEnd).with(kDeleteRequest["range_end"], kv::kNoEnd);
    Protobuf request;
    request.with(kTxnRequest["compare"], is_marked.text)
        .with(kTxnRequest["compare"], is_unchanged.text);
    request.with(kTxnRequest["success"],
                 Protobuf().with(kRequestOp["request_delete_range"], all.text).text);
    const auto deleted = target_.ask(kImport, request.text);
    if (!deleted.ok()) return deleted.error();
    if (field_of(deleted.value(), kTxnResponse["succeeded"]) == 0)
      return invalid("other clients have written to the new cluster");
    VESPER_TRY(compact(revision_of(deleted.value())));
    has_copies_ = false;
    return {};
  }

  Status compact(kv::Revision revision) {
    const auto done = target_.ask("/etcdserverpb.KV/Compact",
                                  Protobuf().with(kCompactionRequest["revision"], revision).text,
                                  net::GrpcCode::kOutOfRange);
    return done.ok() ? Status() : done.error();
  }

  // One transaction for each revision, or several if it is too large. Requires: a change waits.
  Result<Step> take_step() {
    Step step{.revision = waiting_.front().revision, .first_key = waiting_.front().key};
    std::set<std::string> keys;
    for (; !waiting_.empty() && waiting_.front().revision == step.revision; waiting_.pop_front()) {
      const Change& change = waiting_.front();
      if (change.key == kMark)
        return invalid(fmt::format("the old cluster has the key {}: delete it there", kMark));
      const std::string operation = change.operation();
      if (!keys.empty() && step.operations.text.size() + operation.size() > kStepBytes) break;
      if (!keys.insert(change.key).second || keys.size() == limits::kTransactionOperations) break;
      step.operations.with(kTxnRequest["success"], operation);
      if (change.lease != 0) step.leases.insert(change.lease);
      if (step.revision <= first_ && !change.only_creates) copying_->add(1);
    }
    return step;
  }

  Status write_batch() {
    std::vector<Step> batch;
    std::set<kv::LeaseId> needed;
    for (std::size_t bytes = 0;
         !waiting_.empty() && batch.size() < kBatchSteps && bytes < kBatchBytes;) {
      Result<Step> taken = take_step();
      if (!taken.ok()) return taken.error();
      const Step& step = batch.emplace_back(std::move(taken.value()));
      needed.insert(step.leases.begin(), step.leases.end());
      bytes += step.operations.text.size();
    }
    VESPER_TRY(leases_.need(needed));
    auto unwritten = batch.begin();
    for (auto step = batch.begin(); step != batch.end(); ++step) {
      for (const kv::LeaseId lease : step->leases) {
        if (!leases_.is_outdated(lease)) continue;
        VESPER_TRY(write(std::span(std::exchange(unwritten, step), step)));
        VESPER_TRY(leases_.replace(lease));
      }
    }
    return write(std::span(unwritten, batch.end()));
  }

  Status write(std::span<const Step> steps) {
    std::vector<std::string> requests;
    for (const Step& step : steps) {
      requests.push_back(next_step().text + step.operations.text);
      if (step.revision <= first_) first_steps_ = steps_;
    }
    Status sent = send(requests);
    if (sent.ok() || sent.error().code != ErrorCode::kLimit) return sent;
    const auto size_of = [](const Step& step) { return step.operations.text.size(); };
    const Step& largest = *std::ranges::max_element(steps, {}, size_of);
    return invalid(
        fmt::format("the write of the key {} has {} bytes, more than the new cluster takes in one "
                    "request (--max-request-bytes)",
                    quoted_key(largest.first_key), size_of(largest)));
  }

  // Requires: they are the last ones that were numbered.
  Status send(std::span<const std::string> steps) {
    while (!steps.empty()) {
      if (const auto sent = target_.ask_all(kImport, steps); !sent.ok()) return sent.error();
      const auto read = read_mark(target_);
      if (!read.ok()) return read.error();
      const std::string_view record = bytes_at(read.value(), kRangeResponse["kvs"]);
      const std::int64_t done = field_of(record, kKeyValue["version"]);
      if (bytes_at(record, kKeyValue["value"]) != mark(done) || done > steps_ ||
          steps_ - done >= std::ssize(steps)) {
        return invalid(
            fmt::format("somebody else has changed the key {} in the new cluster", kMark));
      }
      steps = steps.last(static_cast<std::size_t>(steps_ - done));
    }
    return {};
  }

  // --- When to switch ---

  Status look() {
    const auto began = GrpcClient::Clock::now();
    VESPER_TRY(protection_.check());
    const auto read = read_mark(source_);
    if (!read.ok()) return read.error();
    const kv::Revision before = std::exchange(newest_, revision_of(read.value()));
    const kv::Revision copied = waiting_.empty() ? received_ : waiting_.front().revision - 1;
    if (newest_ != before) changed_at_ = GrpcClient::Clock::now();
    VESPER_TRY(leases_.follow());
    VESPER_TRY(leases_.revoke_ended(copied));
    if (before != 0 && copied >= before && !std::exchange(has_caught_up_, true)) {
      report(options_.until_quiet
                 ? "caught up: stop the clients that write to the old cluster"
                 : "caught up: stop the clients that write to the old cluster, then press Ctrl-C",
             JsonObject().add("type", "caught_up").add("revision", copied));
    }
    const auto quiet = is_asked_to_finish ? 1000ms : options_.until_quiet;
    is_ready_ = quiet && waiting_.empty() && copied == newest_ && began - changed_at_ >= *quiet;
    if (began >= reports_at_ && (copied < newest_ || newest_ != before)) {
      reports_at_ = began + 5s;
      report(fmt::format(
                 "at revision {} of {}{}", copied, newest_,
                 is_asked_to_finish ? "; waiting for the last write (Ctrl-C again gives up)" : ""),
             JsonObject()
                 .add("type", "progress")
                 .add("revision", copied)
                 .add("source_revision", newest_));
    }
    // Listing many leases takes long.
    looks_at_ = began + 200ms + 4 * (GrpcClient::Clock::now() - began);
    return {};
  }

  // The keys are worth a switch even without the users.
  void add_users() {
    const auto copied = copy_users(source_, target_, [this] { return leases_.renew(); });
    if (!copied.ok()) {
      fail(fmt::format("warning: users and roles are not all copied ({}): add them with etcdctl",
                       copied.error().message));
      return;
    }
    const CopiedUsers& all = copied.value();
    for (const std::string& each : all.left_out) fail("warning: left out " + each);
    if (all.users + all.roles == 0) return;
    report(fmt::format(
               "copied {} users and {} roles, but no passwords: set them with etcdctl user passwd",
               all.users, all.roles),
           JsonObject()
               .add("type", "users")
               .add("users", all.users)
               .add("roles", all.roles)
               .add("auth_enabled", all.are_enabled));
    if (all.are_enabled) return;
    fmt::print(
        options_.json ? stderr : stdout,
        "the new cluster lets every client do everything until you give root a password or a "
        "certificate, and run etcdctl auth enable\n");
  }

  Status finish() {
    if (options_.copies_users) add_users();
    VESPER_TRY(leases_.replace_all());
    // The source never had the states before that.
    VESPER_TRY(compact(base_ + first_steps_));
    const auto unmarked =
        target_.ask(kDeleteRange, Protobuf().with(kDeleteRequest["key"], kMark).text);
    if (!unmarked.ok()) return unmarked.error();
    const auto target = count_keys(target_);
    if (!target.ok()) return target.error();
    const auto source = count_keys(source_);
    if (!source.ok()) return source.error();
    VESPER_TRY(leases_.renew_all());
    if (revision_of(source.value()) != received_)
      return invalid("the old cluster has changed again");
    const std::int64_t keys = field_of(source.value(), kRangeResponse["count"]);
    if (revision_of(target.value()) != base_ + steps_ + 1) {
      fail(
          "warning: clients have written to the new cluster too early; the import may have "
          "overwritten that");
    } else if (keys != field_of(target.value(), kRangeResponse["count"])) {
      return invalid("the two clusters have different numbers of keys");
    }
    report(fmt::format("switch now: the new cluster has all {} keys and {} leases of revision {}",
                       keys, leases_.size(), received_),
           JsonObject()
               .add("type", "result")
               .add("revision", received_)
               .add("keys", keys)
               .add("leases", leases_.size()));
    return {};
  }

  const ImportOptions& options_;
  GrpcClient source_;
  GrpcClient target_;
  Protection protection_;
  LeaseCopies leases_{source_, target_};
  std::shared_ptr<GrpcClient::Call> watch_;
  int refused_tokens_ = 0;  // by the source's watches, in a row
  std::deque<Change> waiting_;
  std::optional<Progress> copying_;  // of the keys that were read
  kv::Revision received_ = 0;        // all changes up to it are written, or wait
  kv::Revision newest_ = 0;          // of the source, at the last look
  kv::Revision base_ = 0;            // of the target, before the first step
  const std::string run_ = net::new_nonce().substr(0, 16);  // tells two imports apart
  std::int64_t steps_ = 0;
  kv::Revision first_ = 0;        // of the source, whose keys were read
  std::int64_t first_steps_ = 0;  // after which the target has that revision
  GrpcClient::Clock::time_point looks_at_, reports_at_, changed_at_;
  bool has_copies_ = false;   // whether the target may have keys of this import
  bool keeps_types_ = false;  // whether the target stores an imported JSON value as JSON
  bool has_caught_up_ = false;
  bool is_ready_ = false;
};

}  // namespace

}  // namespace vesper::ctl::importing

int vesper::ctl::run_import(const ImportOptions& options) {
  std::signal(SIGINT, [](int) {
    importing::is_asked_to_finish = 1;
    std::signal(SIGINT, SIG_DFL);
  });
  const auto source_tls = net::make_context(options.source_tls);
  if (!source_tls.ok()) return fail(source_tls.error().message);
  importing::Import copy(options, source_tls.value());
  Status done;
  try {
    done = copy.run();
  } catch (const protozero::exception& error) {
    done = invalid(std::string("a reply is not that of etcd's API: ") + error.what());
  }
  if (done.ok()) return kSuccess;
  return fail("the import failed: " + done.error().message +
              (copy.has_copies() ? ". Do not switch. Empty the new cluster (vesperctl del ADDRESS "
                                   "--all), and begin again"
                                 : ""));
}
