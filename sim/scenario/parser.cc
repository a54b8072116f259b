#include "sim/scenario/parser.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <utility>

#include "core/base/text.h"
#include "sim/check/skipped.h"
#include "sim/scenario/bounds.h"
#include "sim/scenario/call_fault_reader.h"
#include "sim/scenario/contributor_words.h"
#include "sim/scenario/disaster_rules.h"
#include "sim/scenario/fields.h"
#include "sim/scenario/random/node_words.h"
#include "sim/scenario/random_reader.h"
#include "sim/scenario/reader.h"
#include "sim/scenario/rules.h"
#include "sim/scenario/text.h"
#include "sim/scenario/text_guard.h"
#include "sim/scenario/unused_keys.h"

namespace vesper::sim {

namespace {

class Parser {
 public:
  Parser(std::string_view file, ScenarioUse use) : use_(use), problems_(file) {}

  Result<Scenario> run(const toml::table& root) {
    TableReader reader(root, "scenario", problems_);
    header(reader);
    if (const toml::table* table = sub_table(reader, "cluster")) cluster(*table);
    if (const toml::table* table = sub_table(reader, "network")) {
      spec(*table, "[network]", scenario_.network);
    }
    for_each(reader, "link", [&](const toml::table& table) { link(table); });
    per_node(reader, "disk", scenario_.disk, scenario_.disks);
    per_node(reader, "clock", scenario_.clock, scenario_.clocks);
    per_node(reader, "cpu", scenario_.cpu, scenario_.cpus);
    for_each(reader, "clients", [&](const toml::table& table) { clients(table); });
    if (const toml::table* table = sub_table(reader, "service")) {
      const TableReader service = spec(*table, "[service]", scenario_.service.emplace());
      check_turns(service, scenario_.service->only,
                  [&](std::uint64_t id) { return scenario_.service->has_client(id); });
    }
    for_each(reader, "preset", [&](const toml::table& table) { preset(table); });
    for_each(reader, "step", [&](const toml::table& table) { step(table); });
    if (const toml::table* table = sub_table(reader, "nemesis")) nemesis(*table);
    for_each(reader, "fault", [&](const toml::table& table) {
      scenario_.call_faults.push_back(read_call_fault(table, scenario_, problems_));
      TableReader fault(table, "[[fault]]", problems_);
      report(fault, check_disasters(scenario_));
    });
    if (const toml::table* table = sub_table(reader, "fault_model")) {
      TableReader model = spec(*table, "[fault_model]", scenario_.fault_model);
      if (const auto wrong = check_call_model(scenario_.fault_model)) model.problem(*wrong);
    }
    for_each(reader, "expect", [&](const toml::table& table) { expectation(table); });
    if (const toml::table* table = sub_table(reader, "final")) at_end(*table);
    reader.finish();
    if (problems_.any()) return invalid(problems_.first());
    // The random search draws more keys than a run needs.
    if (scenario_.written_by.empty()) warn_of_unused_keys(root);
    return std::move(scenario_);
  }

 private:
  void warn_of_unused_keys(const toml::table& root) {
    for (const UnusedKey& each : unused_keys(scenario_, use_)) {
      const toml::node* const node =
          each.table.empty() ? root.get(each.key) : root.at_path(each.table)[each.key].node();
      if (node == nullptr || node->value_exact<bool>() == false) continue;
      scenario_.warnings.value.push_back(problems_.located(
          node->source(), fmt::format("warning: \"{}\" has no effect {}", each.key, each.why)));
    }
  }

  void header(TableReader& reader) {
    std::uint64_t version = 0;
    reader.field("version", version);
    if (version != 1) reader.problem_at("version", "expected version = 1");
    reader.field("name", scenario_.name);
    if (scenario_.name.empty()) reader.problem_at("name", "expected a name");
    reader.field("description", scenario_.description);
    reader.field("seed", scenario_.seed);
    reader.field("duration", scenario_.duration);
    reader.field("seed_dependent", scenario_.seed_dependent);
    reader.field("written_by", scenario_.written_by);
  }

