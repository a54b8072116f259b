// The nodes and links at the cursor, and what a click can do to them. Each action is a step of the scenario language.

const HEAL = {label: "Heal all links", step: {do: "heal"}};
const action = (label, step) => ({label, step});

// Every put of a scenario must have another value.
function unusedValue() {
  const used = [...$("text").value.matchAll(/^value = "(\d+)"/gm)].map(found => Number(found[1]));
  return String(Math.max(0, ...used) + 1);
}
function memberActions(id) {
  const states = knownStates().map(([, state]) => state);
  const {voters} = states.reduce((best, state) => state.commit > best.commit ? state : best);
  const members = ids => ({do: "members", node: ids.sort((a, b) => a - b).map(each => "n" + each)});
  if (!voters.includes(id)) return states[id].begun ? [] : [action("Add to the cluster", members([...voters, id]))];
  const others = voters.filter(each => each !== id), spare = states.findIndex(state => !state.begun);
  return [others.length && action("Remove from the cluster", members(others)),
          spare >= 0 && action(`Replace with n${spare}`, members([...others, spare]))];
}
// A partition replaces the one before, so it repeats the groups that are apart already.
function groupsWithout(id) {
  const others = run.networkAt(cursor).groups.map(group => group.filter(each => each !== id).map(each => "n" + each));
  return [["n" + id], ...(others.length ? others.filter(group => group.length) : [["rest"]])];
}
function nodeActions(id) {
  const state = run.stateAt(id, cursor), node = "n" + id, works = state.up && !state.stopped && !state.paused;
  return [
    works && action("Write a value", {do: "put", node, key: "x", value: unusedValue()}),
    works && action("Read the value", {do: "get", node, key: "x"}),
    works && action("Fire its timer", {do: "timeout", node}),
    works && action("Pause", {do: "pause", node}),
    state.paused && action("Resume", {do: "resume", node}),
    state.up && action("Crash", {do: "crash", node}),
    state.begun && !state.up && action("Restart", {do: "restart", node}),
    state.begun && run.nodes > 1 && action("Cut off from all others", {do: "partition", groups: groupsWithout(id)}),
    state.begun && action("Damage its disk", {do: "damage", node, part: "record"}),
    state.begun && action("Erase its disk", {do: "wipe", node}),
    ...memberActions(id),
  ].filter(Boolean);
}
function linkActions(a, b) {
  const {cut, clogged} = run.networkAt(cursor);
  return [[a, b], [b, a]].flatMap(([from, to]) => {
    const name = linkName(from, to), step = verb => ({do: verb, from: "n" + from, to: "n" + to});
    return [cut.includes(name) ? action(`Mend ${name}`, step("mend")) : action(`Cut ${name}`, step("cut")),
            clogged.includes(name) ? action(`Release ${name}`, step("unclog")) : action(`Hold back ${name}`, step("clog"))];
  });
}

function placeOf(id) {
  const angle = 2 * Math.PI * id / run.nodes;
  return {x: 125 * Math.sin(angle), y: -82 * Math.cos(angle)};
}
function nodeTarget(id) {
  const state = run.stateAt(id, cursor), {x, y} = placeOf(id), role = roleOf(state), size = role === "leader" ? 30 : 26;
  return {id: `node-${id}`, name: "n" + id, x, y, actions: nodeActions(id), shape: `
    <circle class="halo" cx="${x}" cy="${y}" r="${size}"/>
    <circle cx="${x}" cy="${y}" r="${size}" fill="${state.up && !state.stopped ? colour(state.term) : "#555"}"/>
    <text x="${x}" y="${y - 1}" font-weight="bold">n${id}</text><text x="${x}" y="${y + 11}" font-size="9">${role.replace("pre-candidate", "pre-vote")}</text>`};
}
function linkTarget(a, b) {
  const {groups, cut, clogged} = run.networkAt(cursor), from = placeOf(a), to = placeOf(b);
  const isApart = groups.length && !groups.some(group => group.includes(a) && group.includes(b));
  const ends = `x1="${from.x}" y1="${from.y}" x2="${to.x}" y2="${to.y}"`;
  return {id: `link-${a}-${b}`, name: `the link between n${a} and n${b}`, x: from.x + to.x, y: (from.y + to.y) / 2,
          actions: isApart ? [HEAL] : linkActions(a, b),
          isBroken: isApart || [...cut, ...clogged].some(name => name === linkName(a, b) || name === linkName(b, a)),
          shape: `<line class="halo" ${ends}/><line class="wire" ${ends}/>`};
}
function targets() {
  const ids = [...run.states.keys()];
  return [...ids.flatMap(a => ids.slice(a + 1).map(b => linkTarget(a, b))), ...ids.map(nodeTarget)];
}

// `choose(action)` is called after a click.
function drawCluster(choose) {
  const openMenu = target => {
    $("menu").replaceChildren(...target.actions.map(each => Object.assign(document.createElement("button"), {
      textContent: each.label, onclick: () => choose(each)})));
    $("menu").style.cssText = `${target.x > 0 ? "right" : "left"}: 20px; top: ${target.y + 150}px`;
    $("menu").hidden = false;
    $("menu").firstChild?.focus();
  };
  const all = targets();
  $("menu").hidden = true;
  $("ring").innerHTML = all.map(target => `<g id="${target.id}" tabindex="0" role="button" aria-label="${target.name}"
    class="${target.isBroken ? "broken" : ""}">${target.shape}</g>`).join("");
  for (const target of all) {
    $(target.id).onclick = event => { event.stopPropagation(); openMenu(target); };
    $(target.id).onkeydown = event => { if (event.key === "Enter") { event.preventDefault(); openMenu(target); } };
  }
  $("heal").onclick = () => choose(HEAL);
}
addEventListener("click", () => { $("menu").hidden = true; });
addEventListener("keydown", event => { if (event.key === "Escape") $("menu").hidden = true; });
