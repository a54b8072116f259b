// Finds changes that a user's program has missed when it replaced one watcher by another, or did
// not replace a watcher that had ended. The judge (judge.h) reports these mistakes as remarks. A
// real program may use any connection for any call, so a read on any connection may have made up
// for the missed changes. If the evidence is unclear, the program counts as correct.
#pragma once

#include <deque>
#include <list>

#include "core/service/replies.h"
#include "sim/remarks/refusals.h"

namespace vesper::sim::remarks {

class Watches {
 public:
  // If the program has more than this many watchers at once, the judge stops checking its watchers.
  static constexpr std::size_t kWatchersMax = 1024;

  struct Read {
    enum class Kind : std::uint8_t {
      kListing,  // a read of the current keys, which a new watcher may continue from
      kOther,
      kCompare,
      // A compare of a transaction whose conditions did not hold. It tells the client little about
      // the keys. A client that competes for a lock may repeat such a compare for ever.
      kFailedCompare,
    };
    Kind kind = Kind::kOther;
    kv::KeyRange keys;
    kv::Revision revision = 0;
  };

  Watches(Facts& facts, Refusals& refusals) : facts_(facts), refusals_(refusals) {}

  // --- Watch streams. `stream` is the Attempt::id of the stream ---
  void on_create(std::uint64_t stream, const service::CreateWatch& wanted,
                 const CallRemark::Source& source, Transport transport);
  // The route /watch has refused a watch from `start`, because the store is not at that revision.
  void on_future_revision(kv::KeyRange keys, kv::Revision start, const CallRemark::Source& source);
  void on_cancel(std::uint64_t stream, node::WatchId id);
  void on_reply(std::uint64_t stream, const service::Reply& reply);
  enum class End : std::uint8_t { kOnPurpose, kBroken, kCompacted };
  void on_end(std::uint64_t stream, End end);

  // --- The other calls ---
  void on_read(const Read& read, const std::string& client);
  // The program has written this revision, or has received its events.
  void on_known(kv::Revision revision);
  void on_compact(kv::Revision revision) { compacted_ = std::max(compacted_, revision); }
  // The program may have turned to other work, such as its next test.
  void on_new_topic(kv::KeyRange keys);
  // The client wants none of its watchers any more.
  void on_left(const std::string& client);
  void on_disconnected(const std::string& client);
  void forget();

  void review();
  bool has_suspicion() const;
  // Whether a watcher has lost its stream, and may yet be resumed.
  bool awaits_resumption() const;
  void report(CallRemarks& remarks) const;

 private:
  // Where the program's knowledge of the keys came from when it created a watcher.
  enum class Basis : std::uint8_t { kNothing, kListing, kBrokenWatcher, kCompactedWatcher };
  struct Watcher {
    Need need;
    CallRemark::Source source;
    kv::Revision from = 0;  // the requested start revision; 0: the current revision
    Transport transport = Transport::kGrpc;
    Basis basis = Basis::kNothing;
    // This watcher, or an earlier watcher that it replaces, followed a Read::Kind::kListing.
    bool has_listed = false;
    bool is_wanted = true;  // if false, any end of the watcher counts as End::kOnPurpose
  };
  struct Stream {
    std::deque<Watcher> unconfirmed;
    std::map<node::WatchId, Watcher> confirmed;
  };
  // A watcher that has ended, and has no successor yet.
  struct Orphan {
    Watcher watcher;
    End end = End::kOnPurpose;
    Instant at;
    Instant complete_at;        // the last time at which the program had missed no change
    kv::Revision compared = 0;  // the revision of a failed compare on another connection
    bool is_connected = true;
    std::optional<CallRemark> remark;
  };
  // A watcher that started at too high a revision, and so skips changes that the program needs.
  struct Gap {
    Watcher watcher;
    kv::Revision start = 0;
    bool is_lost_revision = false;  // a restore has taken the store back to before `start`
    Instant at;
    bool is_refused = false;  // by on_future_revision(), so no watcher waits for `start`
    std::optional<CallRemark> remark;
  };
  struct Listing {
    Need need;
    Instant at;
  };

  void for_each_watcher(const auto& act);
  bool is_watched(const Keys& keys) const;
  std::list<Orphan>::iterator predecessor_of(const Watcher& next);
  void continue_orphan(Watcher& next);
  void continue_listing(Watcher& next);
  void on_created(Watcher& watcher, kv::Revision revision);
  void add_gap(Gap gap);
  void on_watcher_reply(Stream& stream, const service::Reply& reply);
  void orphan(Watcher watcher, End end);
  // Returns false if the orphan or gap can be forgotten.
  bool review(Orphan& orphan) const;
  bool review(Gap& gap) const;
  // Returns nothing if there is no reason to suspect a mistake.
  std::optional<CallRemark> suspicion_of(const Orphan& orphan) const;
  std::optional<CallRemark> suspicion_of(const Gap& gap) const;

  Facts& facts_;
  Refusals& refusals_;
  std::map<std::uint64_t, Stream> streams_;
  std::size_t watchers_ = 0;  // the total over all streams
  bool has_given_up_ = false;
  std::list<Orphan> orphans_;  // oldest first, like gaps_ and listings_
  std::list<Gap> gaps_;
  std::list<Listing> listings_;
  kv::Revision compacted_ = 0;  // the highest revision that the program has asked to compact
};

}  // namespace vesper::sim::remarks