  const toml::table* sub_table(TableReader& reader, std::string_view key) {
    const toml::node* node = reader.take(key);
    if (node == nullptr) return nullptr;
    if (node->as_table() == nullptr) {
      reader.problem_at(key, fmt::format("expected a table [{}]", key));
    }
    return node->as_table();
  }

  template <class Each>
  void for_each(TableReader& reader, std::string_view key, Each each) {
    const toml::node* node = reader.take(key);
    if (node == nullptr) return;
    const toml::array* array = node->as_array();
    if (array == nullptr) {
      return reader.problem_at(key, fmt::format("expected tables [[{}]]", key));
    }
    for (const toml::node& item : *array) {
      if (item.as_table() == nullptr) {
        return reader.problem_at(key, fmt::format("expected tables [[{}]]", key));
      }
      each(*item.as_table());
    }
  }

  template <class Spec>
  TableReader spec(const toml::table& table, std::string name, Spec& out) {
    TableReader reader(table, std::move(name), problems_);
    visit_fields(reader, out);
    reader.finish();
    return reader;
  }

  static void require_multiple(TableReader& reader, const char* key,
                               const Range<std::uint64_t>& value, std::uint64_t of) {
    if (!value.is_drawn()) {
      reader.problem_at(key, "expected one number: this key does not allow a range");
    }
    if (value.low % of != 0) {
      reader.problem_at(key, "expected a multiple of " + std::to_string(of));
    }
  }

  // The end of a message about a key that the table does not set.
  static std::string hint_at_default(const TableReader& reader, const char* key, Durations value) {
    if (reader.has(key)) return {};
    return fmt::format(" for {}, whose default is {}: set that key too", key,
                       format_duration(value.low));
  }

  static void check_regions(TableReader& reader, const ClusterSpec& cluster) {
    if (cluster.regions.size() > cluster.nodes.low) {
      return reader.problem_at(
          "regions",
          fmt::format("expected at most {}, so that each has a node", cluster.nodes.low));
    }
    for (const std::string& name : cluster.regions) {
      if (!is_name(name))
        reader.problem_at("regions", fmt::format("{:?}: {}", name, kNameExpected));
      if (!is_free_name(name) || is_random_word(name))
        reader.problem_at("regions", fmt::format("{:?} is a word of the language", name));
      if (std::ranges::count(cluster.regions, name) > 1)
        reader.problem_at("regions", fmt::format("{:?} is listed twice", name));
    }
  }

  bool is_region(const std::string& name) const {
    return std::ranges::contains(scenario_.cluster.regions, name);
  }

  std::string unknown_region(const std::string& name) const {
    const std::vector<std::string>& known = scenario_.cluster.regions;
    return fmt::format("{:?} is not among the regions in [cluster]{}", name,
                       suggestion(name, known));
  }

  // The text of a selector does not show whether a name is that of a region.
  void mark_regions(std::vector<Selector>& nodes) const {
    for (Selector& each : nodes) {
      if (is_region(each.name)) each.kind = Selector::Kind::kRegion;
    }
  }

  void cluster(const toml::table& table) {
    ClusterSpec& cluster = scenario_.cluster;
    TableReader reader = spec(table, "[cluster]", cluster);
    if (cluster.election_timeout_min.low <= cluster.heartbeat_interval.low) {
      reader.problem_at("election_timeout_min", "expected more than the heartbeat interval" +
                                                    hint_at_default(reader, "election_timeout_min",
                                                                    cluster.election_timeout_min));
    }
    if (cluster.election_timeout_max.low <= cluster.election_timeout_min.low) {
      reader.problem_at("election_timeout_max", "expected more than election_timeout_min" +
                                                    hint_at_default(reader, "election_timeout_max",
                                                                    cluster.election_timeout_max));
    }
    if (cluster.nodes.high + cluster.spares.high > limits::kNodes) {
      reader.problem_at("spares",
                        fmt::format("expected at most {} nodes and spares", limits::kNodes));
    }
    if (cluster.auto_replace && cluster.spares.low == 0)
      reader.problem_at("auto_replace", "needs spares in [cluster], one for each replacement");
    if (cluster.form && (cluster.auto_replace || cluster.named))
      reader.problem_at("form", "cannot be combined with auto_replace or named, as in vesperd");
    check_regions(reader, cluster);
    require_multiple(reader, "segment_bytes", cluster.segment_bytes, 4096);
    require_multiple(reader, "snapshot_chunk_bytes", cluster.snapshot_chunk_bytes, 512);
  }

