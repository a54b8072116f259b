// Says what the clients get: their outages, their figures and the keys. The simulator computes each figure and its text
// (story_json.h), so that the page agrees with the command.
/* global $, run, cursor, counted, element, clockText */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(outageFacts|figureFacts|tellKeys)$"}] */

// The simulator writes "4.067ms".
const withUnit = text => text.replace(/m?s$/, " $&");
const latenciesText = figures => ["p50", "p99", "max"].map(name => `${name} ${withUnit(figures[name].text)}`).join(", ");

function outageText(run, outage) {
  const length = withUnit(outage.length);
  if (run.story.hasOpenOutage && outage === run.story.outages.at(-1)) {
    return `no operation of a client has succeeded for ${length}, and the outage still lasts when the run ${run.violation ? "fails" : "is stopped"}.`;
  }
  return `no operation of a client succeeds for ${length}${outage.hasEnded ? "" : ", until the clients stop asking"}.`;
}

function outageFacts(run) {
  return run.story.outages.flatMap(outage => [
    {m: run.momentAtTime(outage.from), topic: "outage", text: "An outage begins: " + outageText(run, outage)},
    ...outage.hasEnded ? [{m: run.momentAtTime(outage.to), topic: "end of an outage", text: `The outage ends after ${withUnit(outage.length)}.`}] : []]);
}

// For the last moment.
function figureFacts(run) {
  const {clients} = run.story;
  if (!clients || run.isOfProgram) return [];
  const {successes, operations, share, longestOutage: {from, to, length}} = clients;
  const sentences = [`${successes.toLocaleString("en")} of ${counted(operations, "operation")} succeeded${operations ? ` (${share})` : ""}.`,
                     clients.max.time > 0 && `Latency: ${latenciesText(clients)}.`,
                     to > from && `The longest outage lasts ${withUnit(length)}, from ${clockText(from)}.`];
  return [{m: run.lastMoment, topic: "figures", text: sentences.filter(Boolean).join(" ")}];
}

function tellKeys() {
  const keys = new Map(), past = run.keyChanges.slice(0, run.place(run.keyChanges, cursor) + 1);
  const {node = -1, revision, count = 0} = past.at(-1) ?? {};
  $("store").hidden = !run.keyChanges.length;
  $("key-count").textContent = node < 0 ? "no running node has a store" : `${counted(count, "key")} at revision ${revision}, on n${node}`;
  if (!$("store").open) return;
  for (const {changes} of past) {
    for (let i = 0; i < changes.length; i += 2) if (changes[i + 1]) keys.set(changes[i], changes[i + 1]); else keys.delete(changes[i]);
  }
  $("keys").replaceChildren(...[...keys.keys()].sort().map(key => element("p", "", `${key} = ${keys.get(key)}`)),
                            count > keys.size ? `and ${count - keys.size} more` : "");
}
