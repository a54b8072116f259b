// Says in sentences what a scenario has done: its steps, their faults, its expectations, and how the run has ended.
// sim/picture/story_json.h writes `run.story`, and moments.js describes a fact.
/* global DONE, FIRST_LOSS, LEADER, grouped, listed, nodeList, withAnswer, statesAt, isRunning,
   nodesWhere, isMajority, leaderReachText, isDiagnosis */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(scenarioFacts|faultsInBrief)$"}] */

const MET = 0, HELD = 1, FAILED = 2;  // ExpectationMoment::Outcome
const spanText = time => time < 1e6 ? `${Number((time / 1e3).toPrecision(3))} ms` : `${Number((time / 1e6).toFixed(2))} s`;
const sentence = text => text.replace(/^(?!n\d)./, first => first.toUpperCase()) + ".";

// By the first word of a fault: the verb for one node, and for several.
const NODE_VERBS = new Map([
  ["crash", ["crashes", "crash"]], ["restart", ["restarts", "restart"]], ["start", ["starts", "start"]],
  ["pause", ["is paused", "are paused"]], ["resume", ["resumes", "resume"]], ["stop", ["shuts down", "shut down"]],
  ["wipe", ["loses its disk", "lose their disks"]], ["timeout of", ["times out", "time out"]],
  ["unplug", ["is unplugged from the network", "are unplugged from the network"]]]);
const LINK_VERBS = new Map([["cut", "Links are cut"], ["mend", "Links work again"], ["clog", "Links hold messages back"],
                            ["unclog", "Links release their messages"], ["link", "The quality of links changes"]]);
const FAULT_SENTENCES = [
  [/^partition (.*)/, "The network splits: $1."], [/^end the partition$/, "The partition ends."],
  [/^heal$/, "The network heals."], [/^network$/, "The quality of all links changes."],
  [/^members (.*)/, "An operator asks for the voters $1."], [/^disk of (n\d+)$/, "The disk of $1 changes its speed."],
  [/^transfer from (n\d+)(.*)/, "An operator asks $1 to hand over its leadership$2."], [/^release$/, "Messages that were held go on."],
  [/^plug (n\d+) in$/, "$1 is plugged in again."], [/^slow down (.*)/, "The reaction time of $1 changes."],
  [/^clock of (n\d+ .*)/, "The clock of $1."],
  [/^stall the disk of (.*)/, "The disk of $1 stalls."], [/^mend the disk of (.*)/, "The disk of $1 works again."],
  [/^damage (\S+) at \d+ of (.*)/, "The disk of $2 damages the file $1."]];

// Both directions of a link become one name.
function linksText(pairs) {
  const has = (from, to) => pairs.some(([a, b]) => a === from && b === to);
  return pairs.filter(([a, b]) => a < b || !has(b, a)).map(([a, b]) => `n${a}${has(b, a) ? "↔" : "→"}n${b}`).sort().join(", ");
}

const isRepair = fault => /^(restart|resume|mend|unclog|plug|heal|release|end the partition)\b/.test(fault.text);

// A few words for faults that happen at once, such as "crash n1, cut n0↔n2".
function faultsInBrief(faults) {
  const linkVerb = fault => /^(\w+) n\d+ -> n\d+$/.exec(fault.text)?.[1];
  const parts = [...grouped(faults, fault => linkVerb(fault) ?? fault.text)].map(([words, same]) =>
    linkVerb(same[0]) ? `${words} ${linksText(same.map(fault => fault.nodes)).replaceAll(",", "")}` : words);
  return parts.length > 3 ? `${parts[0]}, and ${parts.length - 1} more` : parts.join(", ");
}

const nameWithOffice = (node, {up, role, term}) => `n${node}${up && role === LEADER ? ` (leader of term ${term})` : ""}`;

