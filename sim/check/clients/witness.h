// Checks that a history of puts and gets is linearizable, while it is recorded. The order in which
// the puts were applied is known, so each put is placed at the earliest possible instant in that
// order, which is always the best choice. The cost of an operation does not depend on the length of
// the history. Values that no later operation can return are discarded. HistoryChecker owns one.
//
// Keys and values are identified by hashes of 63 bits.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/check/clients/history.h"
#include "sim/check/clients/linearizability.h"
#include "sim/check/clients/name_table.h"

namespace vesper::sim {

class Witness {
 public:
  // The key has this value before all operations. Requires: nothing is known of the key yet.
  void begin_with(std::string_view key, std::string_view value);
  // The next put in the order. Requires: no two puts of one key have the same value.
  void on_applied(std::string_view key, std::string_view value);
  // An operation that has ended. Requires: if it is a successful put, it was applied before. A put
  // with an unknown outcome may be applied later.
  void add(const HistoryOperation& operation);
  // Discards old values. Requires: operations that are added later started at `since` or later.
  void settle(Instant since) {
    for (Register& key : registers_) settle(key, since);
  }
  // The first violation so far.
  const Linearizability& found() const { return found_; }
  // The verdict if the history ends here.
  Linearizability judged() const;
  // The number of values in memory.
  std::size_t versions() const { return known_.size(); }

 private:
  struct Call {
    std::uint64_t client = 0;
    Instant start;
    Instant end;
    OperationId id;
  };
  // One value of a key, until the next put.
  struct Version {
    std::optional<std::string> value;  // none: absent
    std::optional<Call> put;           // none: it is not in the history, or has not ended
    std::optional<Call> read;          // of the gets that returned it, the one that ended first
    std::optional<Call> latest;        // of these gets, the one that started last
  };
  // The earliest instant at which the next put can take effect, and the operation that says so.
  struct Earliest {
    Instant at = Instant::from_nanoseconds(INT64_MIN);
    OperationKind kind = OperationKind::kPut;
    std::optional<std::string> value;
    Call call;
    void move_to(OperationKind new_kind, const Version& version, const Call& new_call);
  };
  struct Register {
    std::string key;
    std::uint64_t first = 0;  // the number of versions.front(); version 0 is "absent"
    std::deque<Version> versions;
    Earliest earliest;  // for versions.front()
  };
  struct Known {
    std::size_t place = 0;  // in registers_
    std::uint64_t version = 0;
  };

  std::size_t register_of(std::string_view key);
  Version* version_of(const HistoryOperation& operation);
  void settle(Register& key, Instant since);
  static Linearizability place(const Register& key, const Version& version, Earliest& earliest);
  void report(Linearizability verdict);

  NameTable<std::size_t> places_;  // by key: place in registers_, plus 1
  std::vector<Register> registers_;
  NameTable<Known> known_;   // by key and value
  NameTable<Call> unknown_;  // puts that may still be applied
  Linearizability found_;
};

}  // namespace vesper::sim
