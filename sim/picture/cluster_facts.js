// Finds what a run shows by itself, and says it in sentences: elections, a lost quorum, overwritten entries, snapshots,
// handovers and changes of members. moments.js describes a fact.
/* global ARRIVED, linkName, grouped */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(clusterFacts|commitPeaksOf|membersOfLeaders|counted|leaderReachText|keepsQuorum)$"}] */

const CANDIDATE = 2, LEADER = 3;
const isRunning = state => state.up && !state.paused && !state.stopped;
const statesAt = (run, m) => run.states.map((_, node) => run.stateAt(node, m));
const nodesWhere = (states, test) => [...states.keys()].filter(node => test(states[node], node));
const listed = words => words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
const nodeList = nodes => listed(nodes.map(node => "n" + node));
const counted = (count, word) => `${count.toLocaleString("en")} ${word}${count === 1 ? "" : "s"}`;
const entrySpan = (from, to) => from === to ? `entry ${from}` : `entries ${from} to ${to}`;

const sidesOf = ({voters, joint}) => joint ? [joint.old, joint.next] : [voters];
const isMajority = (nodes, members) => sidesOf(members).every(side => side.filter(node => nodes.includes(node)).length * 2 > side.length);

// Each state in which a node has committed more than any node before: {m, node, state}. A node forgets its commit
// index in a crash, so the states of one moment do not tell what is committed.
function commitPeaksOf(run) {
  const peaks = [];
  const rises = run.states.flatMap((states, node) =>
    states.filter((state, i) => i > 0 && state.commit > states[i - 1].commit).map(state => ({m: state.m, node, state})));
  for (const each of rises.sort((a, b) => a.m - b.m)) if (each.state.commit > (peaks.at(-1)?.state.commit ?? 0)) peaks.push(each);
  return peaks;
}
// After a disaster, the same index can be committed twice.
const firstCommit = (run, index) => run.hadDisaster ? undefined : run.commitPeaks.find(each => each.state.commit >= index);

// The frames of one kind that have reached a node, in the order of their arrival: {m, frame}.
function arrivalsAt(run, node, pattern) {
  run.arrivals = run.arrivals ?? new Map();
  if (!run.arrivals.has(pattern.source)) {
    const matches = run.patterns.map(words => pattern.test(words));
    run.arrivals.set(pattern.source, grouped(run.lines.filter(line => line.fate === ARRIVED && matches[line.frame.pattern]), line => line.node));
  }
  return run.arrivals.get(pattern.source).get(node) ?? [];
}

// Names the votes that have reached the winner. Other nodes may have voted for it too, but too late to count.
function votesText(run, node, {m, term, members}) {
  const replies = arrivalsAt(run, node, /^VoteReply.* granted/).filter(each => each.m <= m && each.frame.term === term);
  const votes = members.voters.filter(voter => voter === node || replies.some(each => each.frame.from === voter));
  // A picture that is thinned out may lack the first replies.
  if (run.thinned && !isMajority(votes, members)) return "";
  return ` by ${nodeList(votes)}${members.joint ? "" : `: ${votes.length} of ${counted(members.voters.length, "voter")}`}`;
}

function completenessText(run, now) {
  const peak = run.commitPeaks[run.place(run.commitPeaks, now.m - 1)];
  if (!peak || run.hadDisaster || run.isPartial) return "";
  const {commit} = peak.state, term = run.termAt(peak.state, commit);
  if (commit <= now.base || term && run.termAt(now, commit) === term) return ` Its log has every committed entry (up to ${commit}).`;
  return term ? ` Its log lacks entry ${commit} of term ${term}, which n${peak.node} has committed.` : "";
}

const electionText = (run, node, now) =>
  `n${node} is elected leader of term ${now.term}${votesText(run, node, now)}.${completenessText(run, now)}`;

function stepDownText(run, node, then, now) {
  const isAlone = !run.isPartial && !nodesWithQuorum(run, now.m, then.members).includes(node);
  return `n${node} stops leading term ${then.term}` +
      `${now.term > then.term ? `: it has heard of term ${now.term}` : isAlone ? ": it does not reach a majority" : ""}.`;
}

// A leader's order to its successor, if the successor has obeyed.
function handoverFacts(run) {
  return [...run.states.keys()].flatMap(node => arrivalsAt(run, node, /^TimeoutNow/).flatMap(({m, frame: {from, term}}) => {
    const now = run.stateAt(node, m);
    if (now.role !== CANDIDATE || now.term !== term + 1 || run.stateAt(node, m - 1).term > term) return [];
    return {m, topic: "handover", text: `n${from} hands over to n${node} with the message TimeoutNow. So n${node} asks for votes in term ${now.term} at once.`};
  }));
}

// What the operator hears after a request to hand over.
function handoverAnswerFacts(run) {
  return run.handOvers.map(({m, node, leader, refusal}) => {
    const {role, term} = run.stateAt(node, run.momentAtTime(run.times[m]));
    const failure = refusal ? `n${node} refuses to hand over: ${refusal}.` : `n${node} has not completed the handover in time.`;
    return {m, topic: "answer to a handover", text: leader >= 0 ? `n${node} tells the operator that n${leader} leads now.`
        : failure + (role === LEADER ? ` n${node} still leads term ${term}.` : "")};
  });
}