// For faults that differ at most in their node.
function sameFaultsText(faults) {
  const [{text}] = faults, [pattern, words] = FAULT_SENTENCES.find(([each]) => each.test(text)) ?? [];
  const said = pattern ? text.replace(pattern, words) : sentence(text), nodes = [...new Set(faults.flatMap(fault => fault.nodes))];
  if (nodes.length < 2 || faults.every(fault => fault.text === text)) return said;
  return said.replace(/\bn\d+\b/, (_, at) => `${at ? "each" : "Each"} of ${nodeList(nodes)}`);
}

// For faults that happen at once.
function faultsText(run, faults) {
  const verbOf = fault => /^(.*?) n\d+( -> n\d+)?$/.exec(fault.text)?.[1];
  const withoutNode = ({text, nodes}) => nodes.length === 1 ? text.replace(/\bn\d+\b/, "NODE") : text;
  return [...grouped(faults, fault => NODE_VERBS.has(verbOf(fault)) || LINK_VERBS.has(verbOf(fault)) ? verbOf(fault) : withoutNode(fault))]
      .map(([verb, same]) => {
        if (LINK_VERBS.has(verb)) return `${LINK_VERBS.get(verb)}: ${linksText(same.map(fault => fault.nodes))}.`;
        if (!NODE_VERBS.has(verb)) return sameFaultsText(same);
        const names = same.map(({m, nodes: [node]}) => nameWithOffice(node, run.stateAt(node, m - 1)));
        return `${listed(names)} ${NODE_VERBS.get(verb)[names.length > 1 ? 1 : 0]}.`;
      }).join(" ") + (faults.some(fault => /^(partition|cut|clog|unplug) n\d/.test(fault.text)) ? leaderReachText(run, faults.at(-1).m) : "");
}

// Steps that ask one node at the same time make their requests in the order of the steps.
function requestOfStep(run, step) {
  const isAlike = (time, action, node) => time === step.time && action === step.action && step.nodes.includes(node);
  const steps = run.story.steps.filter(each => !each.client && each.nodes.some(node => isAlike(each.time, each.action, node)));
  return [...run.asked.values()].filter(each => isAlike(each.time, each.topic, each.node))[steps.indexOf(step)];
}

// A step's words, unless a fault or a named client's operation at the same time already says them.
function stepText(run, step, hasFaults) {
  if (step.action === "note" || step.client) return "";
  if (!step.hasEffect) return `The step ${step.action}${step.nodes.length ? " of " + nodeList(step.nodes) : ""} changes nothing.`;
  if (["put", "get"].includes(step.action)) {
    const asked = requestOfStep(run, step);
    if (asked) return `A client asks n${asked.node}: ${asked.text}.`;
  }
  if (["drop", "delay", "hold", "duplicate"].includes(step.action)) {
    const frame = step.action === "drop" && run.frames.find(each => run.times[each.sent] === step.time && each.fate === FIRST_LOSS);
    return frame ? `A message from n${frame.from} to n${frame.to} is lost: ${run.words(frame).replace(/^#\d+ /, "")}.`
        : `A message is ${{drop: "lost", delay: "delayed", hold: "held back", duplicate: "duplicated"}[step.action]}.`;
  }
  if (step.settings) return `Now ${step.settings}.`;
  if (SHAPE_SENTENCES.has(step.shape)) return SHAPE_SENTENCES.get(step.shape).replace("NODE", step.nodes.length ? `n${step.nodes[0]}` : "one node");
  return hasFaults ? "" : `Step: ${step.action}${step.nodes.length ? " of " + nodeList(step.nodes) : ""}.`;
}

function requestText(run, request, m) {
  const {who, topic, text, start, end, time} = request, waited = run.times[m] - time;
  if (topic === "mark") return `${who} ${text}${end > start ? " for " + spanText(run.times[end] - time) : ""}.`;
  if (topic === "watcher") return `${who}: ${text}.`;
  return `${who}: ${withAnswer(request).replace(/(\.if_.*→) (true|false)\b/, "$1 its condition is $2")}` +
      `${waited > 5e5 ? ", after waiting " + spanText(waited) : ""}.`;
}

