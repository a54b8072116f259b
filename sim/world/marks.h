// Coverage marks: what happened in a run, and how often. A search that passes proves something only
// about events that occurred. For a new feature, add a row at the end of the list, and count
// the mark in sim/check/coverage/marker.cc; a fault names its mark in fault.h instead. Marks
// influence nothing and are not part of a run's hash.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <vector>

#include "sim/world/transient.h"

namespace vesper::sim {

// The reports that show a mark. The coverage of a hunt shows every mark.
namespace mark_use {
inline constexpr unsigned kSummary = 1U;  // the line `happened:` of `vesper-sim run`
// In the table of `hunt --matrix`, a fault has a row. The other three uses are its columns.
inline constexpr unsigned kFault = 2U;
inline constexpr unsigned kRepair = 4U;
inline constexpr unsigned kRefusal = 8U;
inline constexpr unsigned kStop = 16U;
}  // namespace mark_use

struct MarkRow {
  const char* name;
  unsigned uses = 0;  // a set of mark_use
};

inline constexpr MarkRow kMarkRows[] = {
    {"cluster formed"},
    {"crash", mark_use::kSummary | mark_use::kFault},
    {"restart"},
    {"all nodes down"},
    {"pause", mark_use::kSummary | mark_use::kFault},
    {"partition", mark_use::kSummary | mark_use::kFault},
    {"one direction cut", mark_use::kSummary | mark_use::kFault},
    {"frame lost", mark_use::kFault},
    {"frame repeated", mark_use::kFault},
    {"frame delayed by a rule"},
    {"frame held back", mark_use::kFault},
    {"network changed"},
    {"disk slowed", mark_use::kFault},
    {"sync failed", mark_use::kFault},
    {"torn tail cut", mark_use::kRepair},
    {"clock drift", mark_use::kFault},
    {"pre-vote"},
    {"election"},
    {"leader elected", mark_use::kSummary},
    {"leader change under load"},
    {"append rejected"},
    {"entries truncated", mark_use::kSummary | mark_use::kRepair},
    {"snapshot made"},
    {"snapshot piece sent"},
    {"snapshot sent on by another leader"},
    {"snapshot installed", mark_use::kSummary | mark_use::kRepair},
    {"restart from a snapshot"},
    {"log cut"},
    {"whole log cut"},
    {"transfer started"},
    {"transfer done", mark_use::kSummary},
    {"transfer given up"},
    {"put tried again"},
    {"entry applied during a sweep"},
    {"retry given the first answer"},
    {"number refused: another body"},
    {"number refused: below the window"},
    {"session refused: expired"},
    {"session refused: never issued"},
    {"answer: redirect"},
    {"answer: overloaded"},
    {"answer: unknown"},
    {"follower read"},
    {"lease read"},
    {"learner added"},
    {"learner joined"},
    {"joint configuration in force"},
    {"joint configuration left"},
    {"configuration rolled back"},
    {"change of members done", mark_use::kSummary},
    {"removed node stopped"},
    {"disk wiped", mark_use::kSummary | mark_use::kFault},
    {"wiped node refused", mark_use::kRefusal},
    {"old volume returned"},
    {"replacement completed"},
    {"replacement abandoned"},
    {"replacement refused: credentials"},
    {"replacement refused: member answers"},
    {"replacement refused: no quorum"},
    {"replacement refused: another runs"},
    {"replacement refused: backoff"},
    {"disk full", mark_use::kSummary | mark_use::kFault},
    {"disk has room again"},
    {"answer: no room", mark_use::kRefusal},
    {"states compared and equal"},
    {"state altered on purpose", mark_use::kFault},
    {"difference reported"},
    {"node with a wrong state stopped", mark_use::kStop},
    {"disk damaged", mark_use::kSummary | mark_use::kFault},
    {"node in doubt about its log", mark_use::kSummary},
    {"doubt over: repaired", mark_use::kSummary | mark_use::kRepair},
    {"disk stalled", mark_use::kSummary | mark_use::kFault},
    {"disk operation took much longer"},
    {"disk error: read", mark_use::kFault},
    {"disk error: write", mark_use::kFault},
    {"disk error: create", mark_use::kFault},
    {"disk error: rename", mark_use::kFault},
    {"disk error: sync", mark_use::kFault},
    {"node stopped by a disk's error", mark_use::kStop},
    {"write misdirected", mark_use::kFault},
    {"write lost", mark_use::kSummary | mark_use::kFault},
    {"file's name lost", mark_use::kFault},
    {"removed file came back", mark_use::kFault},
    {"damaged directory refused", mark_use::kSummary | mark_use::kRefusal},
    {"fault budget left"},
    {"clock leapt ahead", mark_use::kSummary | mark_use::kFault},
    {"clock stood still", mark_use::kSummary | mark_use::kFault},
    {"clock's drift changed"},
    {"corrupted frame ignored", mark_use::kFault},
    {"frame of the past replayed", mark_use::kFault},
    {"frame lost in a burst", mark_use::kFault},
    {"link clogged", mark_use::kSummary | mark_use::kFault},
    {"frame waited in a clogged link"},
    {"client's request lost", mark_use::kFault},
    {"client's answer lost", mark_use::kFault},
    {"death in the middle of a turn", mark_use::kFault},
    {"death at a disk's operation", mark_use::kFault},
    {"node slowed", mark_use::kFault},
    {"bit restored by its mark"},
    {"empty founder called by a later member"},
    {"cluster version raised"},
    {"graceful stop"},
    {"call refused by GOAWAY"},
    {"call waited for a slot"},
    {"call repeated by its library"},
    {"call cancelled"},
    {"call past its deadline"},
    {"call over a limit"},
    {"client paused"},
    {"client crashed"},
    {"connection broken"},
    {"stream's window full"},
    {"stream ended: no leader"},
    {"stream ended: half-closed"},
    {"login"},
    {"token outlived its first time"},
    {"token refused"},
    {"renewal refused"},
    {"lease renewed on a stream"},
    {"key renewed"},
    {"own lease begun"},
    {"own lease ended with its key"},
    {"lease checkpointed"},
    {"checkpointed lease renewed"},
    {"lease ended at an inherited deadline"},
    {"slow leader resigned"},
    {"half cut leader handed over"},
    {"sick follower refused a call"},
    {"slow leader handed over"},
    {"watch resumed"},
    {"watch fragment"},
    {"progress notice"},
    {"lock or election won"},
    {"lock won after a wait"},
    {"guarded write refused"},
    {"waiter left the queue"},
    {"snapshot saved by a client"},
    {"alarm raised by a client"},
    {"members changed by a client"},
    {"change relayed to the leader"},
    {"history compacted by age"},
    {"calls probed at a member"},
    {"entries read from the disk"},
    {"store reloaded from a snapshot"},
    {"directory restored"},
    {"restored again, with the same token"},
    {"member joined another restore"},
    {"new cluster forced"},
    {"member of an old lineage returned"},
    {"stale member stopped"},
    {"frame queued behind another"},
    {"link's queue overflowed"},
    {"turn waited for the CPU"},
    {"leader kept under load"},
    {"member caught up over a slow link"},
    {"node missed its files"},
    {"machine cloned"},
    {"machine moved"},
    {"near miss: denied"},
    {"near miss: invalid"},
    {"near miss: out of range"},
    {"call sent to another member"},
    {"sick follower ended a stream"},
    {"frame retransmitted"},
    {"sick minority measured"},
    {"control run with a dead minority"},
    {"excused: no quorum"},
    {"excused: bootstrap"},
    {"excused: short timeouts"},
    {"excused: full disk"},
    {"excused: frozen member"},
    {"volume mounted late", mark_use::kFault},
    {"node noticed a late mount"},
    {"excused: claimed term"},
    {"excused: better successor"},
    {"excused: unsettled members"},
    {"leader kept beside a sick member"},
    {"members settled after the load"},
    {"leases ended after the load"},
    {"learner stayed to the end"},
    // The counts of a verdict (sim/check/coverage/guarantees.h).
    {"checked: election"},
    {"checked: write of a leader"},
    {"checked: copy of an entry"},
    {"checked: entry before an election"},
    {"checked: entry applied again"},
    {"checked: answer to a client"},
    {"checked: entry on a quorum's disks"},
    {"checked: convergence"},
    {"unchecked milliseconds"},
    {"all volumes missing"},
    {"start waited for a mount"},
    {"cluster bootstrapped beside missing volumes", mark_use::kFault},
    {"two processes with one id"},
    {"covered directory marked"},
    {"covering volume marked"},
    {"marked directory refused"},
    {"covered directory copied"},
    {"removed member's files moved aside"},
    {"bootstrap requested"},
    {"bootstrap refused"},
    {"empty node asked a caller"},
    {"command corrected"},
    {"start refused for a marker"},
    {"volume rolled back"},
    {"old copies held back"},
    {"member stopped for a fork"},
    {"fork alarm raised"},
};
inline constexpr std::size_t kMarks = std::size(kMarkRows);

// A mark by its name. A name that is not in the list does not compile.
class Mark {
 public:
  consteval Mark(const char* name) {  // NOLINT: a name is a mark
    while (std::string_view(kMarkRows[place_].name) != name) ++place_;
  }
  // The marks with one of these uses, in the order of the list.
  static std::vector<Mark> all_with(unsigned uses) {
    std::vector<Mark> marks;
    for (std::size_t place = 0; place < kMarks; ++place) {
      if ((kMarkRows[place].uses & uses) != 0) marks.push_back(Mark(place));
    }
    return marks;
  }
  constexpr std::size_t place() const { return place_; }
  constexpr const char* name() const { return kMarkRows[place_].name; }

