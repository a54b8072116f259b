// Which part of the run is shown, and where the cursor is.

const $ = id => document.getElementById(id);
let run, causes, xs, view, cursor = 0, hovered = null, found = null;
const lanes = $("lanes"), map = $("map");

// Squeezed: the time between two things that are shown counts as its logarithm, so that quiet time does not fill the screen.
function layOut() {
  const isTrue = switches.true, times = run.times, count = times.length;
  const isQuiet = new Uint8Array(count).fill(1);
  for (const line of run.lines) if (isLineShown(line)) isQuiet[line.m] = 0;
  isQuiet[0] = isQuiet[count - 1] = 0;
  xs = new Float64Array(count);
  for (let from = 0, to = 1; to < count; ++to) {
    if (isQuiet[to] && !isTrue) continue;
    const gap = times[to] - times[from], size = (isTrue ? gap / 1000 : Math.log2(1 + gap / 100)) + 0.01;
    for (let m = from + 1; m <= to; ++m) xs[m] = xs[from] + size * (gap ? (times[m] - times[from]) / gap : 1);
    from = to;
  }
  if (!isTrue && !switches.led) spreadMoments();
}
// Evens out the room between the story's moments, so that a long time under load does not crowd them into a corner.
function spreadMoments() {
  const bounds = [...new Set([0, ...run.moments.map(each => each.m), run.lastMoment])], old = xs.slice();
  const shares = bounds.slice(1).map((m, i) => (old[m] - old[bounds[i]]) ** 0.3 * (run.moments[run.place(run.moments, m)]?.fold ? 0.3 : 1));
  const scale = old.at(-1) / shares.reduce((sum, share) => sum + share, 0);
  for (const [i, share] of shares.entries()) {
    const from = bounds[i], size = old[bounds[i + 1]] - old[from];
    for (let m = from + 1; m <= bounds[i + 1]; ++m) xs[m] = xs[from] + (size && (old[m] - old[from]) / size * share * scale);
  }
}
const TOP = 84;  // above the lanes: three rows for the labels of faults, and two for the numbers of moments
const measured = {width: 0, left: 0, laneHeight: 0};  // once for each drawing
const LANE_LEAST = 26;  // a lower lane has no room for its words
function measure() {
  // In a low window, the page scrolls instead.
  lanes.style.minHeight = TOP + outageHeight() + run.states.length * LANE_LEAST + leastHeightBelowNodes() + "px";
  measured.width = lanes.clientWidth;
  measured.left = run.rows.length > 1 || causes.story.length ? measured.width < 500 ? 76 : 130 : 54;
  const height = lanes.clientHeight - TOP - outageHeight(), count = run.states.length;
  const least = Math.min(height * (causes.isOfClients ? 0.3 : 0.55) / count, run.isOfProgram ? 36 : 70);
  const most = run.isOfProgram && switches.led ? least : causes.isOfClients ? 90 : Infinity;
  const wanted = Math.min(Math.max(least, (height - heightBelowNodes()) / count), most, (height - leastHeightBelowNodes()) / count);
  measured.laneHeight = Math.max(wanted, LANE_LEAST);
}
const outageHeight = () => (run.outages.length ? OUTAGE_ROW : 0) + latencyHeight();
const width = () => measured.width - measured.left - 12;
const pxOf = x => measured.left + (x - view.from) / (view.to - view.from) * width();
const px = m => pxOf(xs[m]);
function momentAt(x) {
  const wanted = view.from + (x - measured.left) / width() * (view.to - view.from);
  const low = Math.min(countWhile(xs, each => each < wanted), xs.length - 1);
  return low > 0 && wanted - xs[low - 1] < xs[low] - wanted ? low - 1 : low;
}
const margin = () => 1 + xs.at(-1) / 100;
function fittedView(from, to) {
  const edge = margin(), most = xs.at(-1) + edge, size = Math.min(Math.max(to - from, 0.5), most + edge);
  const begin = Math.min(Math.max(from, -edge), most - size);
  return {from: begin, to: begin + size};
}
function show(from, to) {
  view = fittedView(from, to);
  writeLinkSoon();
  draw();
}
// A place is a moment with a fraction. In contrast to `xs`, places mean the same with any switches and any filter.
// Beyond the ends of the run, one place is the width of the margin.
function placeAt(x) {
  const m = countWhile(xs, each => each <= x) - 1;
  if (m < 0 || m === run.lastMoment) return Math.max(m, 0) + (x - xs[Math.max(m, 0)]) / margin();
  return m + (x - xs[m]) / (xs[m + 1] - xs[m]);
}
function xOfPlace(place) {
  const m = Math.min(Math.max(Math.floor(place), 0), run.lastMoment);
  return xs[m] + (place - m) * (place < 0 || m === run.lastMoment ? margin() : xs[m + 1] - xs[m]);
}
const placesInView = () => [placeAt(view.from), placeAt(view.to)];
// After a change of a switch or of the filter: the same span of time stays in view.
function layOutAgain() {
  const places = placesInView();
  layOut();
  view = fittedView(...places.map(xOfPlace));
}
const showAll = () => show(-Infinity, Infinity);
function zoom(by, x = xs[cursor] >= view.from && xs[cursor] <= view.to ? px(cursor) : measured.left + width() / 2) {
  const at = view.from + (x - measured.left) / width() * (view.to - view.from);
  show(at - (at - view.from) * by, at + (view.to - at) * by);
}
// Leaves the page's address as it is, because browsers limit how often a page may change that.
function moveCursor(m) {
  cursor = Math.min(Math.max(m, 0), run.lastMoment);
  checkPlayer();
  hideTip();
  tell();
  dispatchEvent(new Event("cursor"));
}
function select(m, isFar = false) {
  moveCursor(m);  // first, because the tables decide how much room is left for the lanes
  const x = xs[cursor], size = view.to - view.from;
  if (isFar || x < view.from || x > view.to) show(x - size * 0.6, x + size * 0.4); else draw();
  writeLink();
}
// The switches at the top.
const switches = {led: false, beats: false, true: false};
const hasCauses = () => causes.moments.size + causes.operations.size + causes.context.size > 0;
const concernsChosenNode = (...nodes) => !$("only").value || nodes.includes(Number($("only").value));
const isShown = frame => (switches.led ? causes.frames.has(frame) : switches.beats || !frame.isRoutine) && concernsChosenNode(frame.from, frame.to);
function isLineShown(line) {
  if (line === found) return true;
  if (line.isMoment || !line.frame && !line.isFault && !concernsChosenNode(line.node, run.asked.get(line.operation)?.node)) return false;
  if (causes.operations.has(line.operation) || causes.context.has(line.operation)) return true;
  if (run.isOfProgram && (line.isChange || line.isFault)) return true;
  if (line.frame) return isShown(line.frame);
  if (run.asked.get(line.operation)?.isProbe || (line.isChange || line.isCommit) && line.m >= run.probeStart) return switches.beats && !switches.led;
  return !switches.led || (line.isFault ? [...causes.faults].some(fault => fault.m === line.m)
                                            : causes.moments.get(line.node)?.has(line.m));
}
// The next moment in this direction at which something is shown.
function step(by) {
  let i = run.place(run.lines, by > 0 ? cursor : cursor - 1) + (by > 0 ? 1 : 0);
  while (run.lines[i] && !isLineShown(run.lines[i])) i += by;
  if (run.lines[i]) select(run.lines[i].m);
}
function search(isNext) {
  const words = $("search").value.toLowerCase().split(/\s+/).filter(Boolean);
  if (!words.length) return false;
  const begin = run.place(run.lines, isNext ? cursor : cursor - 1) + 1;
  for (let k = 0; k < run.lines.length; ++k) {
    const line = run.lines[(begin + k) % run.lines.length], text = `${run.text(line)} ${line.synonyms ?? ""}`.toLowerCase();
    if (!words.every(word => text.includes(word))) continue;
    found = line;
    select(line.m);
    return true;
  }
  return false;
}
