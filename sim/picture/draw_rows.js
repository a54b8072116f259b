// Draws the part of a picture below the nodes' lanes: the time axis, the witnesses (the operations that show the
// violation), and the rows of rows.js.
/* global run, causes, switches, xs, view, measured, px, width, laneY, countWhile, withAnswer */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(drawBelowNodes|heightBelowNodes|leastHeightBelowNodes)$"}] */

const LOOKS = {done: "#b5dcc3", failed: "#d9d9d9", unknown: "#f3d98f", open: "#e6e6f0", mark: "#f6cdd3", change: "#555", lease: "#c5ddf2",
               holds: "#c9b0e4", waits: "#ece4f5", watcher: "#bfe5e5", missed: "#ffd54d"};
const AXIS = 24, WITNESS = 42, LINE = 17, FAULT_RED = "#c4001d", WITNESS_BLUE = "#1d4f91";
const rowsShown = {first: 0, count: 0, boxes: []};  // boxes: for tooltips

const witnessColour = operation => operation === causes.operations.values().next().value ? FAULT_RED : WITNESS_BLUE;
// Letters, because the moments have numbers.
const witnessLetter = operation => String.fromCharCode(65 + causes.story.indexOf(operation));
const setFont = (c, style) => { c.font = style + " system-ui, sans-serif"; };

function heightBelowNodes() {
  return AXIS + causes.story.length * WITNESS + run.rows.reduce((sum, row) => sum + Math.min(row.items.length, 4) * LINE + 5, 16);
}
// With room for one row, and for the line that tells of the others.
function leastHeightBelowNodes() {
  return AXIS + causes.story.length * WITNESS + (run.rows.length ? 2 * LINE + 5 : 0) + (run.rows.length > 1 ? 16 : 0);
}
function fitted(c, text, most) {
  let shown = text;
  for (let size; (size = c.measureText(shown).width) > most && shown.length > 1;) {
    const kept = Math.max(0, Math.floor(shown.length * most / size) - 2), tail = Math.floor(kept / 3);
    shown = text.slice(0, kept - tail) + "…" + text.slice(text.length - tail);
  }
  return shown;
}
function drawBadge(c, operation, x, y) {
  c.save();
  c.fillStyle = witnessColour(operation);
  c.beginPath();
  c.arc(x, y, 8, 0, 7);
  c.fill();
  c.fillStyle = "#fff";
  c.textAlign = "center";
  setFont(c, "bold 11px");
  c.fillText(witnessLetter(operation), x, y + 4);
  c.restore();
}

// The time axis is not linear, so ticks cannot be evenly spaced. Each section of the axis gets one tick, at the time
// within that section that has the fewest decimal digits.
function drawAxis(c, top) {
  const between = (from, to, value) => {
    const next = Math.min(countWhile(from, each => each < value), from.length - 1), last = Math.max(next - 1, 0);
    return to[last] + (to[next] - to[last]) * Math.min(1, Math.max(0, (value - from[last]) / (from[next] - from[last] || 1)));
  };
  const scale = (view.to - view.from) / width(), timeAt = x => between(xs, run.times, view.from + (x - measured.left) * scale);
  c.fillStyle = "#666";
  setFont(c, "10px");
  (switches.true ? ["time"] : ["time, not", "to scale"]).forEach((text, i) => c.fillText(text, 4, top + 11 + i * 10));
  setFont(c, "11px");
  c.fillRect(measured.left, top, width(), 1);
  for (let x = measured.left; x < measured.width - 90; x += 110) {
    const from = timeAt(x), to = timeAt(x + 50), digits = [0, 1, 2, 3, 4, 5, 6].find(n => to - to % 10 ** (6 - n) > from);
    if (digits === undefined) continue;
    const time = to - to % 10 ** (6 - digits), at = measured.left + (between(run.times, xs, time) - view.from) / scale;
    const text = (time / 1e6).toFixed(digits) + " s";
    c.fillRect(at, top, 1, 5);
    c.fillText(text, Math.max(at - c.measureText(text).width / 2, 56), top + 16);
  }
}

function drawWitness(c, operation, top) {
  const paint = witnessColour(operation), right = measured.width - 8;
  const from = Math.max(px(operation.start), measured.left), to = Math.min(px(run.endOf(operation)), right);
  c.fillStyle = paint + "12";
  c.fillRect(0, top, measured.width, WITNESS - 2);
  drawBadge(c, operation, 13, top + 20);
  c.fillStyle = paint;
  setFont(c, "11px");
  c.fillText(fitted(c, operation.who, measured.left - 28), 25, top + 24);
  if (from <= to) c.fillRect(from, top + 2, Math.max(to - from, 3), 6);
  if (from <= to && operation.node >= 0) drawBadge(c, operation, from, laneY(operation.node));
  const asked = (operation.node < 0 ? "" : `at n${operation.node}: `) + fitted(c, operation.text, width() * 0.5);
  const lines = [[withAnswer({...operation, text: asked}), "12px", "#222"], [operation.role ?? "", "bold 12px", paint]];
  for (const [i, [whole, style, ink]] of lines.entries()) {
    setFont(c, style);
    const text = fitted(c, whole, width());
    c.fillStyle = ink;
    c.fillText(text, Math.min(from, right - c.measureText(text).width), top + 21 + i * 14);
  }
  setFont(c, "11px");
}

