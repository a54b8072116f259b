// Draws the lanes and the map of the whole run.

const COLOURS = ["#2b7bb9", "#dd7435", "#2f9461", "#8a56b0", "#b8952a", "#c94f7c", "#2a9d9d", "#7d6b5d"];
const colour = term => term > 0 ? COLOURS[(term - 1) % COLOURS.length] : "#666666";

function context(canvas) {
  const scale = devicePixelRatio || 1, w = canvas.clientWidth, h = canvas.clientHeight;
  if (canvas.width !== Math.round(w * scale) || canvas.height !== Math.round(h * scale)) {
    canvas.width = Math.round(w * scale);
    canvas.height = Math.round(h * scale);
  }
  const c = canvas.getContext("2d");
  c.setTransform(scale, 0, 0, scale, 0, 0);
  c.clearRect(0, 0, w, h);
  c.font = "11px system-ui, sans-serif";
  return c;
}
const laneHeight = () => measured.laneHeight;
const laneY = node => TOP + (node + 0.5) * laneHeight();

// The parts of a lane in which nothing changes that can be seen.
function bandsOf(node) {
  const bands = [];
  const looks = s => [s.up, s.paused, s.stopped, s.role, s.term, s.doubt, s.full, s.unrecorded].join();
  for (const state of run.states[node]) {
    if (!bands.length || looks(bands.at(-1)) !== looks(state)) bands.push(state);
  }
  return bands;
}
// Returns the arguments of label() for the words on the lanes, which belong on top of the arrows.
function drawBands(c, x, y, most, isMap = false) {
  const labels = [];
  for (const [node, bands] of run.bands.entries()) {
    for (let i = 0; i < bands.length; ++i) {
      const band = bands[i], from = x(Math.max(band.m, 0)), to = i + 1 < bands.length ? x(bands[i + 1].m) : x(run.lastMoment);
      if (!isMap && (to < measured.left || from > lanes.clientWidth)) continue;
      const height = !band.up || band.stopped ? 1 : band.role === 3 ? most : band.role > 0 ? most * 0.5 : most * 0.33;
      c.fillStyle = !band.up || band.stopped ? "#bbb" : colour(band.term);
      c.globalAlpha = band.paused ? 0.3 : 1;
      c.fillRect(from, y(node) - height / 2, Math.max(to - from, 0.6), height);
      c.globalAlpha = 1;
      if (!isMap && height > 1 && band.role > 0 && band.role < 3) c.clearRect(from, y(node) - 1.5, to - from, 3);
      const label = band.unrecorded ? "not recorded"
          : !band.up ? band.begun ? "down" : "" : band.stopped ? "stopped" : band.paused ? band.stalled ? "stalled" : "paused"
          : band.doubt ? "in doubt about its log" : band.full ? "reports a full disk" : "";
      const room = Math.min(to, measured.width) - Math.max(from, measured.left);
      const left = Math.max(from, measured.left) + 4;
      if (!isMap && height === most && !band.paused && room > 46) {
        labels.push([`${room > 84 ? "leads " : ""}term ${band.term}`, left, y(node) + 3, "#fff", colour(band.term)]);
      }
      if (!isMap && label && room > Math.min(60, c.measureText(label).width)) labels.push([label, left, y(node) + most / 2 + 11, "#b3122b"]);
    }
  }
  return labels;
}
// A turn seldom ends at a moment of the picture.
function pxAtTime(time) {
  const m = run.momentAtTime(time);
  return m === run.lastMoment || time < run.times[m] ? px(m) : px(m) + (px(m + 1) - px(m)) * (time - run.times[m]) / (run.times[m + 1] - run.times[m]);
}
function drawBusyTimes(c) {
  const begin = run.times[Math.max(momentAt(measured.left) - 1, 0)], end = run.times[momentAt(measured.width) + 1] ?? Infinity;
  c.fillStyle = "#222";
  for (const node of run.states.keys()) {
    for (const {from, to} of run.busyBetween(node, begin, end)) c.fillRect(pxAtTime(from), laneY(node) - 12, pxAtTime(to) - pxAtTime(from), 3);
  }
}
// A frame stays beside its sender's lane while it is in the link's queue. This is where it leaves.
function departureOf({from, to, sent, departed}) {
  return departed === undefined ? [px(sent), laneY(from)] : [px(departed), laneY(from) + Math.sign(to - from) * Math.min(22, laneHeight() / 3)];
}
// Where something changed that led to the violation.
function drawChanges(c) {
  c.lineWidth = 1.5;
  c.strokeStyle = "#222";
  for (const [node, moments] of causes.moments) {
    for (const m of moments) {
      c.beginPath();
      c.arc(px(m), laneY(node), 3.5, 0, 7);
      c.fillStyle = run.stateAt(node, m).wrote && run.stateAt(node, m).m === m ? "#222" : "#fff";
      c.fill();
      c.stroke();
    }
  }
}
function drawFrame(c, frame, strength) {
  const [x1, y1] = departureOf(frame), isLost = frame.fate >= FIRST_LOSS;
  const end = frame.end < 0 ? run.lastMoment : frame.end;
  let x2 = px(end), y2 = laneY(frame.to);
  if (isLost || frame.end < 0) {
    x2 = x1 + (x2 - x1) * 0.6;
    y2 = y1 + (y2 - y1) * 0.6;
  }
  c.globalAlpha = strength;
  c.strokeStyle = c.fillStyle = colour(frame.term);
  c.lineWidth = strength > 0.9 ? 1.6 : 1;
  c.setLineDash(frame.original ? [1, 3] : frame.kind.isReply ? [5, 3] : []);
  c.beginPath();
  c.moveTo(px(frame.sent), laneY(frame.from));
  c.lineTo(x1, y1);
  c.lineTo(x2, y2);
  c.stroke();
  c.setLineDash([]);
  c.beginPath();
  if (isLost) {
    c.moveTo(x2 - 3, y2 - 3); c.lineTo(x2 + 3, y2 + 3); c.moveTo(x2 + 3, y2 - 3); c.lineTo(x2 - 3, y2 + 3);
    c.stroke();
  } else if (frame.end >= 0) {
    const angle = Math.atan2(y2 - y1, x2 - x1);
    c.moveTo(x2, y2);
    for (const side of [-0.35, 0.35]) c.lineTo(x2 - 8 * Math.cos(angle + side), y2 - 8 * Math.sin(angle + side));
    c.fill();
  }
  c.globalAlpha = 1;
}
function label(c, text, x, y, paint = "#222", ground = "#fcfcfaee") {
  const wide = c.measureText(text).width, at = Math.min(Math.max(x, measured.left), measured.width - wide - 6);
  c.fillStyle = ground;
  c.fillRect(at - 2, y - 10, wide + 4, 14);
  c.fillStyle = paint;
  c.fillText(text, at, y);
}
function visibleFrames() {
  const shown = [];
  for (const frame of run.frames) {
    if (xs[frame.sent] > view.to) break;
    if (xs[frame.end < 0 ? frame.sent : frame.end] >= view.from) shown.push(frame);
  }
  return shown;
}
let arrows = [];  // the frames that are not a part of a band
function drawFrames(c) {
  const all = visibleFrames().filter(frame => switches.beats || !frame.isRoutine || isShown(frame));
  const shown = all.filter(isShown), pale = switches.led ? all.filter(frame => !isShown(frame)) : [];
  // What led to a violation must stay visible.
  const strong = arrows = switches.led && shown.length < 2500 ? shown : drawTraffic(c, shown);
  if (pale.length < 1500 && !run.isOfProgram) for (const frame of pale) drawFrame(c, frame, 0.13);
  for (const frame of strong) drawFrame(c, frame, 0.85);
  if (player || shown.length > (switches.led ? 40 : width() / 25)) return;
  const taken = [];
  for (const frame of strong.reverse()) {  // the latest matter most
    const end = frame.end < 0 ? frame.sent : frame.end, text = run.words(frame).replace(/^#\d+ /, "");
    // On the arrow, between the last two lanes on its way.
    const size = c.measureText(text).width, part = 1 - (frame.kind.isReply ? 0.3 : 0.4) / (Math.abs(frame.to - frame.from) || 1);
    const [left] = departureOf(frame), x = Math.min(left + (px(end) - left) * part + 5, measured.width - size - 6);
    const y = laneY(frame.from) + (laneY(frame.to) - laneY(frame.from)) * part + 4;
    if (taken.some(t => Math.abs(t.y - y) < 13 && x < t.x + t.size + 6 && t.x < x + size + 6)) continue;
    taken.push({x, y, size});
    label(c, text, x, y, colour(frame.term));
  }
}
// Puts each label {x, texts} into the first of three rows that has room for its text of this length (0 is the longest).
// Returns those that have found room, with `text`, `left` and `row`.
function placeFaultLabels(c, labels, length) {
  const placed = [];
  for (const each of labels) {
    const text = each.texts[length], size = c.measureText(text).width + 6;
    const left = Math.max(1, Math.min(each.x - 4, measured.width - size));
    const row = [0, 1, 2].find(i => placed.every(other => other.row !== i || other.end <= left || left + size <= other.left));
    if (row !== undefined) placed.push({...each, text, left, end: left + size, row});
  }
  return placed;
}
// The faults of one moment share a label. Repairs get the room that the others leave, and those get shorter until all fit.
function drawFaults(c) {
  const labels = [];
  const inView = run.faults.filter(fault => px(fault.m) >= measured.left - 2 && px(fault.m) <= measured.width);
  for (const [m, all] of grouped(inView, fault => fault.labelAt ?? fault.m)) {
    const x = px(m), strong = all.filter(fault => !switches.led || causes.faults.has(fault));
    c.fillStyle = strong.length ? "#b3122b50" : "#b3122b18";
    c.fillRect(x, TOP - 8, 1.2, run.states.length * laneHeight() + 8);
    if (!strong.length) continue;
    const harm = strong.find(fault => !isRepair(fault)), {text} = harm ?? strong[0], verb = text.split(" ")[0];
    const short = /^\w+ n\d+$/.test(text) || !/^(partition|cut|clog|mend|unclog|members)$/.test(verb) ? text : verb;
    labels.push({x, harm, texts: ["⚡ " + faultsInBrief(strong), "⚡ " + short, short, verb]});
  }
  const harms = labels.filter(each => each.harm), repairs = labels.filter(each => !each.harm);
  const length = [0, 1, 2].find(each => placeFaultLabels(c, harms, each).length === harms.length) ?? 3;
  c.fillStyle = "#b3122b";
  for (const {text, left, row} of placeFaultLabels(c, [...harms, ...repairs], length)) c.fillText(text, left, 12 + row * 13);
  // However short a crash or a pause is, its lane shows it.
  for (const {m, nodes} of inView.filter(fault => /^(crash|pause|stop|stall) n\d+( for |$)/.test(fault.text))) {
    c.fillText("⚡", px(m) - 4, laneY(nodes[0]) - 9);
  }
}
function drawMap() {
  const c = context(map), w = map.clientWidth, last = xs.at(-1) || 1, each = map.clientHeight / run.states.length;
  const x = m => xs[m] / last * w;
  drawBands(c, x, node => (node + 0.5) * each, Math.min(each * 0.8, 8), true);
  c.fillStyle = "#b3122b";
  for (const fault of run.faults) c.fillRect(x(fault.m), 0, 1, 4);
  c.strokeStyle = "#222";
  const from = Math.max(0, view.from / last * w);
  c.strokeRect(from + 0.5, 0.5, Math.max(3, Math.min(w, view.to / last * w) - from - 1), map.clientHeight - 1);
}
function draw() {
  measure();
  const c = context(lanes);
  drawFaults(c);
  if (!$("narrative").hidden) drawMoments(c);
  c.save();
  c.beginPath();
  c.rect(measured.left, 0, lanes.clientWidth, lanes.clientHeight);
  c.clip();
  const labels = drawBands(c, px, laneY, 15);
  drawBusyTimes(c);
  drawFrames(c);
  for (const each of labels) label(c, ...each);
  if (switches.led) drawChanges(c);
  c.restore();
  const bottom = TOP + run.states.length * laneHeight();
  c.fillStyle = "#222";
  c.font = "bold 12px system-ui, sans-serif";
  for (const node of run.states.keys()) c.fillText((run.isOfProgram && measured.left > 100 ? "member n" : "n") + node, 10, laneY(node) + 4);
  c.font = "11px system-ui, sans-serif";
  if (run.violation && !run.later) {
    c.fillStyle = "#d00020";
    c.fillRect(px(run.lastMoment), TOP - 8, 2, bottom - TOP + 8);
  }
  if (run.outages.length) drawOutages(c, bottom);
  if (latencyHeight()) drawLatency(c, bottom + outageHeight() - latencyHeight());
  drawBelowNodes(c, bottom + outageHeight(), lanes.clientHeight);
  if (player) {
    hideFuture(c, 0, bottom + outageHeight());
    hideFuture(c, bottom + outageHeight() + AXIS, lanes.clientHeight);
    drawTravellers(c);
  } else if (run.isFutureOpen) {
    c.fillStyle = "#fcfcfaa0";
    c.fillRect(Math.max(px(cursor) + 2, measured.left), TOP, measured.width, lanes.clientHeight);
  }
  const now = playheadPx();
  c.fillStyle = "#222";
  for (let y = TOP - 8; y < bottom; y += 5) c.fillRect(now, y, 1.2, 2.5);
  if (now >= measured.left && now <= measured.width) label(c, run.seconds(cursor), now + 5, TOP + 8);
  if (hovered) drawFrame(c, hovered, 1);
  drawMap();
}
