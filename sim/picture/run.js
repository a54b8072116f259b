// A run, read from the records that sim/picture/picture.h describes. A moment `m` counts the events that have records.

const ROLES = ["follower", "pre-candidate", "candidate", "leader"];
const LIFE = ["starts", "crashes", "is paused", "goes on", "stops", "loses its disk", "stalls", "is not recorded"];
const FATES = ["", "", "waits", "", "lost on the way", "lost: the link is cut", "lost: the node is not running",
               "lost: too many frames wait"];
const ARRIVED = 3, FIRST_LOSS = 4, DEPARTED = 8;
const LIFETIME = 17;  // the kind of its record
const EMPTY = {role: 0, term: 0, vote: 0, commit: 0, applied: 0, base: 0, snapshot: 0, log: [], last: 0, wrote: 0, saved: 0,
               disk: 0, diskTerm: 0, diskVote: 0, doubt: 0, full: 0, voters: [], members: null, hasLog: false};
const NO_STORY = {description: "", comments: {}, steps: [], expectations: [], outages: [], slices: []};
const DONE = 0;
const PROBE_KEY = "progress";  // kProbeKey: the simulator writes and reads this key at the end of a run
// Messages that say nothing about Raft's log or its elections.
const ROUTINE = /^(Heartbeat|Hello|Form$|Version|MemoryLimit|DiskLimit|Publish|LinkProbe|Fingerprint|LastEntry)/;
const TOPICS = ["other", "get", "put", "lease", "lock", "watcher", "stream", "mark"];

const voteName = vote => vote ? `n${vote - 1}` : "–";
const diskText = state => `term ${state.diskTerm}, vote ${voteName(state.diskVote)}, entries to ${state.disk}`;
// Cuts the digits off, as the command does.
const clockText = time => (Math.floor(time / 1e3) / 1e3).toFixed(3) + " s";
const linkName = (from, to) => `n${from}→n${to}`;

// How many elements at the start of a sorted list pass the test.
function countWhile(list, test) {
  let low = 0, high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (test(list[middle])) low = middle + 1; else high = middle;
  }
  return low;
}

class Run {
  constructor(data) {
    Object.assign(this, data);
    this.hasScenario = Boolean(data.story);
    this.isOfProgram = this.later !== undefined;
    this.isDiagnosed = this.isReal && !this.hasScenario;  // only recordings tell the faults and the requests
    this.story ??= NO_STORY;
    // The times of steps, expectations and outages, the earliest last. Each gets a moment, even if it has no record.
    this.wantedTimes = [...[...this.story.steps, ...this.story.expectations].map(each => each.time),
                        ...this.story.outages.flatMap(({from, to}) => [from, to])].sort((a, b) => b - a);
    this.keyChanges = [];
    this.handOvers = [];  // the answers to operators
    this.events = [];  // for each moment: the number of its event, and its time in microseconds
    this.times = [];
    this.frames = [];
    this.byNumber = new Map();
    this.faults = [];
    this.asked = new Map();  // operations, by id
    this.operations = [];  // the ids of those that the violation names
    this.changes = [];
    this.lifetimes = [];
    this.busyTimes = Array.from({length: data.nodes}, () => []);  // for each node: {from, to} in microseconds
    this.nameLeases(data.records);
    this.entryTexts = new Map();
    this.lines = [];  // what happened, in order: {m, node, text}
    this.states = Array.from({length: data.nodes}, () => [{m: -1, begun: false, up: false, paused: false, stopped: false, ...EMPTY}]);
    this.networks = [{m: -1, groups: [], cut: [], clogged: [], unplugged: []}];
    const readers = [this.event, this.frame, this.fate, this.state, this.log, this.disk, this.entry, this.life,
                     this.fault, this.note, this.voters, this.link, this.groups,
                     this.operation, this.progress, this.witness, this.storeChange, this.lifetime, this.busy, this.space, this.hit,
                     this.keys, this.handOver];
    // Of each pattern: what the picture must know about such messages.
    this.kinds = data.patterns.map(words => ({hasTerm: words.includes(" term \t"), isBeat: words.startsWith("Heartbeat"),
                                              isReply: words.includes("Reply"), isRoutine: ROUTINE.test(words),
                                              isOfRead: words.startsWith("ReadIndex"),
                                              isOfWrite: /^(Append|Forward)/.test(words)}));
    for (const record of data.records) readers[record[0]].call(this, record);
    delete this.records;
    if (!this.events.length) this.event([0, 0, 0]);
    this.lastMoment = this.events.length - 1;
    this.isPartial = this.states.some(states => states.some(state => state.unrecorded));
    // A failed check names no witness. Most likely it is the node that was at work.
    if (this.violation === "check") this.witnesses = this.lines.flatMap(line => line.node ?? []).slice(-1);
    this.markRoutine();
    this.faults.sort((a, b) => a.m - b.m);
    this.lines.sort((a, b) => a.m - b.m);
  }

