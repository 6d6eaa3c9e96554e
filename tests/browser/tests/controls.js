// Presses one control of the page for each call of `window.pressNext`, and notes errors in `window.crawl`.
//
// A control is known by its place and its label. One that has gone is brought back by pressing whatever first showed it.
const crawl = (window.crawl = { pressed: [], errors: [], calls: 0, openers: new Map(), tries: new Map(), last: null });
const CONTROLS = "button, summary, select, input[type=checkbox], input[type=radio], a[href^='#']";
const LEAVES = /^(sign out|中文)/i;
const CLOSES = /^(close|cancel|back|end|remove|delete|discard|decline|transfer|hang up)/i;
const VALUES = { tel: "+15550142", email: "wei@customer.example", number: "1", url: "https://shop.example/" };
const note = (what) => crawl.errors.push(`${crawl.last}: ${what}`);

addEventListener("error", (event) => note(event.message));
addEventListener("unhandledrejection", (event) => note(event.reason?.stack ?? JSON.stringify(event.reason)));
window.confirm = () => true;
const { fetch: plain } = window;
window.fetch = async (...asked) => {
  const isStream = String(asked[0]).includes("/events");
  crawl.calls += isStream ? 0 : 1;
  try {
    const response = await plain(...asked);
    if ([400, 401, 403, 404, 405, 415, 500].includes(response.status)) note(`${response.status} ${response.url} ${await response.clone().text()}`);
    return response;
  } finally {
    crawl.calls -= isStream ? 0 : 1;
  }
};

const label = (one) => (one.getAttribute("aria-label") ?? one.labels?.[0]?.firstChild?.textContent ?? one.textContent).replace(/[\d\u2068\u2069]/g, "").trim().slice(0, 30);
const place = (one) => one.closest("[role=dialog], [role=alertdialog], dialog")?.getAttribute("aria-label") ?? one.closest("[data-settings]")?.dataset.settings ?? "";

const isNavigation = (one) => one.matches("nav a, [data-tab]");
/** What takes other controls away is pressed after them. */
const delay = (one) => (isNavigation(one) ? 2 : Number(CLOSES.test(label(one))));

function visible() {
  const root = [...document.querySelectorAll("[aria-modal=true], dialog[open]")].at(-1) ?? document;
  const usable = [...root.querySelectorAll(CONTROLS)].filter((one) => !one.disabled && one.checkVisibility() && !LEAVES.test(label(one)));
  return new Map(usable.map((one) => [`${place(one)} > ${label(one)}`, one]));
}

/** A control that has not been pressed, or else one that leads to such a control. */
function choose(shown) {
  const fresh = [...shown.keys()].filter((key) => !crawl.pressed.includes(key));
  const order = [...crawl.openers.keys()];
  // The newest first, so that a form is done before its page is left.
  const batch = (key) => order.findIndex((other) => crawl.openers.get(other) === crawl.openers.get(key));
  fresh.sort((a, b) => batch(b) - batch(a) || delay(shown.get(a)) - delay(shown.get(b)));
  if (fresh.length) return fresh[0];
  for (const key of order.filter((one) => !crawl.pressed.includes(one) && (crawl.tries.get(one) ?? 0) < 3)) {
    let opener = crawl.openers.get(key);
    while (opener && !shown.has(opener)) opener = crawl.openers.get(opener);
    if (!opener) continue;
    crawl.tries.set(key, (crawl.tries.get(key) ?? 0) + 1);
    return opener;
  }
  const isDialog = document.querySelector("[aria-modal=true], dialog[open]");
  return isDialog && [...shown.keys()].find((key) => /> (close|cancel)/i.test(key));
}

function press(control) {
  for (const field of control.form?.querySelectorAll("input:required, textarea") ?? []) {
    if (field.value || field.readOnly) continue;
    field.value = VALUES[field.type] ?? "tea";
    field.dispatchEvent(new InputEvent("input", { bubbles: true }));
  }
  if (!(control instanceof HTMLSelectElement)) return control.click();
  control.selectedIndex = (control.selectedIndex + 1) % control.length;
  for (const type of ["input", "change"]) control.dispatchEvent(new Event(type, { bubbles: true }));
}

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

window.pressNext = async () => {
  const shown = visible();
  for (const key of shown.keys()) if (!crawl.openers.has(key)) crawl.openers.set(key, crawl.last);
  const key = choose(shown);
  if (!key) return false;
  if (!crawl.pressed.includes(key)) crawl.pressed.push(key);
  crawl.last = key;
  press(shown.get(key));
  // A section's code is loaded when it is first opened.
  if (isNavigation(shown.get(key))) await pause(500);
  do await pause(40);
  while (crawl.calls > 0);
  await new Promise(requestAnimationFrame);
  return true;
};
