// Finds changes that a program has missed when it replaced one watcher by another, or did not
// replace a watcher that had ended. A real program may use any connection for any call, so a read
// on any connection may have made up for the missed changes. In doubt, the program counts as
// correct.
#pragma once

#include <deque>
#include <list>

#include "core/service/replies.h"
#include "sim/remarks/refusals.h"

namespace vesper::sim::remarks {

class Watches {
 public:
  // With more watchers at once, the judge gives up on all watchers of the program.
  static constexpr std::size_t kWatchersMax = 1024;

  struct Read {
    enum class Kind : std::uint8_t {
      kListing,  // a watcher of the same keys may be meant to continue it
      kOther,
      kCompare,
      kFailedCompare,  // tells its client little, and a rival may repeat it for ever
    };
    Kind kind = Kind::kOther;
    kv::KeyRange keys;
    kv::Revision revision = 0;
  };

  Watches(Facts& facts, Refusals& refusals) : facts_(facts), refusals_(refusals) {}

  // --- A stream, by the id of its attempt ---
  void on_create(std::uint64_t stream, const service::CreateWatch& wanted,
                 const CallRemark::Source& source);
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
  // What a watcher continues.
  enum class Basis : std::uint8_t { kNothing, kListing, kBrokenWatcher, kCompactedWatcher };
  struct Watcher {
    Need need;
    CallRemark::Source source;
    kv::Revision from = 0;  // as it was asked for
    Basis basis = Basis::kNothing;
    bool has_listed = false;  // it or a predecessor continues a listing
    bool is_wanted = true;    // otherwise, however it ends, that is on purpose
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
    Instant complete_at;        // until then, it had missed nothing
    kv::Revision compared = 0;  // by a failed compare on another connection
    bool is_connected = true;
    std::optional<CallRemark> remark;
  };
  // A watcher has started beyond changes that its program needs.
  struct Gap {
    Watcher watcher;
    kv::Revision start = 0;
    bool is_lost_revision = false;  // by a restore
    Instant at;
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
  void on_watcher_reply(Stream& stream, const service::Reply& reply);
  void orphan(Watcher watcher, End end);
  // False: the orphan or gap needs no further review.
  bool review(Orphan& orphan) const;
  bool review(Gap& gap) const;
  // Nothing: the program lacks no change.
  std::optional<CallRemark> suspicion_of(const Orphan& orphan) const;
  std::optional<CallRemark> suspicion_of(const Gap& gap) const;

  Facts& facts_;
  Refusals& refusals_;
  std::map<std::uint64_t, Stream> streams_;
  std::size_t watchers_ = 0;  // in the streams
  bool has_given_up_ = false;
  std::list<Orphan> orphans_;  // the oldest is first, as in the other lists
  std::list<Gap> gaps_;
  std::list<Listing> listings_;
  kv::Revision compacted_ = 0;  // by the program itself
};

}  // namespace vesper::sim::remarks
