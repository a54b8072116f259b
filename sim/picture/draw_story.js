// Draws what ties the time line to the story: the numbers of the moments, the times in which the network is broken, and
// bands for traffic that is too dense for arrows.
/* global run, measured, cursor, TOP, FIRST_LOSS, px, laneY, laneHeight, colour, label, fitted, setFont, currentMoment,
   namesOf, linksText, counted */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(drawMoments|drawOutages|drawTraffic|outagesOf)$"}] */

const OUTAGE_ROW = 20;
const MARKER = 16;  // the height of a moment's number, in pixels
const COLUMN = 12;  // pixels
const ARROWS_MOST = 30;  // that begin in three neighbouring columns

// Places the numbers of these moments in two rows, so that none covers another: {first, last, left, size, text, isUpper}.
// The lower row has single numbers, and always that of the current moment. A number without room there goes to the
// upper row, where neighbours that are too close become one range, such as "9–12".
function placeMarkers(c, moments, current) {
  const marker = (first, last = first) => {
    const text = first === last ? `${first.place + 1}` : `${first.place + 1}–${last.place + 1}`;
    return {first, last, text, left: px(first.m) - MARKER / 2, size: Math.max(MARKER, c.measureText(text).width + 4)};
  };
  const isBefore = (a, b) => !a || a.left + a.size + 2 <= b.left;
  const fixed = moments.includes(current) ? [marker(current)] : [], lower = [], upper = [];
  for (const moment of moments.filter(each => each !== current)) {
    const own = marker(moment), above = upper.at(-1), isFreeAbove = isBefore(above, own);
    const isFree = isBefore(lower.at(-1), own) && fixed.every(each => isBefore(each, own) || isBefore(own, each));
    if (isFree && (isFreeAbove || above.first === above.last)) lower.push(own);
    else if (isFreeAbove) upper.push(own);
    else upper[upper.length - 1] = marker(above.first, moment);
  }
  // A range grows to the right, but must not leave the canvas.
  upper.reduceRight((end, each) => (each.left = Math.min(each.left, end - each.size)) - 2, measured.width);
  return [...upper.map(each => ({...each, isUpper: true})), ...lower, ...fixed];
}

function drawMoments(c) {
  const current = currentMoment();
  const inView = run.moments.filter(each => px(each.m) >= measured.left - 1 && px(each.m) <= measured.width);
  c.save();
  c.textAlign = "center";
  setFont(c, "bold 10px");
  c.fillStyle = "#0002";
  for (const {m} of inView) c.fillRect(px(m), TOP - 4, 1, inView.length > 40 ? 6 : run.states.length * laneHeight() + 4);
  for (const {first, left, size, text, isUpper} of placeMarkers(c, inView, current)) {
    const top = TOP - 5 - MARKER - (isUpper ? MARKER + 2 : 0), isAtCursor = first === current && first.m === cursor;
    c.fillStyle = "#999";
    if (isUpper) c.fillRect(px(first.m), top + MARKER, 1, MARKER + 3);
    c.fillStyle = isAtCursor ? "#ffc933" : "#555";
    c.beginPath();
    c.roundRect(left, top, size, MARKER, MARKER / 2);
    c.fill();
    c.fillStyle = isAtCursor ? "#222" : "#fff";
    c.fillText(text, left + size / 2, top + 12);
  }
  c.restore();
}

// The spans in which the network is broken in one way: {from, to, network, text, isHealed}.
function outagesOf(run) {
  const pairs = names => linksText(names.map(name => name.match(/\d+/g).map(Number)));
  const textOf = ({groups, cut, clogged, unplugged}) => [groups.length && "partition " + groups.map(namesOf).join(" | "),
    cut.length && "cut " + pairs(cut), clogged.length && "clogged " + pairs(clogged),
    unplugged.length && "unplugged " + namesOf(unplugged)].filter(Boolean).join("; ");
  const networks = run.networks.filter((each, i) => each.m !== run.networks[i + 1]?.m), texts = networks.map(textOf);
  return networks.map((network, i) => ({from: network.m, to: networks[i + 1]?.m ?? run.lastMoment, network, text: texts[i],
                                        isHealed: texts[i + 1] === ""})).filter(each => each.text);
}

