// Selects the likely causes of a failure, for the picture of a real program that ran against the simulator. No
// invariant says why such a program has failed. So the picture shows the faults, the calls that the faults hit, and
// what often goes wrong next: a write is sent again, a lease expires, or a watcher misses a change.
/* global DONE, countWhile */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^findProgramCauses$"}] */

const FAULTS_TOLD = 3, CALLS_AROUND = 3;

// Returns the faults during the first failed test, if the program reports its tests. Otherwise returns all faults.
function suspectFaults(run) {
  const marks = [...run.asked.values()].filter(each => each.who === "tests");
  const failure = marks.findIndex(each => each.text === "the test fails");
  return failure < 1 ? run.faults : run.faults.filter(each => each.m >= marks[failure - 1].start && each.m <= marks[failure].start);
}

function programStory(run, calls) {
  const story = new Set(), faults = suspectFaults(run), first = faults[0]?.m ?? Infinity;
  const tell = (operation, role) => {
    if (!operation) return;
    operation.role = [role, operation.role].filter(Boolean).join("; ");
    story.add(operation);
  };
  // Makes a pseudo-operation for something that is not a call, such as a node's fault or a lease's expiry.
  const happening = (who, text, m, node = -1) =>
    ({id: -1 - story.size, who, text, node, start: m, end: m, time: run.times[m], answer: "", isInternal: true});
  const isWrite = each => /^(put|erase)|\.(put|erase|erase_prefix)\(/.test(each.text);
  for (const fault of faults.slice(0, FAULTS_TOLD)) {
    let hit = fault.hit;
    if (hit) {
      tell(hit, fault.text);
    } else {
      tell(happening("the cluster", fault.text, fault.m, fault.nodes[0]));
      hit = calls.find(each => each.end >= fault.m && each.outcome !== DONE);
      if (!hit || story.has(hit)) continue;
      tell(hit, "the next call that fails");
    }
    if (hit.end < 0 || !isWrite(hit)) continue;
    const key = /"(\\.|[^"\\])*"/.exec(hit.text)?.[0];
    const others = calls.filter(each => each.id > hit.id && isWrite(each) && each.text.includes(key));
    if (hit.outcome === DONE) {
      tell(others.findLast(each => each.outcome === DONE && each.end < hit.end), `meanwhile, another write with ${key}`);
      continue;
    }
    const next = others.find(each => each.start >= hit.end), late = hit.notes.find(note => note.m > hit.end);
    tell(next, next?.text === hit.text ? "the same write again" : `the next write with ${key}`);
    if (late) tell(happening(hit.who, `${hit.text} → ${late.text}`, late.m, hit.node), "the member answers the failed call only now");
  }
  tell(calls.find(each => each.end > first && each.answer.startsWith("compacted")), "the changes that it needs are gone");
  const expired = run.lifetimes.filter(each => each.end > first && each.text.endsWith("expires")).sort((a, b) => a.end - b.end)[0];
  if (expired) {
    const gone = run.changes.find(each => each.m === expired.end);
    tell(happening("the leader", `lease ${run.brief(expired.lease)} expires${gone ? ": " + gone.text : ""}`, expired.end));
  }
  for (const id of run.operations) tell(run.asked.get(id));
  return [...story].slice(0, 8);
}

function findProgramCauses(run) {
  const calls = [...run.asked.values()].filter(each => !["stream", "mark"].includes(each.topic) && !each.isInternal &&
                                                       !each.text.startsWith("renew "));
  const named = programStory(run, calls), isLasting = each => ["watcher", "stream"].includes(each.topic);
  const moments = named.flatMap(each => isLasting(each) ? each.hitAt ?? each.start : [each.start, Math.max(each.start, each.end)]);
  const focus = suspectFaults(run)[0]?.m ?? moments[0] ?? run.lastMoment, until = Math.max(focus, ...moments);
  const from = Math.min(focus, ...moments), placeOf = m => countWhile(calls, each => each.start < m);
  return {frames: new Set(), moments: new Map(), faults: new Set(run.faults), isOfClients: true, focus,
          operations: new Map(named.map(each => [each.id, each])), story: named.sort((a, b) => a.start - b.start),
          context: new Set(calls.map(each => each.id)),
          first: calls[placeOf(from) - CALLS_AROUND * (named.length ? 1 : 4)]?.start ?? 0,
          last: calls[placeOf(until) + CALLS_AROUND]?.start ?? run.lastMoment};
}