  void clients(const toml::table& table) {
    ClientsSpec& clients = scenario_.clients.emplace_back();
    TableReader reader = spec(table, "[[clients]]", clients);
    if (!clients.sessions && clients.twice.high.per_million > 0) {
      reader.problem_at("twice", "needs sessions = true: a put without a session is never retried");
    }
    if (reader.has("region") && !is_region(clients.region))
      reader.problem_at("region", unknown_region(clients.region));
    if (reader.has("region") && clients.delay)
      reader.problem_at("delay", "cannot be combined with region, whose links give the delays");
    check_turns(reader, clients.only,
                [&](std::uint64_t place) { return place < clients.count.low; });
    rules_.add(clients);
    clients_ += clients.count.high;
    rate_ += clients.rate.high.per_kilosecond;
    if (clients_ > bounds::kClients) {
      reader.problem_at("count",
                        fmt::format("expected at most {} in all [[clients]]", bounds::kClients));
    }
    if (rate_ > bounds::kRate.per_kilosecond) {
      reader.problem_at("rate", fmt::format("expected at most {} in all [[clients]]",
                                            format_rate(bounds::kRate)));
    }
  }

  static void check_turns(TableReader reader, const std::optional<ClientTurns>& turns,
                          const std::function<bool(std::uint64_t)>& exists) {
    for (const ClientTurn& turn : turns.value_or(ClientTurns())) {
      if (!exists(turn.client))
        reader.problem_at(
            "only", fmt::format("this table has no client {}: add it, or remove its operations",
                                turn.client));
    }
  }

  void report(TableReader& reader, const std::optional<RuleProblem>& problem) {
    if (problem) reader.problem_at(problem->key, problem->what);
  }

  void check_node(TableReader& reader, std::string_view key, std::uint32_t node) {
    const std::uint64_t nodes = scenario_.cluster.nodes.low + scenario_.cluster.spares.low;
    if (node < nodes) return;
    reader.problem_at(key, fmt::format("expected a node below n{}", nodes));
  }

  void node_id(TableReader& reader, std::string_view key, std::uint32_t& out) {
    const toml::node* node = reader.take(key);
    if (node == nullptr) return reader.problem(fmt::format("expected the key \"{}\"", key));
    reader.read_node_id(*node, key, out);
    check_node(reader, key, out);
  }

  void check_link_end(TableReader& reader, std::string_view key, std::vector<Selector>& end) {
    using enum Selector::Kind;
    mark_regions(end);
    for (const Selector& each : end) {
      if (each.kind == kNode) {
        check_node(reader, key, each.number);
      } else if (each.kind == kName && !is_random_word(each.name)) {
        reader.problem_at(key, unknown_region(each.name));
      } else if (each.kind != kAll && each.kind != kRest && each.kind != kRegion) {
        reader.problem_at(key,
                          "expected a node's own name, such as \"n0\", a region, \"all\" or "
                          "\"rest\". For a node that is chosen during the run, use the step link");
      }
    }
  }

