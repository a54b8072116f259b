// Reads a script from standard input, and prints it again with the output of each command.
// README.md in this folder lists the commands.
#include <fmt/format.h>

#include <iostream>
#include <iterator>
#include <map>
#include <sstream>

#include "core/base/text.h"
#include "tests/raft/scripts/cluster.h"

namespace vesper::raft::scripts {

namespace {

using Words = std::vector<std::string>;

// Ends a `settle` in which a faulty Raft never stops sending.
constexpr int kRoundsMax = 100;

Error invalid(const std::string& why) {
  return {ErrorCode::kInvalid, why};
}

Status status_of(const Result<LogPosition>& result) {
  return result.ok() ? Status() : result.error();
}

Result<std::uint32_t> number_in(const std::string& word) {
  if (const auto number = parse_integer<std::uint32_t>(word)) return *number;
  return invalid(fmt::format("{:?} is not a number", word));
}

class Player {
 public:
  Status run(Words words) {
    is_quiet_ = words.front() == "quietly" && words.size() > 1;
    if (is_quiet_) words.erase(words.begin());
    const std::string command = words.front();
    words.erase(words.begin());
    if (command == "cluster") return create(words);
    if (!cluster_) return invalid("a script begins with `cluster VOTERS`");
    if (command == "disk") return load(words);
    if (command == "change") return change(words);
    const auto nodes = nodes_in(words);
    if (!nodes.ok()) return nodes.error();
    if (command == "partition" && !nodes.value().empty()) {
      cluster_->partition({nodes.value().begin(), nodes.value().end()});
      return {};
    }
    if (nodes.value().empty() && run_on_network(command)) return {};
    if (nodes.value().size() != (command == "transfer" ? 2 : 1))
      return invalid("an unknown command, or a wrong number of nodes");
    if (cluster_->is_up(nodes.value()[0]) == (command == "restart"))
      return invalid("`restart` needs a node that is down, and other commands one that is up");
    return run_on_node(command, nodes.value().front(), nodes.value().back());
  }

 private:
  Result<std::vector<NodeId>> nodes_in(const Words& words) const {
    std::vector<NodeId> nodes;
    for (const std::string& word : words) {
      const auto id = parse_integer<std::uint32_t>(word.substr(1));
      if (word[0] != 'n' || !id || *id >= cluster_->size())
        return invalid(fmt::format("{:?} is not a node of the cluster", word));
      nodes.emplace_back(*id);
    }
    return nodes;
  }

  // VOTERS [learners N] [batch N]
  Status create(Words words) {
    words.insert(words.begin(), "voters");
    std::map<std::string, std::uint32_t> sizes{{"voters", 0}, {"learners", 0}, {"batch", 100}};
    for (std::size_t i = 0; i < words.size(); i += 2) {
      if (!sizes.contains(words[i]) || i + 1 == words.size())
        return invalid("expected `cluster VOTERS [learners N] [batch N]`");
      const auto size = number_in(words[i + 1]);
      if (!size.ok()) return size.error();
      sizes[words[i]] = size.value();
    }
    if (sizes["voters"] == 0 || sizes["batch"] == 0 ||
        std::max(sizes["voters"], sizes["learners"]) > 9)
      return invalid("expected 1 to 9 voters, at most 9 learners, and a batch of at least 1");
    cluster_.emplace(Cluster::Shape{sizes["voters"], sizes["learners"], sizes["batch"]},
                     [this](const std::string& line) {
                       if (!is_quiet_) std::cout << "    " << line << '\n' << std::flush;
                     });
    return {};
  }

  // NODE term TERM log TERM...
  Status load(const Words& words) {
    if (words.size() < 4 || words[1] != "term" || words[3] != "log")
      return invalid("expected `disk NODE term TERM log TERM...`");
    const auto node = nodes_in({words[0]});
    if (!node.ok()) return node.error();
    Words numbers(words.begin() + 4, words.end());
    numbers.push_back(words[2]);
    std::vector<Term> terms;
    for (const std::string& word : numbers) {
      const auto term = number_in(word);
      if (!term.ok()) return term.error();
      terms.emplace_back(term.value());
    }
    if (!std::ranges::is_sorted(terms) || terms.front() == Term())
      return invalid("the terms of a log begin at 1, never fall, and are at most the node's term");
    cluster_->load(node.value()[0], terms.back(), {terms.begin(), terms.end() - 1});
    return {};
  }

