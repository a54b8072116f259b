// The values in steps: selectors such as "leader" or "follower[0]", time spans, names and words.
// sim/scenario/text.h parses them.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "core/base/time.h"
#include "sim/world/config.h"
#include "sim/world/transient.h"

namespace vesper::sim {

// Selects nodes. It is resolved when a step runs or a condition is evaluated.
struct Selector {
  enum class Kind : std::uint8_t {
    kNode,       // "n3"
    kLeader,     // "leader": of the highest term among nodes that are up and not paused
    kFollower,   // "follower[2]": the third member that is up and not the leader, by id
    kAll,        // "all": every machine that has ever started, also if it is no member now
    kUp,         // "up": every node that is up
    kDown,       // "down": every node that is down
    kFollowers,  // "followers": every member that is up and not the leader
    kRest,       // "rest": every node that the step does not name otherwise
    kName,       // a name that an earlier step gave with `as`
    kIn,         // "in[snapshot]": the first node in this transient state
    kRegion,     // the name of a region: those of "all" that are in it
  };
  Kind kind = Kind::kAll;
  std::uint32_t number = 0;  // kNode, kFollower; kIn: a Transient
  std::string name;          // kName, kRegion
  bool operator==(const Selector&) const = default;

  bool is_one() const {
    return kind == Kind::kNode || kind == Kind::kLeader || kind == Kind::kFollower ||
           kind == Kind::kName || kind == Kind::kIn;
  }
};

// The time span of `within`: "3s", or "10 election timeouts" (multiples of election_timeout_max).
struct Span {
  Duration fixed;
  std::int64_t election_timeouts = 0;
  bool operator==(const Span&) const = default;
};

// The kind that a word such as "all" stands for.
std::optional<Selector::Kind> find_group(std::string_view text);
// Whether the name is "random", "follower[random]", "minority" or "majority". If a step uses such a
// word to name a node with `as`, the word means that node in later steps.
bool is_random_word(std::string_view name);
// Whether the word stands for several nodes.
bool is_random_group(std::string_view name);
std::string format_selector(const Selector& selector);
bool is_name(std::string_view text);
inline constexpr std::string_view kNameExpected =
    "expected a name: a letter, then at most 39 letters, digits, '-' or '_'";

inline constexpr std::string_view kMessageTypes[] = {
    "PreVoteRequest", "PreVoteReply",     "VoteRequest",    "VoteReply",  "AppendRequest",
    "AppendReply",    "HeartbeatRequest", "HeartbeatReply", "TimeoutNow", "SnapshotRequest",
    "SnapshotReply",  "ReadIndexRequest", "ReadIndexReply"};

// The place of the word in the list; nullopt: it is not in the list.
std::optional<std::size_t> find_word(std::span<const std::string_view> words,
                                     std::string_view word);
// "one of a, b, c"
std::string one_of(std::span<const std::string_view> words);

// Reserved for the probe at the end of a run: no scenario may put it.
inline constexpr std::string_view kProbeKey = "progress";

}  // namespace vesper::sim
