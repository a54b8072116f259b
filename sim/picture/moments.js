// Builds the numbered moments that tell a run's story, and folds those that repeat earlier ones.
//
// A fact has a place `m` in the run, a `topic` and a `text`. It may also have the `name` and the `line` of its table in
// the scenario's file, a `verdict`, and a condition (`code`) with the words before it (`lead`) and the meaning of its
// names (`gloss`). A fact about faults lists those that are no repairs as `harms`. Facts with the same `key`, by default
// the topic, are repetitions of each other. A moment has all facts of one instant, and shows the state after them.
/* global clusterFacts, outageFacts, figureFacts, scenarioFacts, recordingFacts, clockText, grouped, counted, spanText, faultsInBrief */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(momentsOf|foldRepetitions|foldText|foldFaultsText|tellingMoment)$"}] */

const UNFOLDED_MOST = 18;  // a list of this length is never folded
const TOLD_TIMES = 2;  // a fact is a repetition after it was told so often
const FOLD_LEAST = 3;
const FOLD_FAULTS_MOST = 10;  // that a folded line names

function momentsOf(run) {
  const {steps, faults, requests, expectations, ends} = scenarioFacts(run), explained = new Set();
  const happened = [...requests, ...faults, ...recordingFacts(run), ...clusterFacts(run), ...steps, ...outageFacts(run)].sort((a, b) => a.m - b.m);
  const facts = [...happened, ...expectations, ...ends, ...figureFacts(run)];
  const instants = [...grouped(facts, fact => run.times[fact.m]).values()].sort((a, b) => a[0].m - b[0].m);
  return instants.map(same => {
    const lines = new Set(same.map(fact => fact.line).filter(line => run.story.comments[line] && !explained.has(line)));
    for (const line of lines) explained.add(line);
    return {m: run.momentAtTime(run.times[same[0].m]), facts: same, comments: [...lines].map(line => run.story.comments[line]),
            names: [...new Set(same.map(fact => fact.name).filter(Boolean))]};
  }).filter(moment => moment.names.length || moment.comments.length || moment.facts.some(fact => fact.text || fact.code))
      .map((moment, place) => ({...moment, place}));
}

// Finds the runs of moments that only repeat what earlier ones have told. Each of these moments gets its run as `fold`.
function foldRepetitions(moments) {
  if (moments.length <= UNFOLDED_MOST) return;
  const told = new Map(), folds = [[]], keyOf = fact => fact.key ?? fact.topic;
  for (const moment of moments) {
    // A fault and its end are two moments, so faults are told twice as often.
    const isOld = fact => told.get(keyOf(fact)) >= TOLD_TIMES * (fact.topic === "fault" ? 2 : 1) && fact.verdict !== "bad";
    if (moment.facts.every(isOld)) folds.at(-1).push(moment); else if (folds.at(-1).length) folds.push([]);
    for (const key of new Set(moment.facts.map(keyOf))) told.set(key, (told.get(key) ?? 0) + 1);
  }
  for (const fold of folds.filter(each => each.length >= FOLD_LEAST)) for (const moment of fold) moment.fold = fold;
}

function foldText(fold) {
  const facts = fold.flatMap(moment => moment.facts), about = topic => facts.filter(fact => fact.topic === topic);
  const actionsOf = steps => [...grouped(steps, step => step.action)].map(([action, same]) => `${same.length} × ${action}`).join(", ");
  const rounds = [...grouped(facts.filter(fact => fact.name), fact => fact.name)].map(([name, same]) =>
    `“${name}” ${counted(same.length, "more time")} (${actionsOf(same)})`);
  const faults = !rounds.length && about("fault").length && `${about("fault").length} faults and repairs`;
  const others = ["election", "split vote", "lost quorum", "overwrite", "snapshot", "handover", "expired lease", "request", "refused read", "stop", "outage"]
      .filter(topic => about(topic).length).map(topic => counted(about(topic).length, topic));
  const expected = about("expectation"), met = expected.filter(fact => fact.verdict === "good");
  const slowest = met.reduce((most, fact) => Math.max(most, fact.took), 0);
  return [[...rounds, faults, ...others].filter(Boolean).join(", ") || "More of the same",
          expected.length && `${met.length} of ${counted(expected.length, "expectation")} met` +
              (slowest ? `, the slowest after ${spanText(slowest)}` : "")].filter(Boolean).join(". ") + ".";
}

// Whom the faults of a fold have hit, and when.
function foldFaultsText(run, fold) {
  const hits = fold.flatMap(moment => moment.facts).filter(fact => fact.harms?.length), more = hits.length - FOLD_FAULTS_MOST;
  const told = hits.slice(0, FOLD_FAULTS_MOST).map(({m, harms}) => `${clockText(run.times[m]).replace(" ", "\u00a0")}: ${faultsInBrief(harms)}`);
  return hits.length ? `At ${told.join("; ")}${more > 0 ? `; and ${more} more` : ""}.${run.keepsQuorum ? " A quorum remained throughout." : ""}` : "";
}

// The moment at which the logs say most about a passing run. At its end they are all equal.
function tellingMoment(moments) {
  const first = (topic, from = 0) => moments.slice(from).find(moment => moment.facts.some(fact => fact.topic === topic));
  const before = moment => moment && moments[moment.place - 1], fault = first("fault");
  return before(first("overwrite")) ?? before(first("snapshot")) ?? first("joint consensus") ?? first("refused read") ??
      (fault && (first("split vote", fault.place) ?? first("election", fault.place))) ??
      moments.find(moment => moment.names.length) ?? fault ?? first("election") ?? moments.at(-1);
}
