// Draws what ties the time line to the story: the numbers of the moments, the times in which the network is broken, and
// bands for traffic that is too dense for arrows.
/* global run, measured, cursor, TOP, FIRST_LOSS, px, laneY, laneHeight, colour, label, fitted, setFont, currentMoment,
   namesOf, linksText, counted */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(drawMoments|drawOutages|drawTraffic|outagesOf)$"}] */

const OUTAGE_ROW = 20;
const COLUMN = 12;  // pixels
const ARROWS_MOST = 30;  // that begin in three neighbouring columns

// A number that would cover another one moves to the right, as long as it stays near its place.
function drawMoments(c) {
  const current = currentMoment(), y = TOP - 13;
  const inView = run.moments.filter(each => px(each.m) >= measured.left - 1 && px(each.m) <= measured.width);
  let free = 0;
  c.save();
  c.textAlign = "center";
  setFont(c, "bold 10px");
  for (const moment of [...inView.filter(each => each !== current), ...inView.filter(each => each === current)]) {
    const at = px(moment.m), isCurrent = moment === current, x = isCurrent ? at : Math.max(at, free);
    c.fillStyle = "#0002";
    c.fillRect(at, TOP - 4, 1, inView.length > 40 ? 6 : run.states.length * laneHeight() + 4);
    const isCovered = inView.includes(current) && Math.abs(x - px(current.m)) < 15;
    if (!isCurrent && (x - at > 9 || isCovered || moment.fold && inView.length > 40)) continue;
    free = x + 17;
    c.fillStyle = isCurrent && moment.m === cursor ? "#ffc933" : "#555";
    c.beginPath();
    c.arc(x, y, moment.place < 99 ? 8 : 11, 0, 7);
    c.fill();
    c.fillStyle = isCurrent && moment.m === cursor ? "#222" : "#fff";
    c.fillText(moment.place + 1, x, y + 4);
  }
  c.restore();
}

// The spans in which the network is broken in one way: {from, to, network, text, isHealed}.
function outagesOf(run) {
  const pairs = names => linksText(names.map(name => name.match(/\d+/g).map(Number)));
  const textOf = ({groups, cut, clogged}) => [groups.length && "partition " + groups.map(namesOf).join(" | "),
    cut.length && "cut " + pairs(cut), clogged.length && "clogged " + pairs(clogged)].filter(Boolean).join("; ");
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
    if (right - left > 30) c.fillText(fitted(c, text, right - left - 6), left + 3, top + 12);
    for (let node = 1; groups.length && node < run.states.length; ++node) {
      if (groups.some(group => group.includes(node - 1) && group.includes(node))) continue;
      for (let x = left; x < right - 3; x += 9) c.fillRect(x, laneY(node) - laneHeight() / 2, 5, 1.5);
    }
    if (!isHealed || px(to) > measured.width) continue;
    const room = Math.min(run.outages[i + 1] ? px(run.outages[i + 1].from) : Infinity, measured.width) - right;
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
