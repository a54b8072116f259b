// vesperctl import: copies the keys of one revision of the source, then each later change, in the
// order of their revisions. It only reads from the source.
//
// The writes are numbered transactions. Each holds only if the key kMark has the number before its
// own, and sets its own. So many can be on their way, and be repeated, and yet each takes effect
// once and in order.
#include <fmt/core.h>

#include <algorithm>
#include <csignal>

#include "apps/vesperctl/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/credentials.h"
#include "apps/vesperctl/import_leases.h"
#include "apps/vesperctl/request.h"
#include "core/base/limits.h"
#include "net/api/etcd/requests.h"
#include "net/auth/cryptography.h"

namespace vesper::ctl::importing {

namespace {

kv::LeaseId random_lease_id() {
  const std::string bytes = net::auth::OpenSslCryptography().random_bytes(sizeof(kv::LeaseId));
  return static_cast<kv::LeaseId>(ByteReader(as_bytes(bytes)).u64() % INT64_MAX + 1);
}

using namespace std::chrono_literals;

constexpr std::string_view kMark = "vesper-import";
constexpr const char* kRange = "/etcdserverpb.KV/Range";
constexpr const char* kTxn = "/etcdserverpb.KV/Txn";
// The source never reaches the revisions of the target.
constexpr kv::Revision kRevisionGap = kv::Revision{1} << 40;
// The copies of short leases must not end while a member hangs.
constexpr auto kTargetSilence = 1500ms;
constexpr std::size_t kStepBytes = 1024 * 1024;
constexpr std::size_t kBatchBytes = 4 * 1024 * 1024;
constexpr std::size_t kBatchSteps = 2048;

volatile std::sig_atomic_t is_asked_to_finish = 0;

struct Change {
  kv::Revision revision = 0;  // in the source
  std::string key;
  std::optional<std::string> value;  // none: it is deleted
  kv::LeaseId lease = 0;

  static Change of(std::string_view record) {
    return {number_at(record, kKeyValue["mod_revision"]),
            std::string(bytes_at(record, kKeyValue["key"])),
            std::string(bytes_at(record, kKeyValue["value"])),
            number_at(record, kKeyValue["lease"])};
  }
  // As a part of a transaction.
  std::string operation() const {
    Protobuf inner;
    inner.with(kPutRequest["key"], key);
    if (!value) return Protobuf().with(kRequestOp["request_delete_range"], inner.text).text;
    inner.with(kPutRequest["value"], *value).with(kPutRequest["lease"], lease);
    return Protobuf().with(kRequestOp["request_put"], inner.text).text;
  }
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
Error cannot(std::string why) {
  return {ErrorCode::kInvalid, std::move(why)};
}
void say(const std::string& line) {
  fmt::print("{}\n", line);
  std::fflush(stdout);
}

class Import {
 public:
  Import(const ImportOptions& options, net::TlsContext source_tls)
      : options_(options),
        source_(options.source, std::move(source_tls),
                {.silence = 10s, .patience = options.timeout}),
        target_(options.target, Api::tls(),
                {.silence = kTargetSilence, .patience = options.timeout}) {
    source_.meanwhile = [this] { static_cast<void>(leases_.renew().ok()); };
    target_.use(Api::authorization());
  }

  Status run() {
    if (!options_.source_user.empty()) {
      const Result<std::string> login = with_password(options_.source_user);
      VESPER_TRY(login.ok() ? source_.log_in(login.value()) : login.error());
    }
    VESPER_TRY(check_clusters());
    VESPER_TRY(read_keys());
    VESPER_TRY(begin());
    while (!is_ready_) {
      VESPER_TRY(receive());
      VESPER_TRY(leases_.renew());
      VESPER_TRY(write_batch());
      if (GrpcClient::Clock::now() >= looks_at_) VESPER_TRY(look());
    }
    return finish();
  }
  bool has_written() const { return steps_ > 0; }

 private:
  // --- The source ---

  Status check_clusters() {
    const auto target = count_keys(target_);
    if (!target.ok()) return target.error();
    const auto source = read_mark(source_);
    if (!source.ok()) return source.error();
    const auto cluster = [](const Result<std::string>& reply) {
      return number_at(bytes_at(reply.value(), kHeaderField), kHeader["cluster_id"]);
    };
    if (cluster(source) == cluster(target)) return cannot("both addresses belong to one cluster");
    if (const std::int64_t keys = number_at(target.value(), kRangeResponse["count"])) {
      return cannot(fmt::format("{} must be empty, but it has {} keys", options_.target[0], keys));
    }
    received_ = revision_of(source.value());
    base_ = std::max(received_, revision_of(target.value())) + kRevisionGap;
    return {};
  }

