// Says in sentences what the recordings of real nodes show: stalls, ends of lives, and broken links. A recording shows
// only the effect of a fault, so these sentences do not claim a cause. moments.js describes a fact.
/* global LEADER, isRunning, grouped, linksText, nameWithOffice, spanText, isRepair */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(isDiagnosis|recordingFacts)$"}] */

const isStall = fault => /^stall n\d/.test(fault.text);
const isDiagnosis = (run, fault) => run.isDiagnosed || isStall(fault);
const verbOfFault = fault => fault.text.split(" ")[0];
const TOGETHER = 1e5;  // microseconds: links that change within this time share a moment and a label

const LIFE_SENTENCES = {
  crash: "The recording of NODE ends: its process is killed, or stops recording.", exit: "NODE exits.", start: "NODE starts.",
  restart: "NODE starts again.", resume: "NODE runs again.", stall: "NODE stalls: its process does not run for TIME."};
const LINK_SENTENCES = {
  cut: ["All messages are lost on LINKS", "mend"], clog: ["All messages are held back on LINKS", "unclog"],
  mend: ["The loss of messages ends on LINKS"], unclog: ["The delay of messages ends on LINKS"]};

function lifeText(run, fault) {
  const {m, text, nodes: [node]} = fault, [, length, unit] = /([\d.]+)(m?s)$/.exec(text) ?? [];
  return LIFE_SENTENCES[verbOfFault(fault)].replace("NODE", nameWithOffice(node, run.stateAt(node, m - 1)))
      .replace("TIME", () => spanText(length * (unit === "s" ? 1e6 : 1e3)));
}

function brokenLinksText(run, faults) {
  const [words, repair] = LINK_SENTENCES[verbOfFault(faults[0])], [{m}] = faults;
  const said = words.replace("LINKS", linksText(faults.map(fault => fault.nodes)));
  if (!repair) return said + ".";
  const ends = faults.map(({nodes: [from, to]}) => run.faults.find(each => each.m > m && each.text === `${repair} n${from} -> n${to}`));
  const spans = ends.map(end => run.times[end?.m ?? run.lastMoment] - run.times[m]), most = Math.max(...spans);
  const length = ends.every(end => !end) ? "until the end" : `for ${most - Math.min(...spans) > TOGETHER ? "up to " : ""}${spanText(most)}`;
  const leader = faults.flatMap(fault => fault.nodes).find(node => isRunning(run.stateAt(node, m)) && run.stateAt(node, m).role === LEADER);
  return `${said}, ${length}.${leader === undefined ? "" : ` n${leader} is the leader of term ${run.stateAt(leader, m).term}.`}`;
}

function recordingFacts(run) {
  const factOf = (same, text) => ({m: same[0].m, topic: "fault", key: verbOfFault(same[0]), text, harms: same.filter(fault => !isRepair(fault))});
  const faults = [...grouped(run.faults.filter(fault => isDiagnosis(run, fault)), verbOfFault)].flatMap(([verb, same]) => {
    if (!LINK_SENTENCES[verb]) return same.map(fault => factOf([fault], lifeText(run, fault)));
    const groups = [];
    for (const fault of same) {
      if (run.times[fault.m] - run.times[groups.at(-1)?.[0].m] < TOGETHER) groups.at(-1).push(fault); else groups.push([fault]);
      fault.labelAt = groups.at(-1)[0].m;
    }
    return groups.map(group => factOf(group, brokenLinksText(run, group)));
  });
  const gaps = run.states.flatMap((states, node) => states.filter((state, i) => state.unrecorded && states[i - 1].up)
      .map(({m}) => ({m, topic: "gap", text: `The recording of n${node} ends, but other nodes hear from n${node} later.`})));
  return [...faults, ...gaps];
}
