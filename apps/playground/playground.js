// A click appends a step to the scenario's text, and the whole text runs again. Runs are deterministic, so the past stays as
// it was, and the command line gives the same hash for this text.

const PATIENCE = 60;  // seconds for one run
const AFTERMATH = 3000;  // a run lasts at least so many milliseconds after a click
const FREE_PLAY = `version = 1
name = "playground"
seed = 1
duration = "6s"

[cluster]
nodes = 5
spares = 1
preformed = true

[network]
delay = { distribution = "exponential", min = "5ms", mean = "10ms" }

[[clients]]
count = 2
rate = "2/s"
`;

// What is shown: the scenario's text, the time of the next click in milliseconds, and the place of its story, if any.
let shown = null;
const earlier = [];

// --- The simulator ---

const program = URL.createObjectURL(new Blob([$("simulator").textContent], {type: "text/javascript"}));

function simulate(text) {
  const worker = new Worker(program);
  return new Promise((resolve, reject) => {
    worker.onmessage = ({data}) => data.startsWith("error: ") ? reject(data.slice(7)) : resolve(JSON.parse(data));
    worker.onerror = event => reject("the simulator cannot start in this browser: " + event.message);
    setTimeout(() => reject(`the run took more than ${PATIENCE} s. Shorten it, or save it and use vesper-sim.`), PATIENCE * 1000);
    worker.postMessage(text);
  }).finally(() => worker.terminate());
}
function report(text, isBad = false) {
  $("status").textContent = text;
  $("status").className = isBad ? "bad" : "";
}
function markLine(number) {
  const lines = $("text").value.split("\n"), end = lines.slice(0, number).join("\n").length;
  $("text").setSelectionRange(end - (lines[number - 1]?.length ?? 0), end);
  $("text").focus();
}
// Runs `next.text`, and shows it if it is valid.
async function play(next) {
  if ($("play").className === "busy") return;
  $("play").className = "busy";
  $("text").value = next.text;
  report("running ...");
  try {
    const result = await simulate(next.text), now = Math.min(next.now, result.milliseconds);
    if (next === earlier.at(-1)) earlier.pop(); else if (shown && next !== shown) earlier.push(shown);
    shown = {...next};
    $("time").max = result.milliseconds;
    openRun({...result.run, nodes: result.machines, isFutureOpen: true});
    if (next.now === undefined) select(run.moments[0].m); else if (!run.violation) goTo(now);
    $("text").scrollTop = next.now === undefined ? 0 : $("text").scrollHeight;
    report([`vesper-sim run playground.toml repeats this run: hash=${run.hash}`, run.idle && `Note: ${run.idle}`,
            ...result.warnings].filter(Boolean).join("\n"));
  } catch (error) {
    report(String(error), true);
    const line = /^scenario:(\d+):/.exec(error)?.[1];
    if (line) markLine(Number(line));
  }
  $("play").className = "";
}

// --- Steps and stories ---

function withStep(text, at, step) {
  const keys = Object.entries({at: at + "ms", ...step}).map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`);
  return `${text.trimEnd()}\n\n[[step]]\n${keys.join("")}`;
}
const openStory = story => play(STORIES[story] ? {text: STORIES[story].text, story} : {text: FREE_PLAY, now: 2000});

// A story without its description, and without the tables from its first step after this time on. A click changes the
// future, so these would no longer be true. The steps of a story are in the order of their times, in milliseconds.
function storyUntil(text, now) {
  const tables = text.replace(/^description = """[^]*?"""\n/m, "").split(/\n\n(?=(?:#.*\n)*\[)/);
  const later = tables.findIndex(table => /^at = "(\d+)ms"/m.exec(table)?.[1] > now);
  return tables.slice(0, later < 0 ? undefined : later).join("\n\n");
}
function choose(action) {
  let text = $("text").value;
  if (text === STORIES[shown.story]?.text) text = storyUntil(text, shown.now);
  const end = shown.now + AFTERMATH;
  if (end > Number($("time").max)) text = text.replace(/^duration *=.*/m, `duration = "${end}ms"`);
  return play({text: withStep(text, shown.now, action.step), now: shown.now});
}
function refresh() {
  $("story").selectedIndex = shown.story ?? STORIES.length;
  $("time").value = shown.now;
  $("clock").textContent = `at ${(shown.now / 1000).toFixed(3)} s`;
  drawCluster(choose);
}
function goTo(milliseconds) {
  select(run.momentAtTime(milliseconds * 1000));
  shown.now = milliseconds;
  refresh();
}

// Each move of the cursor draws the ring anew, which would swallow a click on a node or close its menu.
$("ring").addEventListener("pointerdown", endPlaying);
addEventListener("cursor", () => {
  shown.now = Math.ceil(run.times[cursor] / 1000);
  refresh();
});
$("story").append(...STORIES.map((story, i) => new Option(`${i + 1}. ${story.name}`)), new Option("Free play"));
$("story").onchange = () => {
  $("story").blur();  // the arrow keys then move through the moments
  openStory($("story").selectedIndex);
};
$("time").oninput = () => goTo(Number($("time").value));
$("run").onclick = () => play({text: $("text").value, now: shown?.now ?? 0});
$("text").onkeydown = event => { if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) $("run").click(); };
$("undo").onclick = () => play($("text").value === shown.text && earlier.at(-1) || shown);
$("save").onclick = () => Object.assign(document.createElement("a"), {
  href: "data:application/toml," + encodeURIComponent($("text").value), download: "playground.toml"}).click();
const started = openStory(0);