  // LEADER promote NODE... remove NODE...
  Status change(const Words& words) {
    const auto remove = std::ranges::find(words, "remove");
    if (words.size() < 3 || words[1] != "promote" || remove == words.end() ||
        remove == words.begin())
      return invalid("expected `change LEADER promote NODE... remove NODE...`");
    const auto leader = nodes_in({words[0]});
    const auto promoted = nodes_in({words.begin() + 2, remove});
    const auto removed = nodes_in({remove + 1, words.end()});
    for (const auto* const each : {&leader, &promoted, &removed}) {
      if (!each->ok()) return each->error();
    }
    if (!cluster_->is_up(leader.value()[0])) return invalid("the node is down");
    cluster_->act(leader.value()[0], [&](Raft& raft, Instant now) -> Status {
      VESPER_TRY(raft.may_change_members());
      const auto next = raft.configuration().with_change({promoted.value(), removed.value()});
      return next.ok() ? status_of(raft.propose_configuration(now, next.value())) : next.error();
    });
    return {};
  }

  void settle() {
    for (int round = 0; round < kRoundsMax && cluster_->deliver(); ++round) continue;
  }

  // False: `command` is not about the network or the whole cluster.
  bool run_on_network(const std::string& command) {
    if (command == "heal") {
      cluster_->partition({});
    } else if (command == "deliver") {
      cluster_->deliver();
    } else if (command == "settle") {
      settle();
    } else if (command == "drop") {
      cluster_->drop();
    } else if (command == "logs") {
      cluster_->print_logs();
    } else {
      return false;
    }
    return true;
  }

  Status run_on_node(const std::string& command, NodeId node, NodeId other) {
    if (command == "heartbeat" && !cluster_->leads(node)) return invalid("the node does not lead");
    if (command == "timeout" || command == "heartbeat") {
      cluster_->fire_timer(node);
    } else if (command == "early-timeout") {
      cluster_->fire_timer_early(node);
    } else if (command == "elect") {
      cluster_->fire_timer(node);
      settle();
    } else if (command == "crash") {
      cluster_->crash(node);
    } else if (command == "restart") {
      return cluster_->restart(node);
    } else if (command == "compact") {
      cluster_->compact(node);
    } else if (command == "propose") {
      cluster_->act(node,
                    [](Raft& raft, Instant) { return status_of(raft.propose(as_bytes("x"))); });
    } else if (command == "transfer") {
      cluster_->act(node, [other](Raft& raft, Instant now) { return raft.transfer(now, other); });
    } else if (command == "read") {
      cluster_->act(node, [id = last_read_ = last_read_.next()](Raft& raft, Instant now) {
        return raft.is_leader() ? raft.read_index(id) : raft.ask_read_index(now, id);
      });
    } else {
      return invalid("an unknown command, or a wrong number of nodes");
    }
    return {};
  }

  std::optional<Cluster> cluster_;
  RequestId last_read_;
  bool is_quiet_ = false;
};

}  // namespace

}  // namespace vesper::raft::scripts

int main() {
  vesper::raft::scripts::Player player;
  std::string line;
  for (int number = 1; std::getline(std::cin, line); ++number) {
    if (line.starts_with("    ")) continue;  // the output of an earlier run
    std::cout << line << '\n' << std::flush;
    std::istringstream text(line.substr(0, line.find('#')));
    const std::vector<std::string> words(std::istream_iterator<std::string>(text), {});
    if (words.empty()) continue;
    if (const vesper::Status status = player.run(words); !status.ok()) {
      std::cerr << "line " << number << ": " << status.error().message << '\n';
      return 2;
    }
  }
  return 0;
}