// Who has first committed each entry that the violation names.
function commitFacts(run) {
  return run.entries.flatMap(index => {
    const {m, node, state} = firstCommit(run, index) ?? {};
    if (state?.role !== LEADER || !run.termAt(state, index)) return [];
    return {m, topic: "commit", text: `n${node}, the leader of term ${state.term}, commits entry ${index} of term ${run.termAt(state, index)}.`};
  });
}

// Returns nothing unless the node has replaced entries of its log by those of another term.
function overwriteFact(run, node, then, now) {
  let first = Math.max(now.wrote, now.base + 1, then.base + 1);
  const end = Math.min(then.last, now.last);
  while (first <= end && run.termAt(then, first) === run.termAt(now, first)) ++first;
  if (first > end) return undefined;
  const term = run.termAt(then, first), states = statesAt(run, now.m - 1);
  // Several nodes may overwrite the entry at one instant.
  const earlier = statesAt(run, run.momentAtTime(run.times[now.m] - 1));
  const holders = nodesWhere(states, (state, other) => [state, earlier[other]].some(each => run.termAt(each, first) === term));
  const commit = firstCommit(run, first);
  const isCommitted = states.some(state => state.commit >= first && run.termAt(state, first) === term) ||
      commit?.m < now.m && run.termAt(commit.state, first) === term;
  const terms = then.log.filter(part => part.to > first).map(part => part.term);
  const copies = holders.length > 1 ? `Entry ${first} was on ${nodeList(holders)}, but no node had committed it.`
      : `No node had committed ${first < then.last ? "them" : "it"}.`;
  return {m: now.m, topic: "overwrite",
          text: `n${node} overwrites its ${entrySpan(first, then.last)} (term${terms.length > 1 ? "s" : ""} ${listed(terms)}) with ` +
                `the leader's entry ${first} (term ${run.termAt(now, first)}).` +
                (isCommitted || run.isPartial ? "" : " " + copies)};
}

// What has happened to a node between two of its states.
function changeFacts(run, node, then, now) {
  const facts = [], add = (topic, text) => facts.push({m: now.m, topic, text});
  if (now.doubt && !then.doubt) add("doubt", `n${node} is in doubt about its log, so it does not vote.`);
  if (!then.hasLog || !now.hasLog) return facts;
  if (then.doubt && !now.doubt) add("doubt", `n${node} is no longer in doubt about its log.`);
  if (now.role === LEADER && then.role !== LEADER) add("election", electionText(run, node, now));
  if (then.role === LEADER && now.role !== LEADER) add("step-down", stepDownText(run, node, then, now));
  const overwrite = now.wrote > 0 && now.wrote <= then.last && overwriteFact(run, node, then, now);
  return overwrite ? [...facts, overwrite] : facts;
}

// The terms that had several candidates and no leader.
function splitVoteFacts(run) {
  const terms = new Map();
  for (const [node, states] of run.states.entries()) {
    for (const {m, term, vote, role} of states) {
      if (!terms.has(term)) terms.set(term, {m, votes: new Map(), candidates: new Set(), isLed: false});
      const seen = terms.get(term);
      if (role === LEADER) seen.isLed = true;
      if (role === CANDIDATE) seen.candidates.add(node);
      if (!vote || seen.votes.has(node)) continue;
      seen.votes.set(node, vote - 1);
      seen.m = Math.max(seen.m, m);
    }
  }
  return [...terms].filter(([, seen]) => !seen.isLed && seen.candidates.size > 1).map(([term, {m, votes}]) => {
    const shares = [...grouped([...votes.keys()], node => votes.get(node))].map(([to, from]) => `${nodeList(from)} for n${to}`);
    return {m, topic: "split vote", text: `The vote of term ${term} is split: ${shares.join("; ")}. Nobody leads this term.`};
  });
}

function membersText({voters, learners, joint}) {
  if (joint) {
    return `Joint consensus: each decision now needs a majority of the old voters (${nodeList(joint.old)}) and a majority ` +
        `of the new ones (${nodeList(joint.next)}).`;
  }
  if (!learners.length) return `The voters are now ${nodeList(voters)}.`;
  return `${nodeList(learners)} ${learners.length > 1 ? "are learners" : "is a learner"}, without a vote. ` +
      `The voters are ${nodeList(voters)}.`;
}

// The members as the newest leader knows them, at each change: {m, members}.
function membersOfLeaders(run) {
  const changes = [];
  const led = run.states.flatMap(states => states.filter((now, i) => now.role === LEADER && now.members &&
      (now.members !== states[i - 1].members || states[i - 1].role !== LEADER)));
  for (const {m, members} of led.sort((a, b) => a.m - b.m)) {
    if (JSON.stringify(members) !== JSON.stringify(changes.at(-1)?.members)) changes.push({m, members});
  }
  return changes;
}

