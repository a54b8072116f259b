// The tables and sentences beside the picture.

const escaped = text => String(text).replace(/[&<>"]/g, c => `&#${c.charCodeAt(0)};`);

const namesOf = nodes => nodes.map(node => "n" + node).join(" ");
const whoAndWhere = ({who, node, isInternal}) => node < 0 || isInternal ? who : `${who} at n${node}`;
const roleOf = state => !state.begun ? "unused" : !state.up ? "down" : state.stopped ? "stopped" : state.stalled ? "stalled"
    : state.paused ? "paused" : ROLES[state.role];
const knownStates = () => [...run.states.keys()].filter(node => run.isKnown(node, cursor)).map(node => [node, run.stateAt(node, cursor)]);

// A node goes by the members in its own log, which may lag behind the leader's.
function nonVoterText(node, {members}) {
  if (run.members[run.place(run.members, cursor)]?.members.voters.includes(node)) return "a voter in the leader's log, not yet in its own";
  return members?.learners.includes(node) ? "a learner, without a vote" : "not a voter";
}
function tellNodes() {
  const rows = knownStates().map(([node, s]) => {
    const isSaved = s.term === s.diskTerm && s.vote === s.diskVote;
    const more = [s.doubt && "in doubt", s.full && "disk full", s.up && !s.voters.includes(node) && nonVoterText(node, s),
                  !isSaved && `disk: term ${s.diskTerm}, vote ${voteName(s.diskVote)}`].filter(Boolean).join(", ");
    const use = [run.busyTimes[node].length && `CPU ${run.busyPercent(node, cursor)} %`,
                 s.size && `disk ${Math.round(s.used / 1024)} of ${Math.round(s.size / 1024)} KiB`].filter(Boolean).join(", ");
    return `<tr title="voters: ${namesOf(s.voters)}; snapshot up to entry ${s.snapshot}"><td><b>n${node}</b>
      <td><span class="role" style="background:${s.up ? colour(s.term) : "#aaa"}">${roleOf(s)}</span>
      <td>${s.term}<td>${voteName(s.vote)}<td>${s.commit}<td>${s.applied}<td>${s.last}<td>${s.disk}
      ${use && `<tr><td><td colspan="7"><small>${use}</small>`}
      ${more && `<tr><td><td colspan="7" class="bad">${more}`}`;
  });
  $("nodes").innerHTML = "<tr><th><th>role<th>term<th>vote<th>commit<th>applied<th>last<th>disk" + rows.join("");
  const {groups, cut, clogged, unplugged} = run.networkAt(cursor);
  $("links").textContent = [groups.length && "partition: " + groups.map(namesOf).join(" | "), cut.length && "cut: " + cut.join(", "),
                            clogged.length && "clogged: " + clogged.join(", "),
                            unplugged.length && "unplugged: " + namesOf(unplugged)].filter(Boolean).join("; ");
}
// The term of an entry that the node has. A node that is down has what was durable.
const heldTerm = (state, index) => index > state.base && (state.up || index <= state.saved) ? run.termAt(state, index) : 0;
const stateBeforeInstant = node => run.stateAt(node, run.momentAtTime(run.times[cursor] - 1));
// The term of the entry that the node has overwritten or cut off at the cursor's instant, or 0.
function replacedTerm(node, index) {
  const before = stateBeforeInstant(node), now = run.stateAt(node, cursor), was = before.hasLog ? heldTerm(before, index) : 0;
  return now.hasLog && index > now.base && heldTerm(now, index) !== was ? was : 0;
}
// The indexes to show: the part that the violation names, or the first entry in which the logs differ, or their end.
function shownIndexes(states) {
  const endOf = ([node, {last}]) => replacedTerm(node, last + 1) ? stateBeforeInstant(node).last : last;
  const end = Math.max(...states.map(endOf)), room = $("logs").clientWidth < 380 ? 11 : 13;
  const most = end < 1000 ? room : room - 4, isNamed = run.entries.length && (switches.led || cursor === run.lastMoment);
  const isDisputed = index => new Set(states.flatMap(([node, s]) => [heldTerm(s, index), replacedTerm(node, index)]).filter(Boolean)).size > 1;
  // Two logs begin to differ where a term begins in one of them.
  const disputed = Math.min(...states.flatMap(([, s]) => s.log.slice(-3).map(part => part.from)).filter(isDisputed));
  const last = Math.min(end, isNamed ? run.entries[0] + 3 : disputed + most - 4), count = Math.min(last, most);
  return Array.from({length: count}, (_, i) => last - count + 1 + i);
}
function tellLogs() {
  $("logs").hidden = $("nodes").hidden = run.isOfProgram && switches.led;
  const states = knownStates(), indexes = shownIndexes(states);
  const isOfMembers = (term, index) => run.entryTexts.get(term + "/" + index)?.startsWith("members ");
  const showsMembers = states.some(([, state]) => indexes.some(index => isOfMembers(heldTerm(state, index), index)));
  const cell = (node, state, index) => {
    const term = heldTerm(state, index), was = replacedTerm(node, index);
    if (!term && was) return `<td><i class="gone" title="entry ${index} of term ${was} is cut off"><s>${was}</s></i>`;
    if (!term) return index <= state.base ? "<td title='in the snapshot'>·" : "<td>";
    const differs = states.some(([, other]) => heldTerm(other, index) && heldTerm(other, index) !== term);
    const text = escaped(run.entryTexts.get(term + "/" + index) ?? "");
    return `<td class="${index <= state.commit ? "committed" : ""}"><i style="background:${colour(term)}"
      class="${differs ? "differs" : ""} ${index > state.saved ? "soft" : ""} ${isOfMembers(term, index) ? "members" : ""}"
      title="entry ${index} of term ${term}: ${text}">${was ? `<s>${was}</s> ` : ""}${term}</i>`;
  };
  const row = ([node, state]) => `<tr><th>n${node}` + (state.last && state.last < indexes[0]
      ? `<td colspan="${indexes.length}" class="behind">← ends at entry ${state.last}` : indexes.map(index => cell(node, state, index)).join(""));
  $("logs").innerHTML = !indexes.length ? "" : "<table><tr><th>log" +
      indexes.map(index => `<th class="${run.entries.includes(index) ? "named" : ""}">${index}`).join("") + states.map(row).join("") +
      `</table><small>Each box is an entry, with its term. Underlined: committed. Red frame: the logs differ. Pale: not on disk.
      Struck through: just removed. Dot: in a snapshot.${showsMembers ? " Round, with ◆: changes the members." : ""}</small>`;
}
function tellLines() {
  const middle = found?.m === cursor ? run.lines.indexOf(found) : run.place(run.lines, cursor), shown = [];
  for (let i = middle, n = 0; i >= 0 && n < 60; --i) if (isLineShown(run.lines[i])) shown.unshift(run.lines[i]), ++n;
  const at = shown.length - 1;
  for (let i = middle + 1, n = 0; i < run.lines.length && n < 60; ++i) if (isLineShown(run.lines[i])) shown.push(run.lines[i]), ++n;
  $("lines").replaceChildren(...shown.map(line => {
    const p = document.createElement("p");
    p.textContent = `${run.seconds(line.m).slice(0, -2)} ${run.text(line)}`;
    p.className = line.m === cursor || line === found ? "now" : line.frame && causes.frames.has(line.frame) ? "led" : "";
    p.onclick = () => select(line.m);
    return p;
  }));
  $("lines").scrollTop = ($("lines").children[at]?.offsetTop ?? 0) - $("lines").clientHeight / 2;
}
function tell() {
  $("now").textContent = `event ${run.events[cursor]} at ${run.seconds(cursor)}`;
  markMoment();
  tellNodes();
  tellLogs();
  tellKeys();
  tellLines();
}

// Three sentences on why no order of the operations explains their results.
function explainHistory() {
  const [late, early] = causes.operations.values();
  const did = each => `${each.who} ${each.isPut ? "wrote" : "read"} ${each.key} = ${each.value || "nothing"} at n${each.node}`;
  const heard = each => run.heardDuring(each).length ? "" : ", which answered without hearing from any other node";
  if (!early) {
    return [`At ${run.seconds(late.end)}, ${did(late)}.`, "So the key must have had this value during that operation.",
            "However, in the order of the log it did not."];
  }
  return [`First ${did(early)}, and had its answer at ${run.seconds(early.end)}.`,
          `Only later, from ${run.seconds(late.start)} on, ${did(late)}${heard(late)}.`,
          `However, in the log the second operation belongs before the first, so no order agrees with both the log and the clock.`];
}
function describeWitness(operation) {
  const p = document.createElement("p");
  p.className = "witness";
  p.style.setProperty("--paint", witnessColour(operation));
  p.innerHTML = `<i>${witnessLetter(operation)}</i><small>${clockText(operation.time)}</small>
      ${escaped(whoAndWhere(operation))}: ${escaped(withAnswer(operation))} <b>${escaped(operation.role ?? "")}</b>`;
  p.onclick = () => select(operation.start);
  return p;
}
// A line "TOPIC: text" of the failure's explanation.
function describeTopic(line) {
  const p = document.createElement("p"), topic = document.createElement("b"), end = line.indexOf(":") + 1;
  topic.textContent = line.slice(0, end);
  p.append(topic, line.slice(end));
  return p;
}
function describeResult() {
  document.title = $("name").textContent = run.scenario + (run.isDiagnosed ? "" : `, seed ${run.seed}`) +
      (run.isReal && run.hasScenario ? ", on real processes" : "");
  const isHistory = run.violation === "linearizability" && causes.operations.size;
  $("verdict").className = run.violation ? "bad" : "good";
  $("verdict").textContent = run.violation ? "failed: " + run.violation : run.isOfProgram ? "the cluster's side"
      : run.isStopped ? "stopped" : run.isDiagnosed ? "replayed" : "passed";
  $("go").textContent = run.isOfProgram && run.faults.length ? "fault" : run.violation ? "violation" : "end";
  $("led").nextSibling.textContent = run.isOfProgram ? " only calls and faults" : " only what led to it";
  $("led").checked = switches.led = hasCauses();
  $("led").disabled = !hasCauses();
  if (!hasCauses()) $("led").nextSibling.textContent += run.violation ? " (no single event did)" : " (nothing failed)";
  $("only").replaceChildren(new Option("all nodes", ""), ...run.states.map((_, node) => new Option(`only n${node}`, node)));
  // After the first line comes the end of a program's output.
  const [detail, ...output] = run.isOfProgram ? run.detail.trimEnd().split("\n") : [run.detail];
  const sentences = [...(isHistory ? explainHistory() : [run.brief(detail)]), run.found && `Found: ${run.found}`,
                     !run.violation && run.stuck && `The cluster is stuck: ${run.stuck}`,
                     run.limits && `Limited ${run.limits}.`,
                     run.thinned && `In its first ${run.thinned} events, the picture has few messages, and no gets or puts.`,
                     run.later && `The picture leaves out the last ${run.later} events.`];
  $("why").innerHTML = (run.violation && `<b class="bad">${escaped(run.violation)}</b>`) +
      sentences.filter(Boolean).map(text => `<p>${escaped(text)}</p>`).join("");
  // A long detail must not push the witnesses out of sight.
  if (!$("why").children.length) $("why").append(...causes.story.map(describeWitness));
  else $("why").children[run.detail.length > 200 && !isHistory && !run.isOfProgram ? 0 : $("why").children.length - 1].after(...causes.story.map(describeWitness));
  $("explanation").replaceChildren(...run.explanation.split("\n").filter(Boolean).map(describeTopic));
  $("output").textContent = output.map(line => line.replace(/^ *\| /, "")).join("\n");
  $("output").scrollTop = $("output").scrollHeight;
  $("viewer").style.setProperty("--nodes", run.states.length);
  $("viewer").classList.toggle("of-clients", Boolean(causes.isOfClients));
  $("viewer").classList.toggle("passed", !run.violation && !run.isOfProgram);
}