  // Marks what is hidden together with the heartbeats. The simulator's last requests stay in view if the run fails during them.
  markRoutine() {
    const all = [...this.asked.values()];
    const isProbe = each => this.hasScenario && !this.violation && !this.isOfProgram && each.key === PROBE_KEY && /^c\d+$/.test(each.who);
    for (const each of all) each.isProbe = isProbe(each);
    const probe = all.find(each => each.isProbe && each.isPut);
    this.probeStart = probe?.start ?? Infinity;
    // A follower also asks for a read index by itself, to learn how far behind it is.
    const firstReads = new Map(all.filter(each => !each.isPut && !each.isProbe).reverse().map(each => [each.node, each.start]));
    for (const frame of this.frames) {
      const {kind, from, to, sent} = frame;
      frame.isRoutine = kind.isRoutine || (kind.isOfWrite || kind.isOfRead) && sent > this.probeStart ||
          kind.isOfRead && !this.isDiagnosed && sent < (firstReads.get(kind.isReply ? to : from) ?? Infinity);
    }
  }

  // The ids that a service chooses have up to 19 digits, and are hexadecimal in the keys of locks. Here they are L1, L2, ...
  nameLeases(records) {
    this.leaseNames = new Map();
    for (const [kind, lease] of records) {
      if (kind !== LIFETIME || lease.length < 12 || this.leaseNames.has(lease)) continue;
      const name = "L" + (this.leaseNames.size / 2 + 1);
      this.leaseNames.set(lease, name).set(BigInt(lease).toString(16), name);
    }
  }
  // A value of /request is JSON, so a string has its own quotes. A real program's values stay exact.
  quotedOnce(text) { return this.isOfProgram ? text : text.replace(/"\\"([^"\\]*)(?:\\""|"(?=\.\.\.)|(?=\.\.\.$))/g, '"$1"'); }
  brief(text) {
    return this.quotedOnce(text).replace(/\b[0-9a-f]{10,}\b/g, id => this.leaseNames.get(id) ?? id).replace(/batch \d{10,}(\d{3})/, "batch …$1")
               .replace(/\.{4,}/g, "…").replace("etcdserver: ", "").replace(/^(?!log in)(.*) as 'root'$/, "$1");
  }

  // Records
  event([, events, time]) {
    const last = this.events.at(-1) ?? 0, now = (this.times.at(-1) ?? 0) + time;
    while (this.wantedTimes.at(-1) < now) {
      const wanted = this.wantedTimes.pop();
      if (wanted <= (this.times.at(-1) ?? -1)) continue;
      this.events.push(last);
      this.times.push(wanted);
    }
    this.m = this.events.length;
    this.events.push(last + events);
    this.times.push(now);
  }
  frame(record) {
    const [, number, from, to, original, pattern, term] = record, kind = this.kinds[pattern];
    const frame = {number, from, to, original, pattern, record, kind,
                   term: kind.hasTerm ? term : 0, sent: this.m, end: -1, fate: 0};
    if (this.latest(to).unrecorded) frame.end = this.m;  // nobody knows what became of it
    this.frames.push(frame);
    this.byNumber.set(number, frame);
    this.lines.push({m: this.m, node: from, frame});
  }
  fate([, number, fate]) {
    const frame = this.byNumber.get(number);
    if (!frame) return;  // sent before the picture begins
    if (fate === DEPARTED) {
      frame.departed = this.m;
      return;
    }
    if (FATES[fate] !== "waits") frame.end = this.m;
    frame.fate = fate;
    this.lines.push({m: this.m, node: frame.to, frame, fate});
  }
  state([, node, role, term, vote, commit, applied, base, doubt, full, snapshot]) {
    const isCommit = this.latest(node).hasLog && commit > this.latest(node).commit;
    if (isCommit) this.lines.push({m: this.m, node, isCommit, text: `n${node} has committed up to entry ${commit}`});
    if (!this.latest(node).hasLog) this.change(node, {log: [], last: 0});  // it is in no cluster yet
    this.change(node, {up: true, begun: true, role, term, vote, commit, applied, base, doubt, full, snapshot});
  }
  log([, node, from, ...runs]) {
    const latest = this.latest(node), log = latest.log.filter(run => run.from < from)
                    .map(run => run.to > from ? {...run, to: from} : run);
    let to = from;
    for (let i = 0; i < runs.length; i += 2) {
      const last = log.at(-1), begin = to;
      to += runs[i + 1];
      if (last?.term === runs[i] && last.to === begin) log[log.length - 1] = {term: last.term, from: last.from, to};
      else log.push({term: runs[i], from: begin, to});
    }
    const wrote = latest.m === this.m && latest.wrote ? Math.min(latest.wrote, from) : from;
    this.change(node, {log, hasLog: true, last: to - 1, wrote, saved: Math.min(latest.saved, from - 1)});
    const parts = log.filter(part => part.to > from).slice(-3).map(({from: begin, to: end, term}) =>
      `${end - Math.max(begin, from) > 1 ? `entries ${Math.max(begin, from)} to` : "entry"} ${end - 1} of term ${term}`);
    this.lines.push({m: this.m, node, text: `n${node} has in its log: ${parts.join(", ") || `nothing from entry ${from} on`}`});
  }
  disk([, node, disk, diskTerm, diskVote]) {
    // `saved`: how far the disk has the entries that are in memory. A longer log on the disk is from before a truncation.
    const {last, saved} = this.latest(node);
    this.change(node, {disk, diskTerm, diskVote, saved: disk > last ? saved : disk});
    this.lines.push({m: this.m, node, text: `n${node} has on its disk: ${diskText(this.latest(node))}`});
  }
  keys([, node, revision, count, ...changes]) { this.keyChanges.push({m: this.m, node: node - 1, revision, count, changes}); }
  handOver([, node, leader, refusal]) { this.handOvers.push({m: this.m, node, leader: leader - 1, refusal}); }
  busy([, node, lasts]) { this.busyTimes[node].push({from: this.times[this.m], to: this.times[this.m] + lasts}); }
  space([, node, used, size]) { this.change(node, {used, size}); }
  entry([, term, index, text]) { this.entryTexts.set(term + "/" + index, this.quotedOnce(text)); }
  life([, node, what]) {
    const was = this.latest(node), kept = LIFE[what] === "crashes" ? `; its disk should keep: ${diskText(was)}` : "";
    this.change(node, [{up: true, paused: false, stopped: false, begun: true, role: 0, unrecorded: false},
                       {up: false, paused: false, doubt: 0, hasLog: false}, {paused: true}, {paused: false, stalled: false}, {stopped: true},
                       EMPTY, {paused: true, stalled: true}, {...EMPTY, up: false, paused: false, unrecorded: true}][what]);
    this.lines.push({m: this.m, node, text: `n${node} ${LIFE[what]}${kept}`});
  }
  fault([, text, ...nodes]) {
    this.faults.push({m: this.m, text, nodes});
    this.lines.push({m: this.m, text: "⚡ " + text, isFault: true});
  }
  note([, node, text]) { this.lines.push({m: this.m, node, text: `n${node} ${text}`, isStop: text.startsWith("stops: ")}); }
  voters([, node, staying, learners, incoming, outgoing]) {
    const withStaying = (...others) => staying.concat(...others).sort((a, b) => a - b), voters = withStaying(incoming, outgoing);
    const joint = voters.length > staying.length ? {old: withStaying(outgoing), next: withStaying(incoming)} : null;
    this.change(node, {voters, members: {voters, learners, joint}});
  }
  link([, from, to, kind]) {
    const lost = from === to ? "unplugged" : "cut", name = from === to ? from : linkName(from, to);
    const [list, begins] = [[lost, true], [lost, false], ["clogged", true], ["clogged", false]][kind] ?? [];
    if (!list) return;
    const before = this.networks.at(-1), others = before[list].filter(each => each !== name);
    this.networks.push({...before, m: this.m, [list]: begins ? [...others, name] : others});
  }
  groups([, ...groups]) {
    this.networks.push({...(groups.length ? this.networks.at(-1) : this.networks[0]), m: this.m,
                        groups: groups.length > 1 || groups[0]?.length < this.nodes ? groups : []});
  }
  operation([, client, node, words, kind, key, value, startEvent, time, endEvent, endTime, outcome, said, isInternal, lasts]) {
    const id = this.asked.size, topic = TOPICS[kind], isJson = /^c\d+$/.test(client) && ["get", "put"].includes(topic);
    // A value of /request without quotes of its own is no string.
    const typed = raw => this.brief(isJson ? raw.replace(/(^| = )"([^"\\]+)"$/, "$1$2") : raw);
    const text = typed(words), answer = typed(said);
    const start = this.momentOfStamp(startEvent, time), end = lasts ? this.momentAtTime(time + lasts) : this.momentOfStamp(endEvent, endTime);
    const who = this.isDiagnosed ? "a client" : client;  // a recording does not know its clients
    this.asked.set(id, {id, who, node: node - 1, topic, isPut: topic === "put", key, value, text, time, start, end, outcome, answer,
                        isInternal, notes: [], entryText: this.brief(words)});
    this.lines.push({m: start, operation: id, text: `${who}${node ? ` asks n${node - 1}` : ""}: ${text}`});
    if (end >= 0 && answer) this.lines.push({m: end, operation: id, text: `${who}: ${text} → ${answer}`});
  }
  progress([, event, time, words]) {
    const {id, who, text, notes, topic, hitAt} = this.asked.get(this.asked.size - 1), m = this.momentOfStamp(event, time);
    // A member goes on sending events that a fault keeps from the client.
    const note = (topic === "watcher" && m >= hitAt ? "sent, perhaps not received: " : "") + this.brief(words);
    notes.push({m, text: note});
    this.lines.push({m, operation: id, text: `${who}: ${text}: ${note}`});
  }
  hit([, event, time, text]) {
    const hit = this.asked.get(this.asked.size - 1), m = this.momentOfStamp(event, time);
    hit.hitAt ??= m;
    this.faults.push({m, text, nodes: hit.node < 0 ? [] : [hit.node], hit});
    this.lines.push({m, text: "⚡ " + text, isFault: true});
  }
  witness([, place, role]) {
    this.operations[place] = this.asked.size - 1;
    this.asked.get(this.asked.size - 1).role = this.brief(role);
  }
  storeChange([, event, time, revision, words, witness]) {
    const change = {m: this.momentOfStamp(event, time), revision, text: (revision ? `r${revision} ` : "") + this.brief(words),
                    operation: this.operations[witness - 1]};
    change.isMissed = /\bmisses\b/.test(this.asked.get(change.operation)?.role?.replace(/".*"/, "") ?? "");
    this.changes.push(change);
    this.lines.push({...change, text: "the store: " + change.text, isChange: true});
  }
  lifetime([, lease, key, text, startEvent, time, endEvent, endTime]) {
    this.lifetimes.push({lease, key, text, start: this.momentOfStamp(startEvent, time), end: this.momentOfStamp(endEvent, endTime)});
  }

  latest(node) { return this.states[node][this.states[node].length - 1]; }
  change(node, fields) {
    let state = this.latest(node);
    if (state.m !== this.m) {
      state = {...state};
      state.m = this.m;
      state.wrote = 0;
      this.states[node].push(state);
    }
    for (const name in fields) state[name] = fields[name];
  }

  // Questions
  words(frame) {
    let i = 6;
    return `#${frame.number} ` + (frame.original ? `repeats #${frame.original}: ` : "") +
        this.brief(this.patterns[frame.pattern].replace(/\t/g, () => frame.record[i++]));
  }
  text(line) {
    if (!line.frame) return line.text;
    const {from, to} = line.frame, words = this.words(line.frame);
    if (line.fate === undefined) return `n${from} → n${to} ${words}`;
    return `n${to} ← n${from} ${words}${line.fate === ARRIVED ? this.queueText(line.frame) : ": " + FATES[line.fate]}`;
  }
  queueText({sent, departed}) {
    return departed === undefined ? "" : `, ${((this.times[departed] - this.times[sent]) / 1000).toFixed(1)} ms in the queue`;
  }
  busyBetween(node, from, to) {
    const all = this.busyTimes[node];
    return all.slice(countWhile(all, each => each.to <= from), countWhile(all, each => each.from < to));
  }
  // Of the second before this moment.
  busyPercent(node, m) {
    const to = this.times[m], from = to - 1e6;
    return Math.round(this.busyBetween(node, from, to).reduce((sum, each) => sum + Math.min(each.to, to) - Math.max(each.from, from), 0) / 1e4);
  }
  // The last place of a sorted list whose `m` is not after this moment.
  place(list, m) { return countWhile(list, each => each.m <= m) - 1; }
  stateAt(node, m) { return this.states[node][Math.max(0, this.place(this.states[node], m))]; }
  networkAt(m) { return this.networks[this.place(this.networks, m)]; }
  // The last moment that is not after this event, or this time.
  momentOf(event) { return Math.max(0, countWhile(this.events, each => each <= event) - 1); }
  momentAtTime(time) { return Math.max(0, countWhile(this.times, each => each <= time) - 1); }
  momentOfStamp(event, time) { return event ? Math.min(this.momentOf(event), this.momentAtTime(time)) : -1; }
  endOf(span) { return span.end < 0 ? this.lastMoment : span.end; }
  heardDuring({node, start, end}) {
    return this.frames.filter(frame => frame.to === node && frame.fate === ARRIVED && frame.end >= start && (end < 0 || frame.end <= end));
  }
  isKnown(node, m) { return !this.stateAt(node, m).unrecorded; }
  termAt(state, index) { return state.log.find(run => run.from <= index && index < run.to)?.term ?? 0; }
  seconds(m) { return (this.times[m] / 1e6).toFixed(6) + " s"; }
}
