// The state that all rules of the judge (judge.h) share: how long the program has had to react, the
// latest change of each key, and the remarks that are final. To bound its memory, this state
// forgets old changes. Forgetting can suppress a remark, but never cause a false one.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "core/store/change_reader.h"
#include "sim/remarks/call_remark.h"

namespace vesper::sim::remarks {

// How much time without any fault a program gets to react, before a suspicion becomes a certain
// remark. `vesper-sim serve` lets a hanging program run for longer than this.
inline constexpr Duration kFairTime = Duration::seconds(15);

// A client of gRPC keeps its connection until it exits or is closed. A client of HTTP may use a new
// connection for each request, so the end of that connection says nothing about the program.
enum class Transport : std::uint8_t { kGrpc, kHttp };

// Like kv::KeyRange, but owns its strings.
struct Keys {
  std::string key;
  std::string end;

  static Keys of(kv::KeyRange keys) { return {std::string(keys.key), std::string(keys.end)}; }
  kv::KeyRange view() const { return {key, end}; }
  bool overlaps(kv::KeyRange other) const {
    return key <= other.key ? view().reaches(other.key) : other.reaches(key);
  }
  // Describes the range, for example as `the keys under "jobs/"`.
  std::string words() const;
  bool operator==(const Keys&) const = default;
};

// Describes the changes that a watcher has asked for, and that its program does not have yet.
struct Need {
  Keys keys;
  bool skips_puts = false;
  bool skips_deletes = false;
  kv::Revision after = 0;        // the program has all changes up to this revision
  std::set<kv::Revision> known;  // later revisions that the program has written or received
};

class LatestChanges {
 public:
  static constexpr std::size_t kBytesMax = 8 << 20;

  // Records the changes after revision() from one node's copy of the store.
  void follow(const kv::Table& table);
  // Forgets all changes. follow() then records only the changes after `revision`.
  void restart(kv::Revision revision);
  kv::Revision revision() const { return revision_; }
  bool is_deleted(std::string_view key) const;
  // Looks for a change that `need` asks for, has a revision below `before`, and is still the latest
  // change of its key. Returns a description of that change, or nullopt. A program that lacks such
  // a change has an outdated view of the key.
  std::optional<std::string> missed(const Need& need, kv::Revision before = INT64_MAX) const;

 private:
  struct Latest {
    kv::Revision revision = 0;
    // The key's create revision, which is kept after its deletion. INT64_MAX if unknown.
    kv::Revision created = INT64_MAX;
    bool is_deletion = false;
  };

  std::map<std::string, Latest, std::less<>> by_key_;
  std::size_t bytes_ = 0;
  kv::Revision revision_ = 1;
};

struct Facts {
  static constexpr std::size_t kRemarksMax = 20;

  bool is_overdue(Instant since) const { return now >= std::max(since, calm_since) + kFairTime; }
  // Stores the remark as final. At most kRemarksMax certain remarks and kRemarksMax suspicions are
  // stored; further ones are dropped.
  void keep(CallRemark remark);
  // Call this when the connection `repairer` has repaired the remark's mistake. If that is not the
  // connection that made the mistake, the remark is kept as a suspicion: the apparent repair may be
  // only the program's test code reading the result.
  void withdraw(const std::optional<CallRemark>& remark, const std::string& repairer);

  Instant now;
  Instant calm_since;  // the end of the last fault; in the future while a fault lasts
  LatestChanges changes;
  kv::Revision lost_revision = 0;  // the highest revision that the store had before a restore
  CallRemarks kept;
};

}  // namespace vesper::sim::remarks