  static OnLinks link_ends(TableReader& reader) {
    OnLinks ends;
    const toml::node* const between = reader.take("between");
    if (between == nullptr) {
      if (!reader.has("from") && !reader.has("to"))
        reader.problem(R"(expected the key "between", or the keys "from" and "to")");
      reader.needs("from", ends.from);
      reader.needs("to", ends.to);
    } else if (reader.take("from") != nullptr || reader.take("to") != nullptr) {
      reader.problem_at("between", R"(cannot be combined with "from" or "to")");
    } else if (!between->is_array() || between->as_array()->size() != 2) {
      reader.problem_at("between", R"(expected two ends, such as ["east", "west"])");
    } else {
      reader.read(between->as_array()->front(), "between", ends.from);
      reader.read(between->as_array()->back(), "between", ends.to);
      ends.both = true;
    }
    return ends;
  }

  void link(const toml::table& table) {
    TableReader reader(table, "[[link]]", problems_);
    LinkOverride link{
        .ends = link_ends(reader), .link = scenario_.network, .line = {table.source().begin.line}};
    check_link_end(reader, link.ends.both ? "between" : "from", link.ends.from);
    check_link_end(reader, link.ends.both ? "between" : "to", link.ends.to);
    visit_fields(reader, link.link);
    reader.field("lose", link.lose);
    reader.finish();
    if (problems_.any()) return;
    report(reader, rules_.check(link, scenario_.cluster));
    scenario_.links.push_back(std::move(link));
  }

  // [disk] applies to all nodes, and [disk.n3] changes it for one.
  template <class Spec>
  void per_node(TableReader& root, std::string_view key, Spec& all,
                std::map<std::uint32_t, Spec>& own) {
    const toml::table* table = sub_table(root, key);
    if (table == nullptr) return;
    TableReader reader(*table, fmt::format("[{}]", key), problems_);
    visit_fields(reader, all);
    for (const auto& [name, node] : *table) {
      const auto id = parse_node(name.str());
      if (!id) continue;
      reader.take(name.str());
      check_node(reader, name.str(), *id);
      if (node.as_table() == nullptr) {
        reader.problem_at(name.str(), "expected a table");
        continue;
      }
      Spec& one = own.emplace(*id, all).first->second;
      spec(*node.as_table(), fmt::format("[{}.{}]", key, name.str()), one);
    }
    reader.finish();
  }

  void preset(const toml::table& table) {
    TableReader reader(table, "[[preset]]", problems_);
    PresetSpec& preset = scenario_.presets.emplace_back();
    node_id(reader, "node", preset.node);
    reader.field("term", preset.term);
    if (reader.has("vote")) node_id(reader, "vote", preset.vote.emplace());
    reader.field("entries_terms", preset.entries_terms);
    reader.finish();
    report(reader, rules_.check(preset));
  }

  void check_selector(TableReader& reader, std::string_view key, const Selector& selector) {
    if (selector.kind == Selector::Kind::kNode) check_node(reader, key, selector.number);
    const std::uint64_t nodes = scenario_.cluster.nodes.low + scenario_.cluster.spares.low;
    if (selector.kind == Selector::Kind::kFollower && selector.number >= nodes) {
      reader.problem_at(key, fmt::format("expected a follower below follower[{}]", nodes));
    }
    if (selector.kind == Selector::Kind::kName && is_region(selector.name))
      reader.problem_at(key, fmt::format("expected a node, not the region {}", selector.name));
    if (selector.kind == Selector::Kind::kName && !names_.contains(selector.name) &&
        !is_random_word(selector.name)) {
      reader.problem_at(
          key, fmt::format("\"{}\" is not a node, and no earlier step gives this name{}",
                           selector.name, suggestion(selector.name, scenario_.cluster.regions)));
    }
  }

  // An end of a message, or the owner of a disk, must be one node.
  void check_end(TableReader& reader, std::string_view key,
                 const std::optional<Selector>& selector) {
    if (!selector) return;
    check_selector(reader, key, *selector);
    if (!selector->is_one() || is_drawn_group(*selector)) {
      reader.problem_at(key, "expected one node: n0, leader, follower[0] or a name given by `as`");
    }
  }

