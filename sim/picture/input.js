// Mouse, fingers and keys.

function frameAt(x, y, least = 6) {
  let best = null;
  for (const frame of arrows) {
    const [x1, y1] = departureOf(frame), x2 = px(frame.end < 0 ? run.lastMoment : frame.end), y2 = laneY(frame.to);
    const part = Math.min(1, Math.max(0, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / ((x2 - x1) ** 2 + (y2 - y1) ** 2 || 1)));
    const away = Math.hypot(x1 + part * (x2 - x1) - x, y1 + part * (y2 - y1) - y);
    if (away < least) [best, least] = [frame, away];
  }
  return best;
}
function frameTip(frame) {
  const end = !frame.fate && !run.isKnown(frame.to, frame.sent) ? "its receiver was not recorded" : frame.end < 0 ? "has not arrived"
      : `${frame.fate === ARRIVED ? "arrived" + run.queueText(frame) : FATES[frame.fate]}, ${run.seconds(frame.end)}`;
  return `n${frame.from} → n${frame.to} ${run.words(frame)}\nsent ${run.seconds(frame.sent)}; ${end}`;
}
function itemTip({text, start, end, operation}) {
  if (start === undefined) return text;
  return `${text}\n${operation ? whoAndWhere(operation) + ", " : ""}${run.seconds(start)}${end > start ? " to " + run.seconds(end) : ""}`;
}
function scrollRows(by) {
  rowsShown.first += by;
  draw();
}
const hideTip = () => { $("tip").style.display = "none"; };
// Says what is at the pointer, beside the pointer and inside the window.
function showTip({offsetX: x, offsetY: y, clientX, clientY}, frame) {
  const item = rowsShown.boxes.find(box => box.low - 2 <= x && x <= box.high + 2 && box.y <= y && y < box.y + LINE)?.item;
  const tip = $("tip"), text = frame ? frameTip(frame) : item ? itemTip(item) : latencyTip(x, y);
  if (!text) return hideTip();
  tip.textContent = text;
  Object.assign(tip.style, {display: "block", left: "0"});
  tip.style.left = Math.max(0, Math.min(clientX + 14, document.documentElement.clientWidth - tip.offsetWidth)) + "px";
  tip.style.top = Math.min(clientY + 14, innerHeight - tip.offsetHeight) + "px";
}
function hover(event) {
  const frame = frameAt(event.offsetX, event.offsetY);
  if (frame !== hovered) { hovered = frame; draw(); }
  showTip(event, frame);
}
function showWithSwitches() {
  layOutAgain();
  tell();
  draw();
  writeLink();
}
function listen() {
  let drag = null;
  const fingers = new Map();  // the x of each pointer that is down
  const spread = () => Math.max(Math.max(...fingers.values()) - Math.min(...fingers.values()), 10);
  lanes.onpointerdown = event => {
    fingers.set(event.pointerId, event.offsetX);
    drag = fingers.size > 1 ? null : {x: event.offsetX, view, hasMoved: false};
    lanes.setPointerCapture(event.pointerId);
  };
  lanes.onpointermove = event => {
    if (fingers.size > 1) {
      const before = spread();
      fingers.set(event.pointerId, event.offsetX);
      return zoom(before / spread(), Math.min(...fingers.values()) + spread() / 2);
    }
    if (!drag) return hover(event);
    fingers.set(event.pointerId, event.offsetX);
    if (Math.abs(event.offsetX - drag.x) > 3) drag.hasMoved = true;
    const by = (drag.x - event.offsetX) / width() * (drag.view.to - drag.view.from);
    if (drag.hasMoved) show(drag.view.from + by, drag.view.to + by);
  };
  lanes.onpointercancel = event => {
    fingers.delete(event.pointerId);
    drag = null;
  };
  lanes.onpointerup = event => {
    const isTap = drag && !drag.hasMoved;
    lanes.onpointercancel(event);
    if (!isTap) return;
    if (rowsShown.isCut && event.offsetY > lanes.clientHeight - LINE) return scrollRows(rowsShown.isAtEnd ? -Infinity : rowsShown.count);
    hovered = frameAt(event.offsetX, event.offsetY, event.pointerType === "touch" ? 14 : 6);
    select(hovered?.end >= 0 ? hovered.end : momentAt(event.offsetX));
    showTip(event, hovered);
  };
  // A finger leaves with each tap, so its tip stays until the next touch.
  lanes.onpointerleave = event => { if (event.pointerType !== "touch") hideTip(); };
  onpointerdown = hideTip;
  lanes.onwheel = event => {
    event.preventDefault();
    if (event.offsetX < measured.left) return scrollRows(Math.sign(event.deltaY));
    zoom(Math.exp(event.deltaY * 0.0015), event.offsetX);
  };
  const jump = event => {
    const x = event.offsetX / map.clientWidth * xs.at(-1), size = view.to - view.from;
    if (event.buttons) show(x - size / 2, x + size / 2);
  };
  map.onpointerdown = map.onpointermove = jump;
  $("search").onkeydown = event => {
    event.stopPropagation();
    if (event.key === "Enter") $("search").classList.toggle("unmatched", !search(true) && $("search").value.trim() !== "");
    if (event.key === "Escape") $("search").blur();
  };
  $("search").oninput = () => $("search").classList.remove("unmatched");
  // The filter keeps the keys only if the reader has come to it with the keyboard.
  let isFilterClicked = false;
  $("only").onpointerdown = () => { isFilterClicked = true; };
  $("only").onblur = () => { isFilterClicked = false; };
  const advance = by => switches.led ? step(by) : stepMoment(by);
  const keys = {
    ArrowRight: event => event.shiftKey ? show(view.from + (view.to - view.from) / 4, view.to + (view.to - view.from) / 4) : advance(1),
    ArrowLeft: event => event.shiftKey ? show(view.from - (view.to - view.from) / 4, view.to - (view.to - view.from) / 4) : advance(-1),
    ArrowUp: () => stepMoment(-1), ArrowDown: () => stepMoment(1), ",": () => step(-1), ".": () => step(1),
    PageUp: () => scrollRows(-1), PageDown: () => scrollRows(1),
    "+": () => zoom(0.7), "=": () => zoom(0.7), "-": () => zoom(1.4),
    "0": showAll, " ": togglePlayer,
    v: () => showEnd(), n: () => search(true), "/": () => $("search").focus(),
    p: () => $("led").click(), h: () => $("beats").click(), t: () => $("true").click(),
    "?": () => { $("help").hidden = !$("help").hidden; $("help").focus(); }, Escape: () => { $("help").hidden = true; },
  };
  onkeydown = event => {
    if (event.ctrlKey || event.metaKey || event.altKey || !keys[event.key]) return;
    if (event.target === $("only") && isFilterClicked) $("only").blur();
    else if (event.target.matches?.("textarea, select, input[type=range]")) return;
    if (event.key === " " && event.target.matches?.("button, input, summary")) return;  // the key presses that control
    // Where the help or the page scrolls, these keys are the browser's.
    if (/^(Arrow(Up|Down)|Page(Up|Down))$/.test(event.key) && (!$("help").hidden || matchMedia("(max-width: 900px)").matches)) return;
    event.preventDefault();
    keys[event.key](event);
  };
  for (const button of $("stepper").querySelectorAll("button")) button.onclick = () => keys[button.dataset.key]();
  // After a click, the space bar must not press the same control again.
  $("viewer").onclick = event => event.detail && event.target.matches("button, summary, [type=checkbox]") && event.target.blur();
  $("store").ontoggle = () => select(cursor);
  $("only").onchange = showWithSwitches;
  $("go").onclick = keys.v;
  $("ask").onclick = keys["?"];
  $("help").onclick = keys.Escape;
  for (const name in switches) {
    $(name).onchange = () => {
      switches[name] = $(name).checked;
      if (name === "led") endPlaying();  // this switch decides where the playing ends
      showWithSwitches();
    };
  }
  onresize = draw;
  onhashchange = () => openLink(location.hash);
}
function showEnd() {
  // A failure without causes is a standstill. Its last messages show what repeats, and a fault may have begun it.
  const repeats = run.violation ? Math.min(run.frames.filter(isShown).at(-30)?.sent ?? 0, startOfStandstill(run)) : 0;
  const from = xs[hasCauses() ? causes.first : repeats], to = xs[causes.last], edge = (to - from) * 0.04 + 0.5;
  show(Math.min(from - edge, to - 20), to + edge);
  select(causes.focus ?? causes.last);
}
function openRun(data) {
  run = new Run(data);
  run.bands = run.states.map((_, node) => bandsOf(node));
  run.commitPeaks = commitPeaksOf(run);
  causes = run.isOfProgram ? findProgramCauses(run) : findCauses(run);
  run.rows = rowsOf(run, causes.story);
  cursor = rowsShown.first = 0;
  hovered = found = null;
  run.outages = outagesOf(run);
  run.members = membersOfLeaders(run);
  run.keepsQuorum = keepsQuorum(run);
  run.moments = momentsOf(run);
  foldRepetitions(run.moments);
  describeResult();
  tellStory();
  layOut();
  listen();
  if (run.violation || run.isOfProgram) {
    run.opening = causes.focus;
    return showEnd();
  }
  view = fittedView(-Infinity, Infinity);
  const telling = tellingMoment(run.moments);
  telling.fold?.open();
  select(run.opening = telling.m);
}
