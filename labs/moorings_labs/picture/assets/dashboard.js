"use strict";
const POLL_MILLISECONDS = 400;
const TIMEOUT_MILLISECONDS = 4000;
let version = "";
let lastAnswer = new Date();

// Changing only what differs keeps tooltips, selections and scroll positions.
function update(present, wanted) {
  if (present.isEqualNode(wanted)) return;
  if (present.nodeName !== wanted.nodeName || present.nodeType !== Node.ELEMENT_NODE) {
    present.replaceWith(wanted);
    return;
  }
  for (const name of present.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) present.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) present.setAttribute(name, value);
  const children = [...wanted.childNodes];
  while (present.childNodes.length > children.length) present.lastChild.remove();
  children.forEach((child, index) => {
    if (index < present.childNodes.length) update(present.childNodes[index], child);
    else present.append(child);
  });
}

function showFreshness(problem) {
  const banner = document.getElementById("freshness");
  const text = problem ? `Stale: ${problem}` : "live";
  document.body.classList.toggle("stale", Boolean(problem));
  if (banner.textContent !== text) banner.textContent = text;
}

async function refresh() {
  const response = await fetch(`view?known=${version}`, { signal: AbortSignal.timeout(TIMEOUT_MILLISECONDS) });
  if (!response.ok) throw new Error(response.statusText);
  const view = await response.json();
  if (view.html) {
    update(document.querySelector("main"), new DOMParser().parseFromString(view.html, "text/html").querySelector("main"));
  }
  version = view.version;
  lastAnswer = new Date();
  showFreshness(view.problem);
}

async function poll() {
  try {
    await refresh();
  } catch {
    showFreshness(`moorings dashboard has not answered since ${lastAnswer.toLocaleTimeString()}.`);
  }
  setTimeout(poll, POLL_MILLISECONDS);
}

poll();
