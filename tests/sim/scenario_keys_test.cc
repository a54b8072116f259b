// Generates apps/manual/reference/scenario-keys.md and sim/KNOBS.md from the parser's declarations
// of keys, and fails if a page is stale. The parser reads some keys without a declaration, so this
// file lists them by hand. To keep the lists current, the test compares each table's keys with the
// keys that the parser suggests when it refuses an unknown key.
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>

#include "sim/scenario/fields.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/random/nemesis.h"
#include "tests/sim/key_list.h"
#include "tests/sim/key_pages.h"

namespace vesper::sim::scenario_keys_test {
namespace {

using key_list::Key;
using key_list::KeyList;
using key_pages::Page;
using Names = std::set<std::string>;

constexpr char kRegenerate[] = "VESPER_WRITE_KEYS=1 meson test -C BUILD_DIR sim_scenario_keys";
constexpr char kIntroduction[] = R"(# Scenario keys

<!-- Generated from the code by: {} -->

This page lists the words of [the scenario language](../simulate/scenarios.md), the common ones
first. Those that serve only vesper's own tests are on
[a page for contributors](../../../sim/KNOBS.md).

Each entry has the form `key=default` (type or limits): meaning. Required keys are **bold**. A key
without a type takes text, unless its default is `true` or `false`. Where the type has a `~`, you
may also give a range `[low, high]`, from which each seed draws once.

| type | examples |
|---|---|
| [duration](options.md#sizes-and-times) | `"150ms"`, `"1m30s"`; at most {} |
| [size](options.md#sizes-and-times) | `512`, `"1.5MB"`, `"300MiB"` |
| [bandwidth](options.md#sizes-and-times) | `"10Mbit/s"`, `"10Mbps"`, `"50MB/s"` |
| probability | `0.05`; from 0 to 1 |
| [node, nodes](../simulate/scenarios.md#select-nodes) | `"n0"`, `["leader", "n1"]` |
| [condition](../simulate/scenarios.md#conditions) | `"leader.commit >= 20"` |
| revision | `5`, `"STEP"` (the revision in the answer to this earlier step), `"STEP + 1"` |
| operations | `[{{ do = "put", key = "x", value = "2" }}]`; also `get` and `delete` |
| delay, burst, comparisons, answer | see [inline tables](#inline-tables) |
)";
constexpr char kKnobsIntroduction[] = R"(# Knobs, and other scenario keys for contributors

<!-- Generated from the code by: {} -->

This page lists the words of the scenario language that serve only vesper's own tests. It continues
[the manual's list](../apps/manual/reference/scenario-keys.md), which explains the notation and has
the keys that several actions share. `scenario/contributor_words.cc` decides which page gets a word.
)";

std::vector<std::string> names_in(std::string names) {
  std::erase(names, ',');
  std::istringstream in(names);
  return {std::istream_iterator<std::string>(in), {}};
}

// Parses `text`, which has the unknown key `zz`, and returns the keys that the error suggests.
Names offered(const std::string& text) {
  const auto parsed = parse_scenario("version = 1\nname = 'a'\n" + text, "probe");
  REQUIRE(!parsed.ok());
  const std::string& message = parsed.error().message;
  REQUIRE_MESSAGE(message.find("unknown key \"zz\"") != std::string::npos, message);
  const auto names = names_in(message.substr(message.rfind("one of ") + 7));
  return {names.begin(), names.end()};
}

KeyList fields_of(std::string_view table, auto spec, const Names& required = {}) {
  KeyList list{table};
  visit_fields(list, spec);
  for (Key& key : list.keys) key.is_required = required.contains(key.name);
  return list;
}

struct Pages : key_pages::Pages {
  Pages()
      : key_pages::Pages(fmt::format(kIntroduction, kRegenerate, format_duration(bounds::kDay)),
                         fmt::format(kKnobsIntroduction, kRegenerate)) {}

  // Checks that `list` and `listed` together have exactly the keys in `accepted`, which come from
  // the parser, besides those for contributors. The pages describe `listed` elsewhere.
  static void compare(const KeyList& list, const Names& accepted, Names listed = {}) {
    for (const Key& key : list.keys) listed.insert(key.name);
    std::erase_if(listed, [&](const auto& name) { return is_for_contributors(list.table, name); });
    CHECK_MESSAGE(
        fmt::to_string(fmt::join(listed, " ")) == fmt::to_string(fmt::join(accepted, " ")),
        (std::string(list.table) + ": this generator and the parser have different keys"));
  }

  // Adds the keys of `list` to the current section, below `paragraph`.
  void keys(const std::string& paragraph, const KeyList& list, const Names& accepted,
            Names listed = {}) {
    compare(list, accepted, std::move(listed));
    manual.begin_list(paragraph);
    for (const Key& key : list.keys) page_of(key.name).item(key.head(), key.meaning);
  }

  // Adds a section for the table of `list`.
  void table(const std::string& paragraph, const KeyList& list, const Names& accepted,
             Names listed = {}) {
    begin_section(fmt::format("`{}`", list.table), list.table);
    keys(paragraph, list, accepted, std::move(listed));
  }

  void fields(const std::string& name, const std::string& paragraph, const auto& spec) {
    table(paragraph, fields_of(name, spec), offered(name + "\nzz = 1"));
  }
};

KeyList keys_of(std::string_view table, auto spec) {
  KeyList list{table};
  spec.keys(list);
  return list;
}

constexpr std::string_view kKnob = "knob: ";

// Either the knobs of [cluster], or its other keys.
KeyList cluster_keys(bool knobs) {
  KeyList list = fields_of("[cluster]", Scenario().cluster);
  std::erase_if(list.keys, [&](const Key& key) { return key.meaning.starts_with(kKnob) != knobs; });
  return list;
}

void add_top_level(Pages& pages) {
  const Scenario usual;
  KeyList top{"scenario"};
  top.add({"version", "version of the language"}, {"1"}, true);
  top.needs({"name", "a title"}, usual.name);
  top.may({"description", "what happens, and what is expected"}, usual.description);
  top.may({"seed", "decides everything random"}, usual.seed);
  top.may({"duration",
           "simulated time before the final checks, "
           "[at least](../simulate/scenarios.md#how-long-a-run-lasts)"},
          usual.duration);
  top.may({"seed_dependent", "the scenario needs this seed"}, usual.seed_dependent);
  top.may({"written_by", "the simulator version that wrote the file"}, usual.written_by);
  pages.begin_section("Top level");
  pages.keys("", top, offered("zz = 1"),
             {"cluster", "network", "link", "disk", "clock", "cpu", "clients", "service", "preset",
              "step", "nemesis", "fault", "fault_model", "expect", "final"});
}

void add_cluster(Pages& pages) {
  const KeyList knobs = cluster_keys(/*knobs=*/true);
  pages.table("", cluster_keys(/*knobs=*/false), offered("[cluster]\nzz = 1"));
  pages.knobs.begin_list(
      "[The knobs](../../../sim/INTERNALS.md#add-a-knob) set a node's internal sizes and waits. "
      "With 0, a knob has its production value:");
  for (const Key& key : knobs.keys)
    pages.page_of(key.name).item(key.head(), key.meaning.substr(kKnob.size()));
}

void add_machines(Pages& pages) {
  const Scenario usual;
  pages.fields("[network]", "", usual.network);
  KeyList link{"[[link]]"};
  link.add({"between", "the two ends of both directions"}, {"two ends, each as `from`"});
  link.add({"from", "instead: the senders of one direction"},
           {"n0, n1, ..., a region, `all`, `rest`"});
  link.add({"to", "its receivers"}, {"as `from`"});
  link.may({"lose", "numbers of lost messages, from 1"}, LinkOverride().lose);
  pages.table("This table overrides any key of `[network]` for some links. An end may be a list.",
              link, offered("link = [{from = 'n0', to = 'n1', zz = 1}]"),
              offered("network.zz = 1"));
  pages.fields("[disk]", "`[disk.n0]` overrides this table for one node.", usual.disk);
  pages.fields("[clock]", "`[clock.n0]` overrides this table for one node.", usual.clock);
  pages.fields("[cpu]", "`[cpu.n0]` overrides this table for one node.", usual.cpu);
}

void add_preset(Pages& pages) {
  KeyList preset{"[[preset]]"};
  preset.add({"node", "the node that starts with this state"}, {"n0, n1, ..."}, true);
  preset.may({"term", "its term"}, PresetSpec().term);
  preset.add({"vote", "its vote"}, {"n0, n1, ..."});
  preset.may({"entries_terms", "the term of each entry in its Raft log"},
             PresetSpec().entries_terms);
  pages.table("", preset, offered("preset = [{node = 'n0', vote = 'n0', zz = 1}]"));
}

void add_expectations(Pages& pages) {
  const Expectation usual;
  KeyList expect{"[[expect]]"};
  expect.may({"always", "true after every event"}, usual.that);
  expect.may({"never", "false after every event"}, usual.that);
  expect.may({"eventually", "true at some moment"}, usual.that);
  expect.may({"within", "the deadline for `that`"}, usual.within);
  expect.may({"that", "true at some moment before it"}, usual.that);
  expect.may({"after", "applies from the step with this name, in each of its rounds"}, usual.after);
  expect.may({"until", "applies until the step with this name"}, usual.until);
  expect.may({"optional", "it may [test nothing](../simulate/scenarios.md#passing-by-accident)"},
             usual.optional);
  Names accepted = offered("expect = [{within = '1s', that = 'leader exists', zz = 1}]");
  for (const std::string_view kind : kNames<Expectation::Kind>) accepted.emplace(kind);
  pages.table("Give exactly one of the first four keys.", expect, accepted);

  const FinalSpec end;
  KeyList last{"[final]"};
  last.may({"value", "every running node has these values at the end"}, end.values);
  last.may({"that", "true at the end"}, end.that);
  last.may({"linearizable", "checks linearizability"}, end.linearizable);
  last.may(
      {"causes", "checks [the causes](../../../sim/CHECKERS.md#causes) of what each node does"},
      end.causes);
  last.may({"progress", "checks that a connected quorum serves and agrees"}, end.progress);
  last.may({"recovery", "demands [a full recovery](invariants.md#liveness), as hunts do"},
           end.recovery);
  last.may({"deadlines", "only these [deadlines](invariants.md#deadlines) apply; default: all"},
           end.deadlines);
  last.may({"compare_with_dead",
            "demands that machines which are still sick [do little more harm than dead "
            "ones](../../../sim/CHECKERS.md#sick-or-dead)"},
           end.compare_with_dead);
  last.may({"skip", "[invariants that are not judged](../simulate/what-if.md#change-raft)"},
           end.skip);
  pages.table("", last, offered("final.zz = 1"));
}

void add_fault(Pages& pages) {
  const CallFault usual;
  KeyList fault{"[[fault]]"};
  fault.add({"on_call", "the call that it hits"}, {"table"}, true);
  fault.add({"do", "[what happens](../simulate/clients.md#faults-of-calls)"},
            {key_list::words(kCallFaultWords)}, true);
  fault.may({"for", "its length; the default depends on `do`"}, usual.length);
  fault.add({"error", "for `error` and `error_reply`; default: `timeout`"},
            {key_list::words(kCallErrorWords)});
  fault.add({"whose", "the leases on which it acts; default: `holder`"},
            {key_list::words(kWhoseLeasesWords)});
  fault.may({"ends_with_test", "under `serve`, it ends when the next test begins, at the latest"},
            usual.ends_with_test);
  fault.may({"optional", "it may [never fire](../simulate/scenarios.md#passing-by-accident)"},
            usual.optional);
  pages.table("", fault, offered("fault = [{do = 'reset', zz = 1}]"));

  KeyList aim{"[[fault]].on_call"};
  aim.add({"method", "default: any that the fault fits"}, {key_list::words(kCallMethods)});
  aim.may({"key", "a prefix of one of its keys"}, usual.aim.key);
  aim.may({"nth", "which match it hits"}, usual.aim.nth);
  aim.may({"client", "the named client that makes it"}, usual.aim.client);
  aim.may(
      {"test", "[the test](../simulate/serve-control.md#control-faults-from-a-test) that makes it"},
      usual.aim.test);
  pages.keys("### `on_call`", aim, offered("fault = [{do = 'reset', on_call.zz = 1}]"));

  pages.table(
      "This table limits [the faults that `serve` "
      "plans](../simulate/serve.md#say-which-faults-count).",
      fields_of("[fault_model]", FaultModel()), offered("fault_model.zz = 1"));
}

void add_step(Pages& pages) {
  const Step usual;
  KeyList step{"[[step]]"};
  step.add({"at", "runs at this time"}, {step.value("at", usual.time).type});
  step.add({"after", "runs this long after the previous step"},
           {step.value("after", usual.time).type});
  step.may({"when", "runs as soon as this is true"}, usual.when);
  step.add({"on_message", "runs when this message is sent"}, {"table"});
  step.add({"on_disk", "runs at this disk operation"}, {"table"});
  step.add({"do", "the action; the seed chooses from a list"}, {"text, or a list"}, true);
  step.may({"name", "lets others refer to the step"}, usual.name);
  step.may({"for", "ends the fault after this time"}, usual.lasts);
  step.may({"optional", "the step need not happen, or change anything"}, usual.optional);
  step.may({"keep_quorum", "skips a fault that would leave no healthy quorum"}, usual.keep_quorum);
  step.may({"order",
            "[random words](../simulate/random-faults.md#what-the-seed-chooses) take the first of "
            "these nodes that fit; default: drawn"},
           usual.order);
  Repetition().keys(step);
  step.may(
      {"round",
       "marks a round of [a repeated step](../simulate/random-faults.md#repeated-steps) that is "
       "written out"},
      usual.round);
  Names accepted = offered("step = [{at = '1s', do = 'pause', node = 'n0', zz = 1}]");
  for (const std::string_view trigger : kNames<Trigger>) accepted.emplace(trigger);
  pages.table("The first five keys are [triggers](../simulate/scenarios.md#steps).", step, accepted,
              {"node", "as"});

  KeyList message{"[[step]].on_message"};
  message.add({"type", "default: any except the last three, which are not Raft's"},
              {key_list::words(kMessageTypes) + ", " + key_list::words(kCallFrameTypes)});
  message.may({"from", "its sender is one of these"}, usual.message.from);
  message.may({"to", "its receiver is one of these"}, usual.message.to);
  message.may({"nth", "which match triggers the step"}, usual.message.nth);
  message.may({"count", "messages to hold, drop, duplicate or delay"}, usual.message.count);
  message.may({"same_instant",
               "counts [what the previous step sends](../simulate/scenarios.md#the-same-instant)"},
              usual.message.same_instant);
  pages.keys("### `on_message`", message, offered("[[step]]\non_message.zz = 1"));

  KeyList disk{"[[step]].on_disk"};
  disk.may({"node", "the disk's owner"}, usual.disk.node);
  disk.add({"op", "the operation"}, {key_list::words(kDiskOps)});
  disk.may({"lane", "I/O of the WAL, or other I/O"}, usual.disk.lane);
  disk.may({"nth", "which match triggers the step"}, usual.disk.nth);
  disk.may({"after", "crashes after the operation, not before"}, usual.disk.after);
  pages.keys("### `on_disk`", disk, offered("[[step]]\non_disk.zz = 1"));
}

void add_nemesis(Pages& pages) {
  pages.table(
      "This table turns on [the faults of a "
      "hunt](../simulate/random-faults.md#the-nemesis).",
      keys_of("[nemesis]", NemesisSpec()), offered("nemesis.zz = 1"));
  const std::vector<std::string> usual = usual_nemesis_kinds();
  std::vector<std::string> rare = nemesis_kinds();
  std::erase_if(rare,
                [&](const std::string& kind) { return std::ranges::count(usual, kind) != 0; });
  pages.manual.begin_list("These are the kinds:");
  pages.manual.item("by default", fmt::format("`{}`", fmt::join(usual, "`, `")));
  pages.manual.item("only if `kinds` names them", fmt::format("`{}`", fmt::join(rare, "`, `")));
}

std::vector<Key> keys_of(const Action& action) {
  return std::visit([](const auto& each) { return keys_of("[[step]]", each).keys; }, action);
}

std::ptrdiff_t uses(const std::vector<Key>& all, const Key& key) {
  return std::count(all.begin(), all.end(), key);
}

// Whether several actions have `key`, and every different key with the same name is rarer.
bool is_shared(const std::vector<Key>& all, const Key& key) {
  return uses(all, key) > 1 && std::none_of(all.begin(), all.end(), [&](const Key& other) {
           return other.name == key.name && other != key && uses(all, other) >= uses(all, key);
         });
}

// Describes `action` and its keys, except the `common` keys. `all` has the keys of all actions in
// this section of the page.
void add_action(Page& page, const Action& action, const std::vector<Key>& all,
                const std::vector<Key>& common) {
  std::vector<Key> own = keys_of(action);
  for (const Key& key : common) std::erase(own, key);
  std::vector<std::string> shared;
  for (const Key& key : own) {
    if (is_shared(all, key)) shared.push_back(key.name);
  }
  if (decides_on_messages(action)) shared.emplace_back("needs on_message");
  if (can_end(action)) shared.emplace_back("for");
  std::string head = fmt::format("`{}`", word_of(action).name);
  if (!shared.empty()) head += fmt::format(" ({})", fmt::join(shared, ", "));
  const auto* named = std::get_if<actions::ByClient>(&action);
  if (named != nullptr && !named->expects().empty()) head += fmt::format(" [{}]", named->expects());
  page.item(head, word_of(action).effect);
  for (const Key& key : own) {
    if (!is_shared(all, key)) page.item(key.head(), key.meaning, "  ");
  }
}

// Lists the keys that several actions share. Considers the actions of named clients if
// `of_clients`, and all other actions if not. Returns all keys of these actions, shared or not.
std::vector<Key> add_shared_keys(Page& page, bool of_clients) {
  std::vector<Key> all;
  for (const Action& action : all_actions()) {
    if (std::holds_alternative<actions::ByClient>(action) != of_clients) continue;
    for (const Key& key : keys_of(action)) all.push_back(key);
  }
  constexpr std::string_view kOfNetwork = "see `[network]`";
  Names listed;
  std::vector<std::string_view> of_network;
  for (const Key& key : all) {
    if (!is_shared(all, key) || !listed.insert(key.name).second) continue;
    if (key.meaning == kOfNetwork) {
      of_network.push_back(key.name);
    } else {
      page.item(key.head(), key.meaning);
    }
  }
  if (!of_network.empty()) page.item(key_list::words(of_network), kOfNetwork);
  return all;
}

template <class Kind>
void add_verbs(Page& page, std::string_view title, const std::vector<Key>& all) {
  std::vector<const Action*> list;
  for (const Action& action : all_actions()) {
    const auto* named = std::get_if<actions::ByClient>(&action);
    if (named != nullptr && named->is<Kind>()) list.push_back(&action);
  }
  std::vector<Key> common = keys_of(*list.at(0));
  for (const Action* action : list)
    std::erase_if(common, [&](const Key& key) { return uses(keys_of(*action), key) == 0; });
  std::vector<std::string_view> names;
  for (const Key& key : common) names.push_back(key.name);
  page.begin_list(fmt::format("### {}\n\nEach takes {}.", title, key_list::words(names)));
  for (const Action* action : list) add_action(page, *action, all, common);
}

void add_actions(Pages& pages) {
  pages.begin_section("Actions", kActionWords);
  pages.manual.begin_list(
      "Each action has its own keys below it, and these shared keys in parentheses:");
  const std::vector<Key> all = add_shared_keys(pages.manual, false);
  std::map<std::string, const Action*> by_name;
  for (const Action& each : all_actions()) {
    if (!std::holds_alternative<actions::ByClient>(each))
      by_name.emplace(word_of(each).name, &each);
  }
  pages.manual.begin_list("### Common actions");
  for (const char* const name : {"crash", "stop", "restart", "pause", "resume", "partition", "cut",
                                 "heal", "network", "link", "disk", "calm", "put", "get", "note"}) {
    add_action(pages.manual, *by_name.at(name), all, {});
    by_name.erase(name);
  }
  pages.manual.begin_list("### Other actions");
  for (const auto& [name, action] : by_name) add_action(pages.page_of(name), *action, all, {});
}

void add_actions_of_clients(Pages& pages) {
  pages.begin_section("Actions of named clients");
  Page& page = pages.manual;
  page.begin_list(
      "Square brackets show what `expect` can check, besides errors. These keys are shared:");
  const std::vector<Key> all = add_shared_keys(page, true);
  add_verbs<verbs::Call>(page, "Requests", all);
  add_verbs<verbs::Stream>(page, "Streams", all);
  add_verbs<verbs::Local>(page, "Actions without an answer", all);
}

void add_inline_tables(Pages& pages) {
  pages.begin_section("Inline tables");
  pages.keys("A **delay** is a constant duration, or a table with these keys:",
             fields_of("[network].delay", DelaySpec(), {"distribution"}),
             offered("network.delay = {distribution = 'constant', zz = 1}"));
  const Names burst =
      offered("network.burst = {drop = 1, mean_good = '1s', mean_bad = '1s', zz = 1}");
  pages.keys("A **burst** has these keys:", fields_of("[network].burst", BurstSpec(), burst),
             burst);

  const ClientTurn usual;
  KeyList turn{"[service].only"};
  turn.needs({"client", "the client's number"}, usual.client);
  turn.needs({"at", "when; in ascending order"}, usual.at);
  turn.needs({"draw", "which of its random numbers choose the operation"}, usual.draw);
  turn.may(
      {"calls", "only in `[service]`: which RPCs of the operation are made, from 1; default: all"},
      usual.calls);
  Pages::compare(turn, offered("service.only = [{client = 0, at = '1s', draw = 0, zz = 1}]"));
  pages.knobs.begin_list(
      "Each item in a list of [**turns**](../../../sim/SEARCH.md#single-turns-of-random-clients) "
      "has these keys:");
  for (const Key& key : turn.keys) pages.knobs.item(key.head(), key.meaning);

  const std::string txn = "[[step]]\nclient = 'a'\ndo = 'txn'\n";
  pages.keys(
      "Each item in a list of **comparisons** tests one thing, as in `{ key = \"x\", is = \"<\", "
      "version = 3 }`:",
      keys_of("[[step]].if", verbs::Compare()), offered(txn + "if = [{zz = 1}]"));
  pages.keys("An **answer** has these keys:", keys_of("[[step]].expect", AnswerSpec()),
             offered(txn + "expect.zz = 1"));
}

void add_quantities(Pages& pages) {
  pages.begin_section("Quantities", kQuantityWords);
  pages.begin_list("A condition reads a field of a node as `n0.term` or `term(n0)`:");
  for (const std::string& name : field_names())
    pages.page_of(name).item('`' + name + '`', find_field(name)->meaning);
  pages.begin_list("A condition reads a counter of the whole run by its name:");
  for (const std::string& name : counter_names())
    pages.page_of(name).item('`' + name + '`', find_counter(name)->meaning);
}

void check_file(const Page& page) {
  const char* folder = std::getenv("VESPER_SCENARIOS");
  REQUIRE_MESSAGE(folder != nullptr, "VESPER_SCENARIOS names the folder of scenarios");
  const std::string path = std::filesystem::path(folder) / ".." / page.file();
  if (std::getenv("VESPER_WRITE_KEYS") != nullptr) std::ofstream(path) << page.text();
  std::ostringstream saved;
  saved << std::ifstream(path).rdbuf();
  if (saved.str() != page.text())
    FAIL_CHECK(fmt::format("{} is stale. Run: {}", path, kRegenerate));
}

TEST_CASE("scenario-keys.md and KNOBS.md describe every key that the parser accepts") {
  Pages pages;
  add_top_level(pages);
  add_cluster(pages);
  pages.fields("[[clients]]", "", ClientsSpec());
  add_step(pages);
  add_actions(pages);
  add_expectations(pages);
  add_quantities(pages);
  add_machines(pages);
  add_nemesis(pages);
  add_actions_of_clients(pages);
  add_fault(pages);
  pages.fields("[service]", "", ServiceSpec());
  add_preset(pages);
  add_inline_tables(pages);

  CHECK_MESSAGE(pages.unplaced.empty(),
                fmt::format("contributor_words() has unknown words: {}", pages.unplaced));
  check_file(pages.manual);
  check_file(pages.knobs);
}

}  // namespace
}  // namespace vesper::sim::scenario_keys_test