  Status read_keys() {
    std::string next(kv::kNoEnd);
    for (std::int64_t limit = 16; !next.empty();) {
      const auto page = source_.ask(kRange, keys_from(next)
                                                .with(kRangeRequest["revision"], received_)
                                                .with(kRangeRequest["limit"], limit)
                                                .text);
      if (!page.ok()) return page.error();
      next.clear();
      const bool has_more = number_at(page.value(), kRangeResponse["more"]) != 0;
      for (const std::string_view record : list_at(page.value(), kRangeResponse["kvs"])) {
        Change& change = waiting_.emplace_back(Change::of(record));
        // The order of creation decides who has a lock, or leads an election.
        if (change.lease != 0) change.revision = number_at(record, kKeyValue["create_revision"]);
        if (has_more) next = change.key + '\0';
      }
      limit = std::clamp<std::int64_t>(page.value().size() < kBatchBytes ? limit * 2 : limit / 2, 1,
                                       16'384);
    }
    std::stable_sort(waiting_.begin(), waiting_.end(),
                     [](const Change& a, const Change& b) { return a.revision < b.revision; });
    say(fmt::format("copying the {} keys of revision {}", waiting_.size(), received_));
    return {};
  }

  // A message has all events of its revisions.
  Status receive() {
    if (watch_ == nullptr) {
      // From a revision that it has: etcd leaves out the deletions of a compacted revision.
      const std::string create =
          keys_from(kv::kNoEnd).with(kWatchCreate["start_revision"], received_).text;
      watch_ = source_.open("/etcdserverpb.Watch/Watch",
                            Protobuf().with(kWatchRequest["create_request"], create).text);
    }
    if (waiting_.empty()) source_.wait();
    while (const auto message = watch_->take_message()) {
      if (number_at(*message, kWatchResponse["canceled"]) != 0) {
        const std::string_view why = bytes_at(*message, kWatchResponse["cancel_reason"]);
        return cannot(fmt::format("the old cluster does not send the changes after revision {}: {}",
                                  received_, why.empty() ? "it has compacted them" : why));
      }
      const kv::Revision known = received_;
      for (const std::string_view event : list_at(*message, kWatchResponse["events"])) {
        Change change = Change::of(bytes_at(event, kEvent["kv"]));
        if (change.revision <= known) continue;
        if (change.revision > std::exchange(received_, change.revision) + 1) {
          return cannot(fmt::format("the old cluster has left out revision {}", received_ - 1));
        }
        if (number_at(event, kEvent["type"]) != 0) change.value.reset();
        waiting_.push_back(std::move(change));
      }
    }
    if (watch_->is_over) watch_.reset();
    return {};
  }

  // --- The target ---

  std::string mark(std::int64_t steps) const { return fmt::format("{:x} {}", run_, steps); }

  // The next transaction, so far without changes. Before the first, the mark must not exist.
  Protobuf next_step() {
    constexpr std::int64_t kByValue = 3;
    static_assert(kTargets[kByValue] == "VALUE");
    Protobuf compare;
    compare.with(kCompare["key"], kMark);
    if (steps_ > 0)
      compare.with(kCompare["target"], kByValue).with(kCompare["value"], mark(steps_));
    const Change own{.key = std::string(kMark), .value = mark(++steps_)};
    return Protobuf()
        .with(kTxnRequest["compare"], compare.text)
        .with(kTxnRequest["success"], own.operation());
  }

  Status begin() {
    // If the target is already there, an earlier attempt has succeeded.
    const auto skipped =
        target_.ask("/vesper.KV/Skip", Protobuf().with(kCompactionRequest["revision"], base_).text,
                    net::GrpcCode::kOutOfRange);
    if (!skipped.ok()) return cannot(skipped.error().message + "; is it a member of vesper?");
    return write(std::vector{next_step().text});
  }

  // One transaction for each revision, or several if it is too large.
  Status write_batch() {
    std::vector<std::string> steps;
    std::set<kv::LeaseId> needed;
    for (std::size_t bytes = 0;
         !waiting_.empty() && steps.size() < kBatchSteps && bytes < kBatchBytes;) {
      Protobuf step = next_step();
      std::set<std::string> keys;
      const kv::Revision revision = waiting_.front().revision;
      for (; !waiting_.empty() && waiting_.front().revision == revision; waiting_.pop_front()) {
        const Change& change = waiting_.front();
        if (change.key == kMark)
          return cannot(fmt::format("the old cluster has the key {}: delete it there", kMark));
        const std::string operation = change.operation();
        if (!keys.empty() && step.text.size() + operation.size() > kStepBytes) break;
        if (!keys.insert(change.key).second || keys.size() == limits::kTransactionOperations) break;
        step.with(kTxnRequest["success"], operation);
        if (change.lease != 0) needed.insert(change.lease);
      }
      bytes += steps.emplace_back(std::move(step.text)).size();
    }
    VESPER_TRY(leases_.need(needed));
    return write(steps);
  }

  // Requires: they are the last ones that were numbered.
  Status write(std::span<const std::string> steps) {
    while (!steps.empty()) {
      if (const auto sent = target_.ask_all(kTxn, steps); !sent.ok()) return sent.error();
      const auto read = read_mark(target_);
      if (!read.ok()) return read.error();
      const std::string_view record = bytes_at(read.value(), kRangeResponse["kvs"]);
      const std::int64_t done = number_at(record, kKeyValue["version"]);
      if (bytes_at(record, kKeyValue["value"]) != mark(done) || done > steps_ ||
          steps_ - done >= std::ssize(steps)) {
        return cannot(
            fmt::format("somebody else has changed the key {} in the new cluster", kMark));
      }
      steps = steps.last(static_cast<std::size_t>(steps_ - done));
    }
    return {};
  }

  // --- When to switch ---

  Status look() {
    const auto began = GrpcClient::Clock::now();
    const auto read = read_mark(source_);
    if (!read.ok()) return read.error();
    const kv::Revision before = std::exchange(newest_, revision_of(read.value()));
    const kv::Revision copied = waiting_.empty() ? received_ : waiting_.front().revision - 1;
    if (newest_ != before) changed_at_ = GrpcClient::Clock::now();
    VESPER_TRY(leases_.follow());
    VESPER_TRY(leases_.revoke_ended(copied));
    if (before != 0 && copied >= before && !std::exchange(has_caught_up_, true)) {
      say(options_.until_quiet
              ? "caught up: stop the clients that write to the old cluster"
              : "caught up: stop the clients that write to the old cluster, then press Ctrl-C");
    }
    const auto quiet = is_asked_to_finish ? 1000ms : options_.until_quiet;
    is_ready_ = quiet && waiting_.empty() && copied == newest_ && began - changed_at_ >= *quiet;
    if (began >= reports_at_ && (copied < newest_ || newest_ != before)) {
      reports_at_ = began + 5s;
      say(fmt::format(
          "at revision {} of {}{}", copied, newest_,
          is_asked_to_finish ? "; waiting for the last write (Ctrl-C again gives up)" : ""));
    }
    // Listing many leases takes long.
    looks_at_ = began + 200ms + 4 * (GrpcClient::Clock::now() - began);
    return {};
  }

  Status finish() {
    const auto unmarked = target_.ask("/etcdserverpb.KV/DeleteRange",
                                      Protobuf().with(kDeleteRequest["key"], kMark).text);
    if (!unmarked.ok()) return unmarked.error();
    const auto target = count_keys(target_);
    if (!target.ok()) return target.error();
    const auto source = count_keys(source_);
    if (!source.ok()) return source.error();
    VESPER_TRY(leases_.renew_all());
    if (revision_of(source.value()) != received_)
      return cannot("the old cluster has changed again");
    const std::int64_t keys = number_at(source.value(), kRangeResponse["count"]);
    if (revision_of(target.value()) != base_ + steps_ + 1) {
      fail(
          "warning: clients have written to the new cluster too early; the import may have "
          "overwritten that");
    } else if (keys != number_at(target.value(), kRangeResponse["count"])) {
      return cannot("the two clusters have different numbers of keys");
    }
    say(fmt::format("switch now: the new cluster has all {} keys and {} leases of revision {}",
                    keys, leases_.size(), received_));
    return {};
  }

  const ImportOptions& options_;
  GrpcClient source_;
  GrpcClient target_;
  LeaseCopies leases_{source_, target_};
  std::shared_ptr<GrpcClient::Call> watch_;
  std::deque<Change> waiting_;
  kv::Revision received_ = 0;                   // all changes up to it are written, or wait
  kv::Revision newest_ = 0;                     // of the source, at the last look
  kv::Revision base_ = 0;                       // of the target, before the first step
  const std::int64_t run_ = random_lease_id();  // random: tells two imports apart
  std::int64_t steps_ = 0;
  GrpcClient::Clock::time_point looks_at_, reports_at_, changed_at_;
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
    done = importing::cannot(std::string("a reply is not that of etcd's API: ") + error.what());
  }
  if (done.ok()) return kSuccess;
  return fail("the import failed: " + done.error().message +
              (copy.has_written() ? ". Do not switch. Empty the new cluster (vesperctl del ADDRESS "
                                    "'' --prefix), and begin again"
                                  : ""));
}
