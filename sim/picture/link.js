// Keeps what the reader sees in the page's address, and shows what an address names.
/* global $, run, cursor, view, switches, player, hasCauses, layOutAgain, placesInView, xOfPlace, select, show,
   goToMoment */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(writeLinkSoon|openLink)$"}] */

const LINK_DELAY = 200;  // milliseconds; browsers limit how often a page may change its address
let linkTimer;

const switchesOn = () => Object.keys(switches).filter(name => switches[name]).join();
const usualSwitches = () => hasCauses() ? "led" : "";

function placeInLink() {
  // The place where the page opens is no choice of the reader, and must not outlive a reload.
  run.openingView = run.openingView ?? view;
  if (cursor === run.opening && run.openingView === view) return [];
  if (run.visited?.moment.m === cursor && run.visited.view === view) return [`moment=${run.visited.moment.place + 1}`];
  // Steps and expectations between two events share the number of one.
  return [`event=${run.events[cursor]}`, run.momentOf(run.events[cursor]) !== cursor && `at=${run.times[cursor]}`,
          `view=${placesInView().map(place => Number(place.toFixed(4)))}`];
}

function writeLink() {
  clearTimeout(linkTimer);
  const parts = [...placeInLink(), switchesOn() !== usualSwitches() && `on=${switchesOn()}`, $("only").value && `node=${$("only").value}`];
  history.replaceState(null, "", "#" + parts.filter(Boolean).join("&"));
}

function writeLinkSoon() {
  clearTimeout(linkTimer);
  if (!player?.isRunning) linkTimer = setTimeout(writeLink, LINK_DELAY);
}

function openLink(link) {
  if (link.length < 2) return;
  const fields = new URLSearchParams(link.slice(1)), on = (fields.get("on") ?? usualSwitches()).split(",");
  const moment = run.moments[fields.get("moment") - 1], event = parseInt(fields.get("event"));
  run.opening = undefined;
  for (const name in switches) $(name).checked = switches[name] = on.includes(name) && !$(name).disabled;
  $("only").value = fields.get("node") ?? "";
  layOutAgain();
  if (moment) goToMoment(moment);
  else if (event >= 0) select(run.momentOfStamp(event, Number(fields.get("at") ?? Infinity)), true);
  else select(cursor);
  const [from, to] = (fields.get("view") ?? "").split(",").map(parseFloat);
  if (from < to) show(xOfPlace(from), xOfPlace(to));
  writeLink();
  $("stepper").scrollIntoView({block: "start"});  // on a phone, the time line is below the list
}