  bool is_drawn_group(const Selector& selector) const {
    return is_random_group(selector.name) && !names_.contains(selector.name);
  }

  void check_condition(TableReader& reader, std::string_view key, const Condition& condition) {
    for (const ConditionValue& value : condition.all_values()) {
      const std::string& name = value.node.name;
      if (value.node.kind != Selector::Kind::kName || names_.contains(name)) continue;
      if (is_region(name))
        reader.problem_at(key, fmt::format("expected a node, not the region {}", name));
      const std::string what =
          find_field(name) ? fmt::format("is a field of a node: write leader.{0} or n0.{0}", name)
                           : "is not a node, and no earlier step gives this name";
      reader.problem_at(key, fmt::format("\"{}\" {}. The counters are {}", name, what,
                                         list_for_users(kQuantityWords, counter_names())));
    }
    for (const ConditionValue& value : condition.stored_values()) {
      if (value.stored == Stored::kLease) report(reader, rules_.check_lease(key, value.name));
    }
    report(reader, check_disasters(scenario_, key, condition));
    for (const ConditionValue& value : condition.all_values()) {
      if (value.node.kind == Selector::Kind::kNode) check_node(reader, key, value.node.number);
    }
    for (const ConditionValue& value : condition.past_values()) {
      check_step_name(reader, key, value.at);
    }
  }

  // The keys of one action.
  class ActionKeys {
   public:
    ActionKeys(Parser& parser, TableReader& reader, std::string_view action, Step& step)
        : parser_(parser), reader_(reader), action_(action), step_(step) {}

    void needs(std::string_view key, auto& member) {
      if (!reader_.has(key)) reader_.problem(fmt::format("{} needs the key \"{}\"", action_, key));
      may(key, member);
    }
    void may(std::string_view key, auto& member) {
      reader_.field(key, member);
      check(key, member);
    }
    void may(std::string_view key, std::vector<std::vector<Selector>>& groups) {
      reader_.field(key, groups);
      for (std::vector<Selector>& group : groups) parser_.mark_regions(group);
      check(key, groups);
    }
    // A list of lists in `node` is a choice, as a list in `do` is.
    void may(std::string_view key, std::vector<Selector>& nodes) {
      const toml::node* const value = reader_.take(key);
      const toml::array* const lists = value == nullptr ? nullptr : value->as_array();
      const auto is_list = [](const toml::node& item) { return item.is_array(); };
      if (key != "node" || lists == nullptr ||
          std::none_of(lists->begin(), lists->end(), is_list)) {
        if (value != nullptr) reader_.read(*value, key, nodes);
        parser_.mark_regions(nodes);
        return check(key, nodes);
      }
      step_.node_choices.clear();
      for (const toml::node& list : *lists) {
        reader_.read(list, key, step_.node_choices.emplace_back());
        parser_.mark_regions(step_.node_choices.back());
        check(key, step_.node_choices.back());
      }
      nodes = step_.node_choices.front();
    }

   private:
    void check(std::string_view key, const Selector& selector) {
      if (parser_.names_.contains(selector.name) || parser_.is_region(selector.name) ||
          !has_client(parser_.scenario_, selector.name))
        return parser_.check_selector(reader_, key, selector);
      if (action_ != "cut" && action_ != "mend" && !action_.ends_with("clog"))
        reader_.problem_at(key, "expected a node: only cut, mend, clog and unclog take a client");
      if (std::exchange(end_of_clients_, key) == "from" && key == "to")
        reader_.problem_at(key, "expected a node: there is no link between two clients");
    }
    void check(std::string_view key, const std::optional<Selector>& selector) {
      if (selector) check(key, *selector);
      if (selector && parser_.is_drawn_group(*selector)) parser_.check_end(reader_, key, selector);
    }
    void check(std::string_view key, const std::vector<std::vector<Selector>>& groups) {
      for (const auto& group : groups) {
        for (const Selector& selector : group) check(key, selector);
      }
    }
    void check(std::string_view key, const std::vector<Selector>& nodes) {
      for (const Selector& node : nodes) {
        check(key, node);
        if (node.kind != Selector::Kind::kRest || key == "from" || key == "to") continue;
        reader_.problem_at(key, "\"rest\" is allowed only in groups, from and to");
      }
    }
    template <class Other>
    void check(std::string_view /*key*/, const Other& /*no selector*/) {}

