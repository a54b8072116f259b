// Builds the rows that a picture shows below the nodes: revisions, leases, locks, watchers and clients. A row has a
// name and items. An item has a start, an end, a text, a look (a key of LOOKS in draw_rows.js), and optionally the
// operation that it shows.
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^rowsOf$"}] */

const CONNECTION_ROWS = 6;
const isConnection = operation => /^connection \d+$/.test(operation.who);
const outcomeLook = operation => operation.end < 0 ? "open" : ["done", "failed", "unknown"][operation.outcome];
const withAnswer = operation => operation.text + (operation.answer && " → " + operation.answer);

function itemOf(operation, text = withAnswer(operation)) {
  return {start: operation.start, end: operation.end, text, look: operation.topic === "mark" ? "mark" : outcomeLook(operation), operation};
}
function grouped(list, keyOf) {
  const groups = new Map();
  for (const each of list) {
    const key = keyOf(each);
    groups.has(key) ? groups.get(key).push(each) : groups.set(key, [each]);
  }
  return groups;
}

function revisionRow(run) {
  return {name: "revisions", items: run.changes.filter(each => each.m < run.probeStart).map(({m, revision, text, operation, isMissed}) =>
    ({start: m, end: m, text: isMissed ? "missed: " + text : text, brief: revision ? "r" + revision : text,
      look: isMissed ? "missed" : "change", operation: run.asked.get(operation)}))};
}

function leaseRows(run, operations) {
  const lives = run.lifetimes.filter(each => !each.key).map(each => ({...each, look: "lease"}));
  const asked = operations.map(each => ({...itemOf(each, withAnswer(each).replace(/ lease \w+/, "").replace("time of", "time left")), lease: each.key}))
                          .filter(item => !item.text.startsWith("grant"));
  return [...grouped([...lives, ...asked], each => each.lease)].map(([lease, items]) =>
    ({name: "lease " + run.brief(lease), title: `lease ${BigInt(lease).toString(16)}, in decimal ${lease}`, items}));
}

// The keys of a lock form a queue, in the order of their creation.
function lockRows(run, campaigns) {
  const lockOf = each => each.key.slice(0, each.key.lastIndexOf("/"));
  const queues = grouped(run.lifetimes.filter(each => each.key), lockOf), byKey = grouped(campaigns, each => each.key);
  return [...grouped(campaigns, lockOf)].map(([lock, calls]) => {
    const items = [];
    let free = 0;
    for (const life of queues.get(lock) ?? []) {
      const who = byKey.get(life.key)?.[0].who ?? run.brief(life.key), end = life.end < 0 ? Infinity : life.end;
      if (free > life.start) items.push({start: life.start, end: free < end ? free : life.end, text: `${who} waits in the queue`, look: "waits"});
      if (free < end) items.push({start: Math.max(free, life.start), end: life.end, text: `${who} holds it`, look: "holds"});
      free = Math.max(free, end);
    }
    for (const operation of calls.filter(each => each.role && each.answer)) {
      const m = run.endOf(operation);
      items.push({start: m, end: m, text: `${operation.who} hears: ${operation.answer}`, look: "change", operation});
    }
    return {name: "lock " + lock, items};
  });
}

function watcherRows(run, watchers) {
  return [...grouped(watchers, each => (isConnection(each) ? "" : each.who) + each.key).values()].map(same => ({
    name: "watch " + run.brief(same[0].key),
    items: [...same.map(each => ({...itemOf(each, `${each.who} at n${each.node}: ${each.text}`), look: "watcher"})),
            ...same.flatMap(each => each.notes.map(({m, text}) => ({start: m, end: m, text, look: "change"})))],
  }));
}

// Extends each pause of unknown length up to the client's next mark (a note such as "goes on" or "exits").
function withPauses(items) {
  const marks = items.filter(item => item.look === "mark");
  marks.forEach((mark, i) => {
    if (mark.text === "is paused" && mark.end === mark.start) mark.end = i + 1 < marks.length ? marks[i + 1].start : -1;
  });
  return items;
}

// Each client gets its own row, with two exceptions. The many clients that only get and put share one row. A real
// program's connections share one row if there are more than CONNECTION_ROWS.
function clientRows(operations) {
  const isPlain = each => ["get", "put"].includes(each.topic) && /^(c\d+|a client)$/.test(each.who);
  const areMany = grouped(operations.filter(isConnection), each => each.who).size > CONNECTION_ROWS;
  const rowOf = each => isPlain(each) ? "clients" : areMany && isConnection(each) ? "all connections" : each.who;
  return [...grouped(operations, rowOf)].map(([name, own]) =>
    ({name, linesLeast: name === "all connections" ? 7 : 0,
      items: withPauses(own.map(each => itemOf(each, (isPlain(each) ? each.who + " " : "") + withAnswer(each))))}));
}

// Returns all rows. The revisions come first, and then the rows with a witness (an operation that shows the violation).
function rowsOf(run, witnesses) {
  const all = [...run.asked.values()], about = topic => all.filter(each => each.topic === topic);
  const isElsewhere = each => each.isInternal || each.isProbe || ["watcher", "stream"].includes(each.topic) || each.text.startsWith("renew ");
  const topics = [...lockRows(run, about("lock")), ...watcherRows(run, about("watcher")), ...leaseRows(run, about("lease"))];
  const clients = clientRows(all.filter(each => !isElsewhere(each)));
  const rows = run.isOfProgram ? [...clients, ...topics] : [...topics, ...clients];
  const hasWitness = row => row.items.some(item => witnesses.includes(item.operation));
  return [revisionRow(run), ...rows.filter(hasWitness), ...rows.filter(row => !hasWitness(row))]
      .filter(row => row.items.some(item => item.text !== "exits"));
}
