// Data directories of format 2 (tests/storage/fixtures/format-2), exactly as a node of that format
// wrote them, and a description of their content, one line per item (expected.txt). fixture_test
// reads the directories with today's code and compares the result with the description.
// versions_test changes the version of each of their files.
//   member    node 1 of three: a log of several segments, the last one not in use yet; a snapshot
//             from a leader, with sessions and members, replaced the beginning of the log
//   doubtful  node 2, whose disk lost part of its log
#pragma once

#include <string>
#include <vector>

#include "core/raft/configuration.h"
#include "core/raft/entry.h"
#include "core/storage/doubt.h"
#include "core/storage/identity.h"
#include "core/storage/wal.h"
#include "core/store/state_machine.h"
#include "tests/storage/memory_disk.h"
#include "tests/storage/still_world.h"

namespace vesper::testing {

// Where the snapshot of `member` ends, and its clients' sessions.
inline constexpr LogPosition kFixtureSnapshot{Term(2), Index(40)};
inline constexpr SessionId kFixtureSession(3);
inline constexpr SessionId kFixtureOtherSession(7);
inline constexpr std::uint64_t kFixtureKeys = 7;
std::string fixture_key(std::uint64_t number);
// The value of the put in the entry at `index`.
std::string fixture_value(std::uint64_t index);

// Loads one of the directories. Its files are durable.
MemoryDisk fixture_directory(const std::string& name);
std::vector<std::string> fixture_lines(const std::string& name);
std::string fixture_path(const std::string& name);

// The lines of expected.txt.
std::string line_of(const storage::Identity& identity);
std::string line_of(const storage::LogRecord& record);
std::string line_of(const storage::Doubt& doubt);
std::vector<std::string> lines_of(const raft::Configuration& members);
std::vector<std::string> lines_of(const kv::StateMachine& machine);

// Starts node `id` on its directory.
Started start_on(storage::Disk& disk, NodeId id);

}  // namespace vesper::testing