    Parser& parser_;
    TableReader& reader_;
    std::string_view action_;
    Step& step_;
    std::string_view end_of_clients_;
  };

  void step(const toml::table& table) {
    TableReader reader(table, "[[step]]", problems_);
    Step step;
    reader.field("name", step.name);
    step.line = {table.source().begin.line};
    if (reader.has("on_call"))
      reader.problem_at("on_call", "belongs in a table [[fault]], because calls come in any order");
    trigger(reader, step);
    const std::vector<std::string> words = action_words(reader);
    std::vector<Action> actions;
    for (const std::string& word : words) {
      std::optional<Action> action = find_step_action(reader, word);
      if (!action) return;
      ActionKeys keys(*this, reader, word, step);
      std::visit([&](auto& each) { each.keys(keys); }, *action);
      actions.push_back(std::move(*action));
    }
    if (actions.empty()) return;
    if (std::ranges::any_of(actions, can_end)) reader.field("for", step.lasts);
    reader.field("optional", step.optional);
    if (std::ranges::any_of(actions, is_fault)) reader.field("keep_quorum", step.keep_quorum);
    repetitions_.read(reader, step);
    read_order(reader, step.order);
    reader.finish(fmt::format(" of the action {}", fmt::join(words, " or ")));
    for (const Action& action : actions) {
      step.action = action;
      report(reader, repetitions_.check(step, actions.size()));
      check_random_words(reader, step);
      check_node_choices(reader, step);
      report(reader, rules_.check(step));
      report(reader, check_disasters(scenario_, step));
      name_node(reader, step);
    }
    step.action = actions.front();
    step.alternatives.assign(actions.begin() + 1, actions.end());
    name_step(reader, "name", step.name, step.round);
    scenario_.steps.push_back(std::move(step));
  }

  void read_order(TableReader& reader, std::vector<Selector>& order) {
    reader.field("order", order);
    for (const Selector& each : order) {
      if (each.kind != Selector::Kind::kNode)
        return reader.problem_at("order", "expected nodes by their own names, such as \"n0\"");
      check_node(reader, "order", each.number);
    }
  }

  // The first list is checked as the step's own `node`. The rules remember what they have seen, and
  // only one of the lists will run, so each further list gets a copy of them.
  void check_node_choices(TableReader& reader, Step step) {
    const auto choices = step.node_choices;
    for (std::size_t choice = 1; choice < choices.size(); ++choice) {
      set_nodes(step.action, choices[choice]);
      check_random_words(reader, step);
      report(reader, Rules(rules_).check(step));
      report(reader, check_disasters(scenario_, step));
    }
  }

  // The cluster may grow before the step, so it is enough that any possible size fits the words.
  void check_random_words(TableReader& reader, const Step& step) {
    const ClusterSpec& cluster = scenario_.cluster;
    for (std::uint64_t nodes = cluster.nodes.low; nodes <= cluster.nodes.high; ++nodes) {
      const std::uint64_t machines = nodes + cluster.spares.low;
      std::uint64_t size = nodes;
      while (size <= machines && !has_enough_nodes(step, size, names_)) ++size;
      if (size <= machines) continue;
      reader.problem(fmt::format(
          "its random words need more than the {} nodes. To let the seed choose one of the words, "
          "put each into a list, as in node = [[\"minority\"], [\"majority\"]]",
          machines));
    }
  }