// A row below the lanes, and a dashed line between neighbouring lanes that a partition separates.
function drawOutages(c, top) {
  c.fillStyle = "#222";
  c.fillText("network", 4, top + 12);
  for (const [i, {from, to, network: {groups}, text, isHealed}] of run.outages.entries()) {
    const left = Math.max(px(from), measured.left), right = Math.min(px(to), measured.width);
    if (right < left) continue;
    c.fillStyle = "#f6cdd3";
    c.fillRect(left, top + 1, Math.max(right - left, 1), OUTAGE_ROW - 5);
    c.fillStyle = "#b3122b";
    const room = Math.min(run.outages[i + 1] ? px(run.outages[i + 1].from) : Infinity, measured.width) - right;
    // A narrow bar gets only the kind of its outage, which may reach beyond it.
    const isNarrow = right - left < 50, kind = text.split(" ")[0];
    if (!isNarrow) c.fillText(fitted(c, text, right - left - 6), left + 3, top + 12);
    else if (c.measureText(kind).width + 5 < right - left + room) c.fillText(kind, left + 1, top + 12);
    for (let node = 1; groups.length && node < run.states.length; ++node) {
      if (groups.some(group => group.includes(node - 1) && group.includes(node))) continue;
      for (let x = left; x < right - 3; x += 9) c.fillRect(x, laneY(node) - laneHeight() / 2, 5, 1.5);
    }
    if (isNarrow || !isHealed || px(to) > measured.width) continue;
    c.fillStyle = "#2c7a4b";
    c.fillRect(right, top + 1, 2, OUTAGE_ROW - 5);
    if (room > 14) c.fillText(room > 44 ? "healed" : "✓", right + 4, top + 12);
  }
}

// Draws bands where these frames are dense. Returns the frames that are left for arrows.
function drawTraffic(c, frames) {
  const columns = Array.from({length: Math.ceil(measured.width / COLUMN) + 1}, () => []);
  for (const frame of frames) columns[Math.max(0, Math.floor(px(frame.sent) / COLUMN))]?.push(frame);
  const isDense = i => (columns[i - 1]?.length ?? 0) + columns[i]?.length + (columns[i + 1]?.length ?? 0) > ARROWS_MOST;
  const bands = [], sparse = [];
  for (const [i, column] of columns.entries()) {
    // A short gap in a band would only flicker.
    const isGap = isDense(i - 1) && isDense(i + 1);
    if (!isGap && !(column.length && (isDense(i) || isDense(i - 1) || isDense(i + 1)))) {
      for (const frame of column) sparse.push(frame);
      continue;
    }
    const near = columns.slice(Math.max(0, i - 3), i + 4).flat(), nodes = new Set(), latest = column.at(-1) ?? near[0];
    for (const frame of near) nodes.add(frame.from).add(frame.fate >= FIRST_LOSS ? frame.from : frame.to);
    const top = laneY(Math.min(...nodes)), bottom = laneY(Math.max(...nodes));
    if (bands.at(-1)?.end !== i) bands.push({begin: i, count: 0, y: top + laneHeight() / 2});
    Object.assign(bands.at(-1), {end: i + 1, count: bands.at(-1).count + column.length});
    c.fillStyle = colour(run.stateAt(latest.from, latest.sent).term) + "26";
    c.globalCompositeOperation = "destination-over";
    c.fillRect(i * COLUMN, top - 10, COLUMN, bottom - top + 20);
    c.globalCompositeOperation = "source-over";
  }
  for (const {begin, end, count, y} of bands) {
    const text = counted(count, "message"), spare = (end - begin) * COLUMN - c.measureText(text).width;
    if (spare > 0) label(c, text, begin * COLUMN + spare / 2, y - 4, "#555");
  }
  return sparse;
}
