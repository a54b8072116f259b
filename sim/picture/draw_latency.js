// Plots the clients' latency, successes and outages, and gives the figures of the time under the pointer.
/* global run, measured, pxAtTime, clockText, setFont, withUnit, latenciesText, outageText */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(latencyHeight|drawLatency|latencyTip)$"}] */

const LATENCY_ROW = 78, LATENCY_LEGEND = 25;  // pixels
const LATENCY_LINES = [["max", "#b3541e", 1], ["p99", "#8a56b0", 1.5], ["p50", "#1d4f91", 2]];  // with colour and width
const SCALE_STEPS_MOST = 3;
const latencyRow = {top: 0};  // as last drawn
const latencyHeight = () => run.story.slices.length ? LATENCY_ROW : 0;

// The powers of ten that the scale names, in microseconds. The first and the last enclose these slices' latencies.
function latencyScale(slices) {
  const low = Math.floor(Math.log10(Math.max(1, Math.min(...slices.map(each => each.p50.time)))));
  const decades = Math.max(1, Math.ceil(Math.log10(Math.max(1, ...slices.map(each => each.max.time)))) - low);
  const step = Math.ceil(decades / SCALE_STEPS_MOST);
  return Array.from({length: Math.ceil(decades / step) + 1}, (_, i) => 10 ** (low + i * step));
}

// The parts of a slice that no outage covers.
function outsideOutages(slice) {
  const parts = [];
  let from = slice.from;
  for (const outage of run.story.outages.filter(each => each.to > slice.from && each.from < slice.to)) {
    parts.push({from, to: outage.from});
    from = outage.to;
  }
  return [...parts, {from, to: slice.to}].filter(part => part.from < part.to);
}

// The figures of the whole run, in the colours of their lines.
function drawLatencyLegend(c, y) {
  const {clients} = run.story;
  const lines = clients.max.time ? LATENCY_LINES.map(([name, paint]) => [`${name} ${withUnit(clients[name].text)}`, paint]).reverse() : [];
  let x = 4;
  for (const [text, paint] of [["latency", "#222"], ...lines, [`${clients.share} succeeded`, "#2c7a4b"]]) {
    if (x + c.measureText(text).width > measured.width) return;
    c.fillStyle = paint;
    c.fillText(text, x, y);
    x += c.measureText(text).width + 10;
  }
}

// The scale is logarithmic, so that a slow time does not flatten all others.
function drawLatency(c, top) {
  const {slices, outages} = run.story, timed = slices.filter(each => each.measured), scale = timed.length ? latencyScale(timed) : [];
  const bottom = top + LATENCY_ROW - 5, height = LATENCY_ROW - 5 - LATENCY_LEGEND, most = Math.max(1, ...slices.map(each => each.successes));
  const yOf = time => bottom - height * Math.log(Math.max(time / scale[0], 1)) / Math.log(scale.at(-1) / scale[0]);
  const fill = (paint, {from, to}, y, tall) => {
    const left = Math.max(pxAtTime(from), measured.left), right = pxAtTime(to);
    c.fillStyle = paint;
    if (right >= left) c.fillRect(left, y, Math.max(right - left, 1), tall);
  };
  const parts = timed.flatMap(slice => outsideOutages(slice).map(part => [slice, part]));
  latencyRow.top = top;
  for (const each of outages) fill("#f6cdd3", each, bottom - height, height);
  for (const [{successes}, part] of parts) fill("#cfe8d8", part, bottom - height * successes / most, height * successes / most);
  setFont(c, "10px");
  for (const time of scale) {
    const text = time < 1e3 ? `${time} µs` : time < 1e6 ? `${time / 1e3} ms` : `${time / 1e6} s`;
    c.fillStyle = "#0002";
    c.fillRect(measured.left, yOf(time), measured.width, 0.5);
    c.fillStyle = "#666";
    c.fillText(text, measured.left - c.measureText(text).width - 4, yOf(time) + 3);
  }
  setFont(c, "11px");
  for (const [name, paint, thick] of LATENCY_LINES) {
    for (const [slice, part] of parts) fill(paint, part, yOf(slice[name].time) - thick / 2, thick);
  }
  drawLatencyLegend(c, top + 16);
}

// Undefined unless the point is in the plot.
function latencyTip(x, y) {
  if (y < latencyRow.top || y >= latencyRow.top + latencyHeight() || x < measured.left) return undefined;
  const isAt = ({from, to}) => pxAtTime(from) <= x && x <= pxAtTime(to);
  const outage = run.story.outages.find(isAt), slice = run.story.slices.find(isAt);
  return [outage && `Outage from ${clockText(outage.from)}: ${outageText(run, outage)}`,
          slice && `${clockText(slice.from)} to ${clockText(slice.to)}: ${slice.successes.toLocaleString("en")} succeeded`,
          slice?.measured && `Latency: ${latenciesText(slice)}`].filter(Boolean).join("\n");
}
