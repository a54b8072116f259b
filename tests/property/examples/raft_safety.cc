// The five safety properties of Raft (figure 3 of its paper), stated as conditions of your own.
#include <vesper/property.h>

#include <algorithm>
#include <map>
using namespace vesper::property;

using Index = std::uint64_t;
using Term = std::uint64_t;
using Log = State::Log;

// Whether both logs have the same entries up to `last`, apart from those that one has compacted.
bool agree(const Log& a, const Log& b, Index last) {
  for (Index index = std::max(a.first, b.first); index <= last; ++index) {
    if (a.term_at(index) != b.term_at(index)) return false;
  }
  return true;
}

// A node that has lost touch may still lead an old term, so there can be several leaders.
std::vector<std::pair<Term, std::size_t>> leaders(const State& state) {
  std::vector<std::pair<Term, std::size_t>> found;
  const std::vector<Node> nodes = state.nodes();
  for (std::size_t node = 0; node < nodes.size(); ++node) {
    if (nodes[node].is_leader) found.emplace_back(nodes[node].term, node);
  }
  return found;
}

// A term has at most one leader.
struct ElectionSafety {
  std::map<Term, std::size_t> elected;
  bool operator()(const State& state) {
    for (const auto& [term, node] : leaders(state)) {
      if (elected.emplace(term, node).first->second != node) return false;
    }
    return true;
  }
};

// A leader never overwrites or deletes an entry of its log.
struct LeaderAppendOnly {
  std::map<std::pair<Term, std::size_t>, Log> seen;
  bool operator()(const State& state) {
    for (const auto& leader : leaders(state)) {
      const Log before = std::exchange(seen[leader], state.log(leader.second));
      if (!agree(before, seen[leader], before.last())) return false;
    }
    return true;
  }
};

// Two logs with an entry of the same index and term are equal up to that entry.
struct LogMatching {
  bool operator()(const State& state) const {
    std::vector<Log> logs(state.nodes().size());
    for (std::size_t a = 0; a < logs.size(); ++a) {
      logs[a] = state.log(a);
      for (std::size_t b = 0; b < a; ++b) {
        Index shared = std::min(logs[a].last(), logs[b].last());
        while (logs[a].term_at(shared) != logs[b].term_at(shared)) --shared;
        if (!agree(logs[a], logs[b], shared)) return false;
      }
    }
    return true;
  }
};

// An entry that is committed in a term is in the log of each leader of a later term.
struct LeaderCompleteness {
  std::map<Term, Log> committed;  // the log with the highest commit index in each term
  bool operator()(const State& state) {
    const std::vector<Node> nodes = state.nodes();
    for (std::size_t node = 0; node < nodes.size(); ++node) {
      const Log log = state.log(node);
      if (log.commit > committed[nodes[node].term].commit) committed[nodes[node].term] = log;
      for (const auto& [term, earlier] : committed) {
        const bool leads_later = nodes[node].is_leader && nodes[node].term > term;
        if (leads_later && !agree(earlier, log, earlier.commit)) return false;
      }
    }
    return true;
  }
};

// No two nodes ever commit, and so apply, different entries at one index.
struct StateMachineSafety {
  std::map<Index, Term> committed;
  bool operator()(const State& state) {
    for (std::size_t node = state.nodes().size(); node-- > 0;) {
      const Log log = state.log(node);
      for (Index index = log.first; index <= log.commit; ++index) {
        const Term term = log.term_at(index);
        if (committed.try_emplace(index, term).first->second != term) return false;
      }
    }
    return true;
  }
};

void demand_raft_safety(Simulation& simulation) {
  simulation.always("Election Safety", ElectionSafety());
  simulation.always("Leader Append-Only", LeaderAppendOnly());
  simulation.always("Log Matching", LogMatching());
  simulation.always("Leader Completeness", LeaderCompleteness());
  simulation.always("State Machine Safety", StateMachineSafety());
}

int main() {
  // Only the nodes get faults.
  const auto plans =
      gen::plan(gen::txn({"a", "b"}),
                {.operations_max = 10, .client_fault_percent = 0, .planned_faults_max = 0});
  return !check("Raft is safe", plans, [](Simulation& simulation, const Plan<Txn>& plan) {
    demand_raft_safety(simulation);
    simulation.sometimes("entries of two terms are committed", [](const State& state) {
      const Log log = state.log(0);
      return log.commit > 0 && log.term_at(log.commit) != log.term_at(log.first);
    });
    simulation.run(plan, [](Client& client, const Txn& txn) { return client.commit(txn); });
  });
}