// The running nodes that exchange messages with a majority of the voters. Stalled disks and lossy links do not count.
function nodesWithQuorum(run, m, members) {
  const states = statesAt(run, m), {groups, cut, clogged, unplugged} = run.networkAt(m), broken = new Set([...cut, ...clogged]);
  const reaches = (a, b) => isRunning(states[b]) && (a === b || !broken.has(linkName(a, b)) && !broken.has(linkName(b, a)) &&
      !unplugged.includes(a) && !unplugged.includes(b) && (!groups.length || groups.some(group => group.includes(a) && group.includes(b))));
  return nodesWhere(states, isRunning).filter(node => isMajority(nodesWhere(states, (_, other) => reaches(node, other)), members));
}

// What a broken network means for the leader.
function leaderReachText(run, m) {
  const states = statesAt(run, m), leaders = nodesWhere(states, state => isRunning(state) && state.role === LEADER);
  if (leaders.length !== 1) return "";
  const isInTouch = nodesWithQuorum(run, m, states[leaders[0]].members).includes(leaders[0]);
  return ` The leader n${leaders[0]} ${isInTouch ? "still reaches" : "does not reach"} a majority.`;
}

function quorumFacts(run, changes) {
  if (!changes.length || run.isPartial) return [];
  const moments = new Set([...run.networks, ...changes, ...run.bands.flat()].map(each => each.m)), facts = [];
  let had = true;
  for (const m of [...moments].filter(each => each >= changes[0].m).sort((a, b) => a - b)) {
    const last = run.momentAtTime(run.times[m]);
    if ((nodesWithQuorum(run, last, changes[run.place(changes, last)].members).length > 0) === had) continue;
    had = !had;
    facts.push({m: last, topic: had ? "quorum" : "lost quorum", text: had ? "A majority of the voters is connected again."
        : "The quorum is lost: no majority of the voters runs and is connected, so nothing new can be committed."});
  }
  return facts;
}

// Whether faults have happened, and a quorum has certainly outlasted them all. nodesWithQuorum() does not see what
// faults of disks or of single messages do, so a run with those gets no such claim.
function keepsQuorum(run) {
  const isSeen = ({text}) => /^(crash|restart|start|stop|pause|resume|cut|clog|unclog|mend|partition|members) n\d/.test(text) ||
      ["heal", "end the partition"].includes(text);
  return run.faults.length > 0 && run.faults.every(isSeen) && run.members.length > 0 &&
      !run.story.steps.some(step => ["drop", "delay", "hold"].includes(step.action)) &&
      !run.bands.flat().some(band => band.doubt || band.full) && !quorumFacts(run, run.members).length;
}

// A node also restores its own snapshot when it starts. So only one that has arrived in messages counts.
function snapshotFacts(run) {
  const isPiece = run.patterns.map(words => /^Snapshot(?!Reply)/.test(words)), pieces = run.states.map(() => []), facts = [];
  for (const {m, node, frame, fate, text} of run.lines) {
    if (frame) {
      if (fate === ARRIVED && isPiece[frame.pattern]) pieces[node].push(frame);
      continue;
    }
    const index = pieces[node]?.length && /^n\d+ (?:starts$|restores a snapshot up to (\d+))/.exec(text);
    if (!index) continue;
    const [{from, end}] = pieces[node].splice(0), {last} = run.stateAt(node, end - 1), {base} = run.stateAt(from, end);
    const why = base > last ? ` Its own log ended at ${last}, and n${from} has dropped the entries up to ${base}.` : "";
    if (index[1]) facts.push({m, topic: "snapshot", text: `n${node} installs a snapshot from n${from}, up to entry ${index[1]}.${why}`});
  }
  return facts;
}

function clusterFacts(run) {
  const facts = [], {members} = run;
  for (const [node, states] of run.states.entries()) {
    for (let i = 1; i < states.length; ++i) {
      const then = states[i - 1], now = states[i];
      // Most states differ only in their indexes.
      if (now.role !== then.role || now.doubt !== then.doubt || now.wrote && now.wrote <= then.last) {
        facts.push(...changeFacts(run, node, then, now));
      }
    }
  }
  const expiries = run.lifetimes.filter(each => !each.key && each.end >= 0 && each.text.endsWith("expires"));
  const owners = new Map([...run.asked.values()].filter(each => each.text.startsWith("grant"))
      .map(each => [each.answer, ` of ${each.who}`]));
  return [
    ...facts, ...splitVoteFacts(run), ...snapshotFacts(run), ...handoverFacts(run), ...handoverAnswerFacts(run),
    ...commitFacts(run), ...quorumFacts(run, members),
    ...members.slice(1).map(each => ({m: each.m, topic: each.members.joint ? "joint consensus" : "change of members",
                                      text: membersText(each.members)})),
    ...expiries.map(({end, lease}) => ({m: end, topic: "expired lease",
                                        text: `The lease ${run.brief(lease)}${owners.get("lease " + run.brief(lease)) ?? ""} expires.`})),
    ...run.lines.filter(line => line.isStop).map(({m, text}) => ({m, topic: "stop", text: text + "."})),
  ];
}