  void nemesis(const toml::table& table) {
    TableReader reader(table, "[nemesis]", problems_);
    NemesisSpec& spec = scenario_.nemesis.emplace();
    spec.line = {table.source().begin.line};
    repetitions_.read(reader, spec);
    name_step(reader, "name", spec.name, 0);
    name_step(reader, "end_name", spec.end_name, 0);
  }

  void name_node(TableReader& reader, const Step& step) {
    const OnNodes* on = nodes_of(step.action);
    if (on == nullptr || on->as.empty()) return;
    if (!is_free_name(on->as))
      reader.problem_at("as", "expected a name that is not a word of the language");
    if (is_region(on->as)) reader.problem_at("as", "expected a name that no region has");
    names_.insert(on->as);
  }

  // Only the rounds of a repeated step may share a name.
  void name_step(TableReader& reader, std::string_view key, const std::string& name,
                 std::uint64_t round) {
    if (name.empty()) return;
    std::set<std::uint64_t>& rounds = step_names_[name];
    if (!rounds.insert(round).second || (rounds.size() > 1 && rounds.contains(0)))
      reader.problem_at(key, "expected a name that no other step has");
  }

  // Sets `out` to the value whose name is a key of the table. There must be exactly one.
  template <class Enum>
  bool choose_by_key(TableReader& reader, Enum& out) {
    int count = 0;
    for (std::size_t i = 0; i < std::size(kNames<Enum>); ++i) {
      if (!reader.has(kNames<Enum>[i])) continue;
      out = static_cast<Enum>(i);
      ++count;
    }
    if (count == 1) return true;
    reader.problem(
        fmt::format("expected exactly one of the keys {}", fmt::join(kNames<Enum>, ", ")));
    return false;
  }

  void trigger(TableReader& reader, Step& step) {
    const auto is_given = [&](std::string_view key) { return reader.has(key); };
    const bool has_trigger =
        std::any_of(std::begin(kNames<Trigger>), std::end(kNames<Trigger>), is_given);
    if (!has_trigger && reader.has("every")) return reader.field("every", step.time);
    if (!has_trigger && reader.has("client")) {
      step.trigger = scenario_.steps.empty() ? Trigger::kWhen : Trigger::kAfter;
      if (scenario_.steps.empty()) step.when = Condition::parse("leader exists").value();
      return;
    }
    if (!choose_by_key(reader, step.trigger)) return;
    switch (step.trigger) {
      case Trigger::kAt:
        return reader.field("at", step.time);
      case Trigger::kAfter:
        return reader.field("after", step.time);
      case Trigger::kWhen:
        reader.field("when", step.when);
        return check_condition(reader, "when", step.when);
      case Trigger::kOnMessage:
        names_.insert({"sender", "receiver"});
        if (const toml::table* table = reader.take("on_message")->as_table()) {
          return message(*table, step.message);
        }
        return reader.problem_at("on_message", "expected { type = ..., to = ..., nth = ... }");
      case Trigger::kOnDisk:
        names_.insert("writer");
        if (const toml::table* table = reader.take("on_disk")->as_table()) {
          return disk_operation(*table, step.disk);
        }
        return reader.problem_at("on_disk", "expected { node = ..., op = ..., nth = ... }");
    }
  }

  // A word of the list; empty: any.
  void check_word(TableReader& reader, std::string_view key,
                  std::span<const std::string_view> words, const std::string& word) {
    if (word.empty() || find_word(words, word)) return;
    reader.problem_at(key, "expected " + one_of(words));
  }

  void disk_operation(const toml::table& table, DiskMatch& match) {
    TableReader reader(table, "[[step]].on_disk", problems_);
    match.keys(reader);
    check_end(reader, "node", match.node);
    check_word(reader, "op", kDiskOps, match.op);
    reader.finish();
  }

  void message(const toml::table& table, MessageMatch& match) {
    TableReader reader(table, "[[step]].on_message", problems_);
    match.keys(reader);
    std::vector types(std::begin(kMessageTypes), std::end(kMessageTypes));
    types.insert(types.end(), std::begin(kCallFrameTypes), std::end(kCallFrameTypes));
    check_word(reader, "type", types, match.type);
    for (const Selector& each : match.from) check_end(reader, "from", each);
    for (const Selector& each : match.to) check_end(reader, "to", each);
    reader.finish();
  }

