// Shows the scenario's description and the list of moments, and moves the picture to a moment.
/* global $, run, causes, xs, view, cursor, show, select, writeLink, foldText, foldFaultsText, countWhile,
   clockText */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(tellStory|markMoment|stepMoment)$"}] */

// A string among the children stays text.
function element(tag, className, ...children) {
  const made = document.createElement(tag);
  made.className = className;
  made.append(...children);
  return made;
}
// The last moment that is not after the cursor.
const currentMoment = () => run.moments[run.place(run.moments, cursor)];

const isParagraph = fact => fact.verdict || fact.topic === "figures";
function factWords(fact) {
  const {verdict, lead, code, gloss, text, title} = fact;
  const words = element(isParagraph(fact) ? "p" : "span", verdict ? "verdict " + verdict : "",
                        ...code ? [lead + " ", element("code", "", code), text || gloss ? ". " : ""] : [],
                        gloss ? gloss + " " : "", text ? text + " " : "");
  if (title) words.title = title;
  return words;
}
function momentWords({m, names, facts, comments}) {
  return [element("time", "", clockText(run.times[m])), ...names.map(name => element("b", "", `Step “${name}”: `)),
          ...facts.filter(fact => !isParagraph(fact)).map(factWords), ...comments.map(text => element("p", "comment", text)),
          ...facts.filter(isParagraph).map(factWords)];
}
function momentItem(moment) {
  moment.item = element("li", "moment", element("i", "", moment.place + 1), ...momentWords(moment));
  moment.item.onclick = () => {
    goToMoment(moment);
    $("stepper").scrollIntoView({block: "start"});  // on a phone, the time line is below the list
  };
  return moment.item;
}
// A fold may have thousands of moments, so their items are made when it opens.
function foldItem(fold) {
  const [first, last] = [fold[0], fold.at(-1)], items = element("ol", "");
  const details = element("details", "", element("summary", "", element("time", "", `to ${clockText(run.times[last.m])}`),
      element("b", "", `${first.place + 1} to ${last.place + 1}: `), foldText(fold), element("p", "", foldFaultsText(run, fold))), items);
  fold.open = () => {
    if (!items.firstChild) for (const moment of fold) items.append(momentItem(moment));
    details.open = true;
  };
  details.ontoggle = () => details.open && fold.open();
  return element("li", "fold", details);
}

function tellStory() {
  const {description, steps, expectations} = run.story;
  // Without a scenario's own words, the witnesses tell the story, and they need the room.
  $("narrative").hidden = Boolean(causes.story.length && !description && !steps.length && !expectations.length);
  $("description").textContent = description;
  $("moments").replaceChildren(...run.moments.filter(each => !each.fold || each.fold[0] === each)
      .map(each => each.fold ? foldItem(each.fold) : momentItem(each)));
  $("narrative").scrollTop = 0;
  // A moment is a line too, which shows only if a search finds it.
  for (const moment of run.moments) {
    run.lines.push({m: moment.m, isMoment: true, text: momentWords(moment).slice(1).map(each => each.textContent).join(" "),
                    synonyms: moment.facts.map(({topic}) => topic === "overwrite" ? "overwritten" : topic).join(" ")});
  }
  run.lines.sort((a, b) => a.m - b.m);
}

// Marks the moment at the cursor in the list, and repeats it at the time line.
function markMoment() {
  const moment = currentMoment(), list = $("narrative");
  list.querySelector(".current")?.classList.remove("current");
  $("place").textContent = !moment || list.hidden ? "" : `${moment.m === cursor ? "at" : "after"} moment ${moment.place + 1} of ${run.moments.length}`;
  $("caption").replaceChildren(...moment?.m === cursor ? momentWords(moment) : []);
  if (!moment?.item) return;
  moment.item.classList.add("current");
  const outer = list.getBoundingClientRect(), inner = moment.item.getBoundingClientRect();
  if (inner.height) list.scrollTop += Math.min(inner.top - outer.top, Math.max(0, inner.bottom - outer.bottom));
}

// The time line then reaches from the moment before it to the moment after it.
function goToMoment(moment) {
  const from = xs[run.moments[moment.place - 1]?.m ?? 0], to = xs[run.moments[moment.place + 1]?.m ?? run.lastMoment];
  const edge = (to - from) * 0.1 + 1;
  moment.fold?.open();
  show(from - edge, to + edge);
  select(moment.m);
  run.visited = {moment, view};
  writeLink();
}
function stepMoment(by) {
  const next = run.moments[by > 0 ? run.place(run.moments, cursor) + 1 : countWhile(run.moments, each => each.m < cursor) - 1];
  if (next) goToMoment(next);
}