// The requests of named clients and the witnesses of a violation, each at the time of its answer.
function clientFacts(run) {
  const clients = new Set(run.story.steps.map(step => step.client));
  const isTold = each => (clients.has(each.who) || each.role) && each.topic !== "stream" && !/^(renew |exits$)/.test(each.text);
  return [...run.asked.values()].filter(isTold).map(each => {
    const m = each.end < 0 || ["mark", "watcher"].includes(each.topic) ? each.start : each.end;
    return {m, topic: "request", key: `${each.who} ${each.text}`, text: requestText(run, each, m)};
  });
}

// The end of each request of a step without a client.
function answerFacts(run) {
  const requests = run.story.steps.filter(step => ["put", "get"].includes(step.action) && !step.client).map(step => requestOfStep(run, step));
  return requests.filter(each => each?.end >= 0)
      .map(each => ({m: each.end, topic: "answer", text: `The request to n${each.node} ends: ${withAnswer(each)}.`}));
}

// Says why a step's read has failed at a node that was the leader, if no majority has answered that node meanwhile.
function refusedReadFacts(run) {
  const reads = run.story.steps.filter(step => step.action === "get" && !step.client).map(step => requestOfStep(run, step));
  return reads.filter(each => each && each.end >= 0 && each.outcome !== DONE).flatMap(read => {
    const {node, start, end} = read, {role, term, members} = run.stateAt(node, start);
    const isUp = run.states[node].every(state => state.m < start || state.m > end || isRunning(state));
    if (role !== LEADER || !isUp || !isRunning(run.stateAt(node, start))) return [];
    // A leader that sends no heartbeat has refused the read for another reason.
    if (!run.frames.some(({kind, from, sent}) => kind.isBeat && from === node && sent >= start && sent <= end)) return [];
    const replies = run.heardDuring(read).filter(frame => frame.kind.isBeat && frame.kind.isReply && frame.term === term);
    if (isMajority([node, ...replies.map(frame => frame.from)], members)) return [];
    const states = statesAt(run, end), [newer] = nodesWhere(states, state => isRunning(state) && state.role === LEADER && state.term > term);
    return {m: end, topic: "refused read",
            text: `The read at n${node} fails. A leader may answer only after a majority has confirmed that it still leads, and ` +
                  `no majority has answered n${node}.${newer === undefined ? "" : ` In fact, n${newer} leads term ${states[newer].term}.`}`};
  });
}

// The shapes of partitions that a list of links does not make plain.
const SHAPE_SENTENCES = new Map([
  ["bridge", "The network splits in two halves, and only NODE reaches both."],
  ["ring", "The network becomes a ring, in which each node reaches only its neighbours."]]);

// Says which nodes the names in a condition have meant at this time.
function namedNodeText(run, condition, time = Infinity) {
  run.namers = run.namers ?? grouped(run.story.steps.filter(step => step.as && step.nodes.length), step => step.as);
  const words = new Set(condition.replace(/"(\\.|[^"\\])*"/g, " ").match(/[\w-]+/g));
  const namers = [...words].map(word => run.namers.get(word)?.findLast(step => step.time <= time)).filter(Boolean);
  return namers.length ? `Here ${listed(namers.map(step => `“${step.as}” is n${step.nodes[0]}`))}.` : "";
}

// The words before a condition. `kind` is "always", "never", "eventually", or "within" with a span of time.
function expectedText(kind, after, until) {
  const isLasting = ["always", "never"].includes(kind);
  return ["Expected to", isLasting ? `stay ${kind === "always"}` : "become true", kind.startsWith("within") && kind,
          after && `${isLasting ? "from" : "after"} step “${after}”${isLasting && !until ? " on" : ""}`,
          until && `${isLasting ? "until" : "before"} step “${until}”`].filter(Boolean).join(" ") + ":";
}

function expectationFact(run, {time, since, outcome, line, kind, that, after, until, found}) {
  const isInstant = outcome === MET && time === since;
  const result = outcome === MET ? isInstant ? "" : `Met after ${spanText(time - since)}`
      : outcome === HELD ? `Held for ${spanText(time - since)}` : outcome === FAILED ? "Failed" : "The run ended first";
  return {m: run.momentAtTime(time), topic: "expectation", key: JSON.stringify([kind, that, after, until]), line, took: outcome === MET ? time - since : 0,
          verdict: ["good", "good", "bad", "open"][outcome], lead: isInstant ? "Expected:" : expectedText(kind, after, until), code: that,
          gloss: namedNodeText(run, that, time),
          text: result && `${result}${found && outcome === FAILED ? ": " + found : ""}.`, title: found};
}