 private:
  explicit constexpr Mark(std::size_t place) : place_(place) {}

  std::size_t place_ = 0;
};

// The kinds of faults that are counted for each transient state in which they strike a node.
enum class Strike : std::uint8_t {
  kCrash,
  kStop,
  kPause,
  kCut,
  kBadLink,
  kSlowness,
  kDiskStall,
  kDiskFull,
  kDiskError,
  kDamage,
  kClock
};
inline constexpr std::string_view kStrikeNames[] = {
    "crash",      "stop",      "pause",      "cut",    "bad link",   "slowness",
    "disk stall", "full disk", "disk error", "damage", "clock fault"};
inline constexpr std::size_t kPairs = std::size(kTransientNames) * std::size(kStrikeNames);

// The rules whose time in force is counted.
enum class Rule : std::uint8_t { kSafety, kProgress, kRate, kLoad };
inline constexpr std::string_view kRuleNames[] = {"safety", "progress", "service-rate", "load"};

// The number of rows in sim/check/coverage/features.cc.
inline constexpr std::size_t kFeatures = 38;

inline constexpr std::size_t kCounts = kMarks + kPairs + std::size(kRuleNames) + kFeatures;

// Room for the bits of sim/check/coverage/inputs.h.
inline constexpr std::size_t kInputsMax = 512;

class Marks {
 public:
  void hit(Mark mark, std::uint64_t times = 1) { times_[mark.place()] += times; }
  std::uint64_t operator[](Mark mark) const { return times_[mark.place()]; }
  void hit(Transient state, Strike fault) {
    ++times_[kMarks + static_cast<std::size_t>(state) * std::size(kStrikeNames) +
             static_cast<std::size_t>(fault)];
  }
  void add_time(Rule rule, std::uint64_t milliseconds) {
    times_[kMarks + kPairs + static_cast<std::size_t>(rule)] += milliseconds;
  }
  void add_feature(std::size_t feature) { ++times_[kCounts - kFeatures + feature]; }
  bool has_feature(std::size_t feature) const { return times_[kCounts - kFeatures + feature] > 0; }
  void use_input(std::size_t bit) {
    inputs_[bit / kWordBits] |= std::uint64_t{1} << bit % kWordBits;
  }
  bool has_input(std::size_t bit) const {
    return (inputs_[bit / kWordBits] >> bit % kWordBits & 1) != 0;
  }
  void add(const Marks& other) {
    for (std::size_t i = 0; i < inputs_.size(); ++i) inputs_[i] |= other.inputs_[i];
    for (std::size_t i = 0; i < kCounts; ++i) times_[i] += other.times_[i];
  }
  // All counters, in the order of their names: marks, pairs, rules, features.
  std::array<std::uint64_t, kCounts>& times() { return times_; }
  const std::array<std::uint64_t, kCounts>& times() const { return times_; }
  auto& inputs() { return inputs_; }
  const auto& inputs() const { return inputs_; }

 private:
  static constexpr std::size_t kWordBits = 32;  // so that every JSON parser reads a word exactly

  std::array<std::uint64_t, kCounts> times_{};
  std::array<std::uint64_t, kInputsMax / kWordBits> inputs_{};
};

}  // namespace vesper::sim