// Puts each item on the first line that has room for the item and its text. Items that fit nowhere go on one extra
// line, without their text.
function placeItems(c, items, linesMost) {
  const lines = [], right = measured.width - 4, isWitness = item => causes.story.includes(item.operation);
  const isCrowded = items.length > 60, placed = [], bare = [];
  const isLong = item => ["lease", "holds", "watcher", "missed"].includes(item.look);
  const rank = item => isLong(item) ? 0 : isWitness(item) ? 1 : item.look === "mark" ? 2 : 3;
  for (const item of items.sort((a, b) => rank(a) - rank(b) || b.start - a.start)) {
    const from = Math.max(px(item.start), measured.left), to = Math.max(Math.min(px(run.endOf(item)), right), from + 2);
    const place = words => {
      const text = fitted(c, words, Math.max(to - from - 24, Math.min(380, width() - 24))), size = c.measureText(text).width + (isWitness(item) ? 24 : 6);
      const x = from + size < right ? from : Math.max(from - size, measured.left);
      const box = {item, from, to, text, x, low: x, high: Math.max(to, x + size)};
      box.line = [...lines, []].findIndex(line => line.every(other => other.high <= box.low || box.high <= other.low));
      if (box.line >= linesMost && !isWitness(item)) return false;
      lines[box.line] = [...lines[box.line] ?? [], box];
      return placed.push(box);
    };
    // The text of a witness is in its own row above, so its letter is enough here.
    const isRepeated = isWitness(item) && item.text.endsWith(withAnswer(item.operation));
    const words = isRepeated ? " " : items.length > 12 && !isWitness(item) ? item.brief ?? item.text : item.text;
    if (isCrowded && to - from < 50 && !isWitness(item) && !item.brief || !place(words)) bare.push({item, from, to, low: from, high: to});
  }
  for (const box of bare) box.line = lines.length;
  return {boxes: [...placed, ...bare], height: (lines.length + Math.sign(bare.length)) * LINE + 5};
}

function drawRow(c, row, boxes, top) {
  c.fillStyle = "#e4e4e0";
  c.fillRect(0, top, measured.width, 1);
  c.fillStyle = "#222";
  c.fillText(fitted(c, row.name, measured.left - 8), 6, top + 15);
  rowsShown.boxes.push({low: 0, high: measured.left, y: top + 4, item: {text: row.title ?? row.name}});
  for (const box of boxes) {
    const {item, from, to, x, text} = box, y = box.y = top + 4 + box.line * LINE, isWitness = causes.story.includes(item.operation);
    rowsShown.boxes.push(box);
    c.fillStyle = LOOKS[item.look];
    c.fillRect(from, y, to - from, LINE - 3);
    if (item.look === "missed") c.fillRect(box.low, y, box.high - box.low, LINE - 3);
    if (!text) continue;
    if (isWitness) drawBadge(c, item.operation, x + 11, y + 7);
    c.fillStyle = isWitness ? witnessColour(item.operation) : "#222";
    c.fillText(text, x + (isWitness ? 22 : 4), y + 11);
  }
}

function drawBelowNodes(c, top, bottom) {
  drawAxis(c, top);
  causes.story.forEach((operation, i) => drawWitness(c, operation, top + AXIS + i * WITNESS));
  const isInView = item => xs[item.start] <= view.to && xs[run.endOf(item)] >= view.from;
  const rows = run.rows.map(row => ({...row, items: row.items.filter(isInView)})).filter(row => row.items.length);
  let y = top + AXIS + causes.story.length * WITNESS;
  const linesMost = Math.min(4, Math.max(2, Math.floor((bottom - y) / rows.length / LINE) + 1));
  Object.assign(rowsShown, {first: Math.max(0, Math.min(rowsShown.first, rows.length - 1)), count: 0, boxes: []});
  for (const row of rows.slice(rowsShown.first)) {
    const {boxes, height} = placeItems(c, row.items, Math.max(linesMost, row.linesLeast ?? 0));
    if (y + height > bottom - 14 && rowsShown.count) break;
    drawRow(c, row, boxes, y);
    y += height;
    ++rowsShown.count;
  }
  c.fillStyle = "#777";
  Object.assign(rowsShown, {isCut: rowsShown.count < rows.length, isAtEnd: rowsShown.first + rowsShown.count >= rows.length});
  if (rowsShown.isCut) c.fillText(`${rowsShown.count} of ${rows.length} rows; Page Down, or a click here, shows more`, 6, bottom - 4);
}