// The counts are the checkers' own, and cover the whole run.
function checkedFact(run) {
  if (run.isReal) return {text: `The run has passed on real processes.${run.skippedInvariants.length ? ` Not checked: ${listed(run.skippedInvariants)}.` : ""}`};
  const tested = run.guarantees.filter(each => each.count > 0), untested = run.guarantees.filter(each => each.count === 0);
  const names = guarantees => listed(guarantees.map(each => each.name));
  return {title: tested.map(each => `${each.name}: ${each.count.toLocaleString("en")} ${each.of}`).join("\n"),
          text: ["The run has passed.", tested.length > 0 && `Checked: ${names(tested)}.`,
                 untested.length > 0 && `Not tested: ${names(untested)}.`,
                 untested.some(each => each.name === "Leader Completeness") && !run.hadDisaster && !run.uncheckedMs &&
                     "No entry was committed before a later election, so no new leader could lack one.",
                 run.skippedInvariants.length > 0 && `Skipped: ${listed(run.skippedInvariants)}.`,
                 run.uncheckedMs > 0 && `Safety was not checked for ${run.uncheckedMs.toLocaleString("en")} ms.`].filter(Boolean).join(" ")};
}

function outcomeText(run) {
  const commits = statesAt(run, run.lastMoment).filter(isRunning).map(state => state.commit);
  const isLevel = commits.length > 1 && commits.every(commit => commit === commits[0]);
  return [run.keepsQuorum && "The quorum was never lost: a majority of the voters was always running and connected.",
          run.probeStart < Infinity && `At the end, ${run.isReal ? "vesper-sim" : "the simulator"} has tested the cluster with a write of its own.`,
          isLevel && `All ${commits.length} running nodes have committed up to entry ${commits[0]}.`].filter(Boolean).join(" ");
}

function endFacts(run) {
  const end = {m: run.lastMoment, topic: "end"};
  if (run.later) return [{...end, text: "The picture ends here."}];
  if (run.isStopped) return [{...end, text: "The run was stopped here, before its final checks."}];
  if (run.violation) return [{...end, verdict: "bad", text: `The run fails: ${run.violation}.`}];
  if (run.isDiagnosed) return [{...end, text: "The recordings end."}];
  if (!run.hasScenario || run.isOfProgram) return [{...end, text: "The run ends."}];
  const code = run.story.final;
  const expected = code ? [{...end, verdict: "good", lead: "Expected at the end:", code, gloss: namedNodeText(run, code)}] : [];
  const {title, text} = checkedFact(run);
  // After a disaster, committed entries may be gone.
  const outcome = run.hadDisaster ? "" : outcomeText(run);
  return [...expected, {...end, verdict: "good", title, text: `${text} ${outcome}`.trim()}];
}

function scenarioFacts(run) {
  const faults = grouped(run.faults.filter(fault => !isDiagnosis(run, fault)), fault => run.times[fault.m]);
  const steps = run.story.steps.map(step => ({
    m: run.momentAtTime(step.time), topic: "step", line: step.line, name: step.name, action: step.hasEffect ? step.action : "no effect",
    key: step.name || run.story.comments[step.line] ? `step ${step.line} ${step.name}` : "step",
    text: stepText(run, step, faults.has(step.time))}));
  return {steps, faults: [...faults.values()].map(same => ({m: same.at(-1).m, topic: "fault", text: faultsText(run, same),
                                                           harms: same.filter(fault => !isRepair(fault))})),
          requests: [...clientFacts(run), ...answerFacts(run), ...refusedReadFacts(run)], ends: endFacts(run),
          expectations: run.story.expectations.map(each => expectationFact(run, each))};
}
