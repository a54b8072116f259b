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

// A program gets this much time without any fault to react. A run of `vesper-sim serve` that hangs
// lasts longer than this.
inline constexpr Duration kFairTime = Duration::seconds(15);

// A kv::KeyRange with its own bytes.
struct Keys {
  std::string key;
  std::string end;

  static Keys of(kv::KeyRange keys) { return {std::string(keys.key), std::string(keys.end)}; }
  kv::KeyRange view() const { return {key, end}; }
  bool overlaps(kv::KeyRange other) const {
    return key <= other.key ? view().reaches(other.key) : other.reaches(key);
  }
  // The keys under "jobs/".
  std::string words() const;
  bool operator==(const Keys&) const = default;
};

// The changes that a watcher wants, as far as its program does not have them yet.
struct Need {
  Keys keys;
  bool skips_puts = false;
  bool skips_deletes = false;
  kv::Revision after = 0;        // the program has all changes up to this revision
  std::set<kv::Revision> known;  // later revisions that it has written or received itself
};

class LatestChanges {
 public:
  static constexpr std::size_t kBytesMax = 8 << 20;

  // Takes what is new in this copy of the store.
  void follow(const kv::Table& table);
  // Forgets all changes, and takes only those after this revision.
  void restart(kv::Revision revision);
  kv::Revision revision() const { return revision_; }
  bool is_deleted(std::string_view key) const;
  // Describes a change before the revision `before` that the program needs, and that is still the
  // latest change of its key. A program that lacks such a change has a wrong idea of the key now.
  std::optional<std::string> missed(const Need& need, kv::Revision before = INT64_MAX) const;

 private:
  struct Latest {
    kv::Revision revision = 0;
    kv::Revision created = INT64_MAX;  // of the key, also after its deletion; the default: unknown
    bool is_deletion = false;
  };

  std::map<std::string, Latest, std::less<>> by_key_;
  std::size_t bytes_ = 0;
  kv::Revision revision_ = 1;
};

struct Facts {
  static constexpr std::size_t kRemarksMax = 20;

  bool is_overdue(Instant since) const { return now >= std::max(since, calm_since) + kFairTime; }
  // Keeps a remark as final, up to kRemarksMax certain remarks and as many suspicions.
  void keep(CallRemark remark);
  // The program has repaired the mistake of this remark. If the repair came on another connection,
  // it may have been only a test that reads the result, so a suspicion remains.
  void withdraw(const std::optional<CallRemark>& remark, const std::string& repairer);

  Instant now;
  Instant calm_since;  // in the future while a fault lasts
  LatestChanges changes;
  kv::Revision lost_revision = 0;  // the highest that the store had before a restore
  CallRemarks kept;
};

}  // namespace vesper::sim::remarks
