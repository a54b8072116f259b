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

// What is shown: the scenario's text, the time of the next click in milliseconds, and the story and its scene, if any.
let shown = null;
const earlier = [];
const sceneNow = () => STORIES[shown.story]?.scene[shown.scene];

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
    if (!run.violation) goTo(now);
    $("text").scrollTop = $("text").scrollHeight;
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
// A scene asks for a click on a node or a link (`step`), or its `button` adds steps of clients.
const withScene = (text, scene) => scene.step ? withStep(text, scene.at, scene.step) : text + (scene.adds ?? "");
function openScene(story, scene) {
  if (!STORIES[story]) return play({text: FREE_PLAY, now: 2000});
  const {start, scene: scenes} = STORIES[story];
  if (scene === scenes.length) return openScene(story + 1, 0);
  const text = scenes.slice(0, scene).reduce(withScene, start);
  return play({text, now: scenes[scene].at, story, scene});
}
const nextScene = () => openScene(shown.story, shown.scene + 1);
const isWanted = action => JSON.stringify(action.step) === JSON.stringify(sceneNow()?.step);

// Any click that the story did not ask for leaves the story.
function choose(action) {
  if (isWanted(action) && $("text").value === shown.text) return nextScene();
  let text = $("text").value;
  const end = shown.now + AFTERMATH;
  if (end > Number($("time").max)) text = text.replace(/^duration *=.*/m, `duration = "${end}ms"`);
  return play({text: withStep(text, shown.now, action.step), now: shown.now});
}
function taskOf(scene) {
  if (!scene?.step) return "";
  if (isWanted(HEAL)) return `Click "${HEAL.label}".`;
  const target = targets().find(each => each.actions.some(isWanted));
  return target ? `Click ${target.name}, then "${target.actions.find(isWanted).label}".` : `Go back to ${scene.at} ms.`;
}
function refresh() {
  const scene = sceneNow(), count = STORIES[shown.story]?.scene.length;
  $("story").selectedIndex = shown.story ?? STORIES.length;
  $("says").textContent = scene?.text ?? `This is vesper's production code in a simulated world. Choose a time with the slider
    or in the picture, then click a node or a link. Each click becomes a step in the text below, which you can also edit.`;
  $("task").textContent = taskOf(scene);
  $("count").textContent = scene ? `${shown.scene + 1} of ${count}` : "";
  $("next").textContent = scene?.step ? "Do it for me" : shown.scene + 1 < count ? scene.button ?? "Next"
      : STORIES[shown.story + 1] ? "Next story" : "Play freely";
  $("next").hidden = !scene;
  $("back").hidden = !shown.scene;
  $("time").value = shown.now;
  $("clock").textContent = `at ${(shown.now / 1000).toFixed(3)} s`;
  drawCluster(isWanted, choose);
}
function goTo(milliseconds) {
  select(run.momentAtTime(milliseconds * 1000));
  shown.now = milliseconds;
  refresh();
}

addEventListener("cursor", () => {
  shown.now = Math.ceil(run.times[cursor] / 1000);
  refresh();
});
$("story").append(...STORIES.map((story, i) => new Option(`${i + 1}. ${story.title}`)), new Option("Free play"));
$("story").onchange = () => openScene($("story").selectedIndex, 0);
$("next").onclick = nextScene;
$("back").onclick = () => openScene(shown.story, shown.scene - 1);
$("time").oninput = () => goTo(Number($("time").value));
$("run").onclick = () => play({text: $("text").value, now: shown?.now ?? 0});
$("text").onkeydown = event => { if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) $("run").click(); };
$("undo").onclick = () => play($("text").value === shown.text && earlier.at(-1) || shown);
$("save").onclick = () => Object.assign(document.createElement("a"), {
  href: "data:application/toml," + encodeURIComponent($("text").value), download: "playground.toml"}).click();
const started = openScene(0, 0);