  void expectation(const toml::table& table) {
    TableReader reader(table, "[[expect]]", problems_);
    Expectation expect{.line = {table.source().begin.line}};
    choose_by_key(reader, expect.kind);
    std::string_view key = "that";
    if (expect.kind == Expectation::Kind::kWithin) {
      reader.field("within", expect.within);
      if (!reader.has("that")) reader.problem("within needs the key \"that\"");
    } else {
      key = name_in_file(expect.kind);
    }
    reader.field(key, expect.that);
    check_condition(reader, key, expect.that);
    step_reference(reader, "after", expect.after);
    step_reference(reader, "until", expect.until);
    reader.field("optional", expect.optional);
    reader.finish();
    scenario_.expectations.push_back(std::move(expect));
  }

  void step_reference(TableReader& reader, std::string_view key, std::string& out) {
    reader.field(key, out);
    if (!out.empty()) check_step_name(reader, key, out);
  }

  void check_step_name(TableReader& reader, std::string_view key, const std::string& name) {
    if (step_names_.count(name) != 0) return;
    std::vector<std::string> known;
    for (const auto& [each, rounds] : step_names_) known.push_back(each);
    reader.problem_at(key,
                      fmt::format("no step has the name \"{}\"{}", name, suggestion(name, known)));
  }

  void at_end(const toml::table& table) {
    TableReader reader(table, "[final]", problems_);
    FinalSpec& at_end = scenario_.at_end;
    at_end.line = {table.source().begin.line};
    reader.field("value", at_end.values);
    reader.field("that", at_end.that);
    if (at_end.that) check_condition(reader, "that", *at_end.that);
    reader.field("linearizable", at_end.linearizable);
    reader.field("causes", at_end.causes);
    reader.field("progress", at_end.progress);
    reader.field("recovery", at_end.recovery);
    reader.field("deadlines", at_end.deadlines);
    reader.field("compare_with_dead", at_end.compare_with_dead);
    reader.field("skip", at_end.skip);
    for (const std::string& name : at_end.skip) {
      if (const Status known = check_skippable(name); !known.ok())
        reader.problem_at("skip", known.error().message);
    }
    reader.finish();
  }

  const ScenarioUse use_;
  Problems problems_;
  Scenario scenario_;
  Rules rules_;
  RepetitionReader repetitions_{scenario_};
  std::uint64_t clients_ = 0;                                  // of all client groups
  std::uint64_t rate_ = 0;                                     // likewise
  std::set<std::string> names_;                                // given by `as`
  std::map<std::string, std::set<std::uint64_t>> step_names_;  // with their rounds
};

}  // namespace

Result<FaultModel> parse_fault_model(std::string_view keys) {
  const Result<Scenario> parsed =
      parse_scenario(fmt::format("version = 1\nname = 'a'\n[fault_model]\n{}", keys), "");
  if (parsed.ok()) return parsed.value().fault_model;
  const std::string& located = parsed.error().message;
  return invalid(located.substr(located.find(' ') + 1));
}

Result<Scenario> parse_scenario(std::string_view text, std::string_view file, ScenarioUse use) {
  if (const auto problem = find_text_problem(text)) {
    return invalid(
        fmt::format("{}:{}:{}: {}", file, problem->line, problem->column, problem->what));
  }
  // toml++ throws on errors. No exception leaves this function.
  try {
    const toml::table root = toml::parse(text, file);
    Result<Scenario> parsed = Parser(file, use).run(root);
    if (parsed.ok()) parsed.value().source = {std::make_shared<const std::string>(text)};
    return parsed;
  } catch (const toml::parse_error& error) {
    return invalid(Problems(file).located(error.source(), error.description()));
  }
}

}  // namespace vesper::sim
