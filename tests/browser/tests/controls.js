// The body of a function that installs `window.crawl`, which presses every control of a part of the page. Its argument is the
// text of the English Fluent files.
//
// A control is known by a key made of its page, its dialog, its attributes and its label. A label counts only if it is one of
// our messages, so the rows of a list share their keys. A control that has gone is brought back by repeating the presses that
// first showed it. All progress is in `state`, which the test keeps while it loads the page again.
/* global arguments, axe, crawl */
const CONTROLS = "button, summary, select, input, textarea, a[href], [role=option]";
const OVERLAYS = "dialog[open], :popover-open";
/** Pressed after what is around them, which they take away. */
const EXITS = /^(close|cancel|back|done|dismiss|discard|hide|clear|remove|delete|end|hang up|leave|accept|decline)\b/;
/** Pressed after everything else, unless they only change a form. */
const DESTRUCTIVE = /^(remove|delete|erase|revoke|suspend|reset|restore|block|merge|sign out)\b/;
const NOT_UNDERSTOOD = [400, 401, 403, 404, 405, 415, 500];
const SLICE_MS = 4_000;
const SETTLE_MAX_MS = 20_000;
const DEBOUNCE_MAX_MS = 400;
const PRESSES_MAX = 1_500;
const TRIES_MAX = 4;

const words = (text) => (text ?? "").replace(/\u2068[^\u2069]*\u2069|\{[^}]*\}/g, " ").toLowerCase().match(/[a-z]+/g)?.join(" ") ?? "";
const messages = new Set([...arguments[0].matchAll(/^(?:[\w-]+ =| *\*?\[\w+\]) (.+)/gm)].map((line) => words(line[1])).filter(Boolean));
const prefixes = new Set([...arguments[0].matchAll(/^([a-z]+)-[\w-]+ =/gm)].map((line) => line[1]));

let state;
const note = (what) => state && !state.errors.some((one) => one.endsWith(what)) && state.errors.push(`after ${state.last}: ${what}`);

// What the page is waiting for, and what goes wrong meanwhile.

const { fetch: plainFetch, setTimeout: plainTimeout, clearTimeout: plainClear } = window;
const { send: plainSend } = WebSocket.prototype;
const [pending, kinds, styles, sockets, changedForms] = [new Set(), new Set(), new Set(), new WeakSet(), new WeakSet()];
let [activity, isPressing, isPolling, hasLeft] = [0, false, false, false];

// The browser reports as an error that it has put off a resize until the next frame.
addEventListener("error", ({ message }) => message.startsWith("ResizeObserver loop") || note(message));
addEventListener("unhandledrejection", (event) => note(event.reason?.stack ?? JSON.stringify(event.reason)));
addEventListener("securitypolicyviolation", (event) => note(`${event.violatedDirective} blocked ${event.blockedURI}`));
console.error = (error) => note(error?.stack ?? String(error));
new MutationObserver((changes) => (activity += changes.some((one) => one.addedNodes.length))).observe(document.body, { subtree: true, childList: true });

/** What shows that a command with several effects has had them all. */
const SETTLED = { consult_outside: ".call[data-state=held] #call-swap", merge: ".call[data-state=live]", cancel_outside: ".call[data-state=live] #call-outside" };
const callButtons = () => [...document.querySelectorAll(".phone-bar button")].map(labelOf).join();

/** A call, for one, changes after the node has answered. The press that asked for such a change lasts until it is shown. */
async function awaitShown(what, isShown) {
  pending.add(what);
  while (pending.has(what) && !isShown()) await pause(10);
  activity += pending.delete(what);
}

window.fetch = async (...request) => {
  const [ticket, method, view] = [{}, request[0].method ?? "GET", viewOf()];
  const callCommand = method === "POST" && request[0].url.includes("/v1/desk/calls/") && request[0].clone();
  const buttons = callCommand && callButtons();
  if (!isPolling) pending.add(ticket);
  try {
    const response = await plainFetch(...request);
    if (response.headers.get("content-type")?.includes("event-stream")) return response;
    const [body, path] = [await response.clone().text(), new URL(response.url).pathname];
    const isExpected = state?.refusals.some((type) => body.includes(`"/problems/${type}"`));
    if (NOT_UNDERSTOOD.includes(response.status) && !isExpected) note(`${response.status} ${method} ${path} ${body}`);
    if (state && method !== "GET" && !/\/(edit|validate|form-preview|test)$/.test(path) && state.saved[view] !== true) state.saved[view] = response.ok || body;
    if (response.ok && method === "POST" && /\/desk\/lines\/.+\/calls$/.test(path)) {
      const { conversation } = JSON.parse(body);
      awaitShown(`call ${conversation}`, () => document.querySelector(`.thread[data-conversation="${conversation}"] .call`));
    } else if (response.ok && method !== "GET" && path.includes("/workforce/")) {
      // The history page polls its jobs, and a finished forecast leads away from it.
      awaitShown("the history page's job", () => !document.querySelector("#data-history:disabled"));
    } else if (response.ok && callCommand) {
      const { action } = await callCommand.json();
      // Hanging up ends the call first, and the contact a moment later.
      const isShown = () => (/hang_up|transfer/.test(action) ? !callButtons() : callButtons() !== buttons && document.querySelector(SETTLED[action] ?? "body"));
      if (!["connect", "key"].includes(action)) awaitShown(`call ${action}`, isShown);
    }
    return response;
  } finally {
    activity += pending.delete(ticket);
  }
};

/** Offers follow the answer to the command that caused them. Its press lasts until the page shows as many as the node has. */
async function awaitOffers({ path, token }) {
  const ticket = { offers: path };
  const count = async () => (await (await plainFetch(path, { headers: { authorization: `Bearer ${token}` } })).json()).offers.length;
  pending.add(ticket);
  while (pending.has(ticket) && (await count()) !== document.querySelectorAll(".offer").length) await pause(10);
  activity += pending.delete(ticket);
}

WebSocket.prototype.send = function (text) {
  if (!sockets.has(this)) {
    sockets.add(this);
    this.addEventListener("message", ({ data }) => {
      const { command_id, client_msg_id, problem } = JSON.parse(data);
      if (pending.delete(command_id ?? client_msg_id) && state?.seat) awaitOffers(state.seat);
      if (NOT_UNDERSTOOD.includes(problem?.status)) note(data);
    });
  }
  const { command_id, client_msg_id } = JSON.parse(text);
  if (command_id ?? client_msg_id) pending.add(command_id ?? client_msg_id);
  plainSend.call(this, text);
};

// A chosen file is shown once it is read. A later press must not count as the one that brought it.
const [{ readAsDataURL: plainRead }, { arrayBuffer: plainBytes }] = [FileReader.prototype, Blob.prototype];
FileReader.prototype.readAsDataURL = function (file) {
  pending.add(this);
  this.addEventListener("loadend", () => (activity += pending.delete(this)), { once: true });
  plainRead.call(this, file);
};
File.prototype.arrayBuffer = function () {
  pending.add(this);
  return plainBytes.call(this).finally(() => (activity += pending.delete(this)));
};

/** The mark lasts for the promises that lead to a poll's request, and never into another task. */
async function markPoll() {
  isPolling = true;
  for (let turn = 0; turn < 50; turn += 1) await null;
  isPolling = false;
}

// A search waits a moment before it asks, and that is waited for. A poll waits longer, and is not.
window.setTimeout = (run, ms, ...rest) => {
  const timer = plainTimeout(() => {
    pending.delete(timer);
    if (ms > DEBOUNCE_MAX_MS) markPoll();
    run(...rest);
  }, ms);
  if (isPressing && ms >= 120 && ms <= DEBOUNCE_MAX_MS) pending.add(timer);
  return timer;
};
window.clearTimeout = (timer) => (pending.delete(timer), plainClear(timer));

// No other document is loaded. A link to one of ours must lead somewhere.
navigation.addEventListener("navigate", (event) => {
  if (event.destination.sameDocument || !state) return;
  event.preventDefault();
  hasLeft ||= event.downloadRequest === null;
});
addEventListener("click", (event) => {
  const link = event.target.closest?.("a[href]:not([download])");
  if (!link || (link.getAttribute("href").startsWith("#") && !link.target)) return;
  event.preventDefault();
  if (link.origin === location.origin) fetch(link.href, { redirect: "manual" });
});

// Painting would be most of the work.
const [still, unpainted] = (document.adoptedStyleSheets = [new CSSStyleSheet(), new CSSStyleSheet()]);
still.replaceSync("*, ::before, ::after, ::backdrop { animation: none !important; transition: none !important; scroll-behavior: auto !important }");
unpainted.replaceSync("body, dialog, [popover], ::backdrop { opacity: 0 !important }");

const pause = (ms) => new Promise((done) => plainTimeout(done, ms));
/** Effects run after a frame. */
const frame = () => new Promise(requestAnimationFrame).then(() => pause(0));

async function settle() {
  const end = performance.now() + SETTLE_MAX_MS;
  for (let before; before !== activity || pending.size > 0; ) {
    if (performance.now() > end) return note(`no answer to ${JSON.stringify([...pending])}`), pending.clear();
    before = activity;
    await (pending.size > 0 && !isPressing ? pause(10) : frame());
    if (pending.size > 0) before = undefined;
    isPressing = false;
  }
}

// Keys.

function textNodes(root) {
  const [walker, nodes] = [document.createTreeWalker(root, NodeFilter.SHOW_TEXT), []];
  while (walker.nextNode()) nodes.push(walker.currentNode);
  return nodes;
}

function labelOf(one) {
  const texts = textNodes(one.matches("input, select, textarea") ? (one.labels[0] ?? new Text()) : one).map((node) => node.data);
  return [one.ariaLabel, one.title, texts.find((text) => text.trim())].map(words).find((text) => messages.has(text)) ?? "";
}

/** An address without its query and the names of entries. */
function routeOf(hash) {
  const parts = hash.replace(/^#\/?|\?.*/g, "").split("/");
  const isName = (part, at) => /[^a-z-]/.test(part) || (at > 2 && parts[at - 1] !== "new" && !["new", "edit"].includes(part));
  return parts.map((part, at) => (isName(part, at) ? "*" : part)).join("/");
}

const overlay = () => [...document.querySelectorAll(OVERLAYS)].at(-1);

function titleOf(box) {
  if (!box) return "";
  const names = box.querySelector("[role=menu]") ? document.querySelectorAll("[aria-haspopup][aria-expanded=true]") : box.querySelectorAll("h2, [data-confirm], [role=dialog]");
  return ` [${box.id || [...names].map(labelOf).find(Boolean) || ""}]`;
}

const roots = () => (overlay() ? [overlay()] : [...document.querySelectorAll(state.within)]);
const pageOf = () => routeOf(location.hash).split("/").slice(0, state?.depth).join("/");
const viewOf = () => (overlay() ? pageOf() + titleOf(overlay()) : routeOf(location.hash));
const isSubmit = (one) => one.type === "submit" && one.form;
const isTyped = (one) => one.matches("textarea, input:not([type=checkbox], [type=radio], [type=file])");

function keyOf(one, title) {
  const href = one.getAttribute("href");
  const marks = [one.id.replace(/^P\d.*|[\da-f]{8,}/, ""), one.name, ...Object.keys(one.dataset).slice(0, 1), href?.startsWith("#/") && routeOf(href)];
  const place = one.matches(state.own) ? routeOf(location.hash) : pageOf();
  const changed = isSubmit(one) && changedForms.has(one.form) ? " (changed)" : "";
  if (one.closest("#advanced > div")) marks.unshift("generated");
  const name = `${one.localName} ${marks.filter(Boolean).join(" ")}`.replace(/\d+/g, "").trim();
  return `${place}${title} > ${name} "${labelOf(one)}"${changed}`;
}

/** The enabled controls on the screen, by key. In a thorough run, each option of a `select` is one. */
function scan() {
  const [title, shown] = [titleOf(overlay()), new Map()];
  const all = roots().flatMap((root) => [...root.querySelectorAll(CONTROLS)]);
  for (const one of state.prefersLast ? all : all.reverse()) {
    const isShown = (one.type === "file" ? one.parentElement : one).checkVisibility({ visibilityProperty: true });
    if (!isShown || one.matches(":disabled, [aria-disabled=true], [readonly]") || (state.except && one.closest(state.except))) continue;
    const key = keyOf(one, title);
    if (!state.isThorough && new RegExp(state.repetitive).test(key)) continue;
    if (!one.options) shown.set(key, one);
    for (const option of one.options ?? []) {
      if (!option.disabled && !option.selected) shown.set(state.isThorough ? `${key} = ${labelOf(option)}` : key, option);
    }
  }
  return new Map(state.prefersLast ? shown : [...shown].reverse());
}

function rankOf(one) {
  if (isSubmit(one)) return changedForms.has(one.form) ? 3 : 0;
  // It goes by itself, when the transcript scrolls.
  if (labelOf(one) === "go to the latest message") return -1;
  // It goes once a save has made the AI agent's queue the default.
  if (one.name === "answers-first") return -1;
  if (one.href) return 6;
  if (one.matches("dialog .danger")) return 7;
  if (one.type === "search" || one.closest("[role=search]")) return 4;
  if (EXITS.test(labelOf(one))) return one.closest("fieldset") ? 2 : 5;
  return one.id === "test" ? -1 : 1;
}

const isDestructive = (one) => !one.closest("fieldset") && (one.matches("[data-confirm]") || (one.localName === "button" && DESTRUCTIVE.test(labelOf(one))));

// Pressing.

/** What to type, in the order of trial. Every address is the test's own mock. */
function valuesFor(field) {
  const [name, host] = [`${field.name} ${field.id}`, new URL(state.mock).host];
  const today = new Date().toISOString();
  const byType = { url: state.mock, email: "wei@customer.example", tel: "+15550142", color: "#225588", time: "09:00", date: today.slice(0, 10), number: field.min || "1" };
  if (field.type === "datetime-local") return [new Date(Date.now() + 2 * 86_400_000).toISOString().slice(0, 16)];
  if (byType[field.type]) return [byType[field.type]];
  const own = Object.entries(state.values).find(([pattern]) => new RegExp(pattern).test(name));
  if (own) return [own[1].replace("HOST", host).replace("COUNT", state.presses)];
  if (/url|api|origin|endpoint|address/.test(name)) return [state.mock];
  if (/server|host|proxy/.test(name)) return [host];
  if (/confirm/.test(name)) return [/\u2068(.*)\u2069/.exec(field.labels[0]?.textContent)?.[1] ?? ""];
  if (field.type === "search") return ["tea"];
  return [`tea${state.presses}`, "30", "30s", "5", "9:00-17:00", "1", "{}"];
}

function tell(field) {
  for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }));
}

async function type(field) {
  for (const value of field.options ? [field.options[field.length - 1].value] : valuesFor(field)) {
    field.value = value;
    tell(field);
    await pause(0);
    if (field.validity.valid) return;
  }
}

async function attach(field) {
  const canvas = new OffscreenCanvas(8, 8);
  canvas.getContext("2d").fillRect(0, 0, 8, 8);
  const files = new DataTransfer();
  if (field.accept.startsWith(".md,")) files.items.add(new File(["Brew tea for two minutes."], "tea.md"));
  else if (field.closest("#upload-dialog")) files.items.add(new File([`Name,Phone\nAnn,+1212555${1000 + state.presses}\nBo,none`], "tea.csv"));
  else if (field.id === "data-file") files.items.add(new File(["start,calls,aht\n2024-03-04 08:00,58,270\n2024-03-04 08:30,81,275\n"], "calls.csv"));
  else files.items.add(new File([await canvas.convertToBlob()], "tea.png", { type: "image/png" }));
  field.files = files.files;
  tell(field);
}

async function press(key, control) {
  state.presses += 1;
  state.history.at(-1).push((state.last = key));
  state.controls[key].isPressed = true;
  const form = control.closest("form");
  if (isSubmit(control) || control.id === "test") {
    for (const field of form.querySelectorAll(":is(input, textarea, select):required, :is([name=password_file], [name=phrases]):not(#advanced *)")) if (!field.value) await (field.type === "file" ? attach(field) : type(field));
  } else if (form) changedForms.add(form);
  isPressing = true;
  if (control.localName === "option") {
    control.selected = true;
    tell(control.closest("select"));
  } else if (control.type === "file") await attach(control);
  else if (isTyped(control)) await type(control);
  else control.click();
  // The Chinese texts are a module that loads on first use.
  if (control.matches("button#language, #account-language")) awaitShown("Chinese", () => document.documentElement.lang !== "en");
  // Typing into a form changes only the form, at once.
  if (isTyped(control) && control.closest("#editor") && pending.size === 0) return void (isPressing = false);
  await settle();
  // Keys are English, so the language is changed back.
  if (document.documentElement.lang === "en") return;
  checkText();
  control.click();
  await settle();
}

// Checks.

function checkText() {
  const texts = textNodes(document.body).filter((node) => !node.parentElement.closest("code, pre, textarea, script, style")).map((node) => node.data);
  for (const one of document.querySelectorAll("[aria-label], [title]")) texts.push(one.ariaLabel ?? "", one.getAttribute("title") ?? "");
  for (const text of texts) {
    const id = /^([a-z]+)(-[a-z_]+)+$/.exec(text);
    if (id && prefixes.has(id[1]) && !state.names.includes(text)) note(`a message is missing: ${text}`);
    if (/\{\$\w+\}|\b(undefined|NaN|Invalid Date)\b|\[object /.test(text)) note(`a value is missing: ${text}`);
  }
  if (document.getElementById("injected")) note("markup has become an element");
}

/** Whether any of `items` is new to `known`, which then has them all. */
const addsTo = (known, items) => known.size < items.reduce((all, one) => all.add(one), known).size;

/** axe-core takes most of the time. So a view is checked only if it has a new kind of element, and for contrast only with a new style. */
async function checkView(view) {
  if (state.views.includes(view)) return;
  state.views.push(view);
  const elements = roots().flatMap((root) => [...root.querySelectorAll(":not(svg *)")]);
  const looks = elements.map((one) => `${one.parentElement.className} ${one.localName} ${one.getAttribute("class")}`);
  if (!addsTo(kinds, elements.map((one, at) => `${looks[at]} ${one.getAttributeNames()} ${one.labels?.length}`))) return;
  const hasNewStyle = addsTo(styles, looks);
  const rules = axe._audit.rules.filter(({ id, enabled, impact }) => enabled && ["serious", "critical"].includes(impact) && (hasNewStyle || id !== "color-contrast"));
  const runOnly = rules.filter(({ tags }) => !tags.includes("experimental") && !tags.includes("deprecated")).map(({ id }) => id);
  unpainted.disabled = hasNewStyle;
  const { violations } = await axe.run(roots(), { runOnly, iframes: false, preload: false, resultTypes: ["violations"] });
  unpainted.disabled = false;
  for (const { id, nodes } of violations) note(`${id}: ${nodes[0].target}: ${nodes[0].failureSummary}`);
}

// The search.

async function closeOverlay() {
  const box = overlay();
  if (box.localName === "dialog") box.requestClose();
  else box.hidePopover();
  if (state) state.presses += 1;
  await settle();
}

/** The presses that led to a control, oldest first. */
function trailOf(key) {
  const { opener } = state.controls[key];
  return opener ? [...trailOf(opener), opener] : [];
}

function restart(replay) {
  Object.assign(state, { replay, last: null });
  state.history.push([]);
  return "restart";
}

/** Tries harder each time: from here, from the start, after a reload, and then with every press that came before it. */
function seek(key, shown) {
  const [control, trail] = [state.controls[key], trailOf(key)];
  const from = trail.findLastIndex((one) => shown.has(one));
  state.target = key;
  control.tries += from < 0 && control.tries === 0 ? 2 : 1;
  crawl.isStale ||= control.tries > 2;
  if (control.tries > 1) return restart(control.tries < TRIES_MAX ? trail : state.history[control.round].slice(0, control.at));
  state.replay = trail.slice(from);
}

/** Returns what the test must do, if anything. */
async function step() {
  checkText();
  crawl.isStale ||= hasLeft;
  if (hasLeft || !location.hash.startsWith(state.route)) return (hasLeft = false), restart([]);
  if (!window.axe && !state.views.includes(viewOf())) return (unpainted.disabled = true), "axe";
  await checkView(viewOf());
  const shown = scan();
  for (const [key, one] of shown) {
    const [round, at] = [state.history.length - 1, state.history.at(-1).length];
    state.controls[key] ??= { opener: state.last, round, at, tries: 0, rank: rankOf(one), isLate: isDestructive(one), order: state.presses };
  }
  const { target } = state;
  if (shown.has(target)) return Object.assign(state, { target: null, replay: [] }), press(target, shown.get(target));
  while (state.replay.length > 0) {
    const key = state.replay.shift();
    if (shown.has(key)) return press(key, shown.get(key));
    if (overlay() && !key.includes("] > ")) return state.replay.unshift(key), closeOverlay();
  }
  state.target = null;
  const left = Object.entries(state.controls).filter(([, one]) => !one.isPressed && one.tries < TRIES_MAX).map(([key]) => key);
  const due = left.some((key) => !state.controls[key].isLate) ? left.filter((key) => !state.controls[key].isLate) : left;
  const near = [...shown.keys()].filter((key) => due.includes(key) || (state.controls[key].tries >= TRIES_MAX && !state.controls[key].isPressed));
  const [next] = near.sort((a, b) => state.controls[a].rank - state.controls[b].rank || state.controls[b].order - state.controls[a].order);
  if (next) {
    // A form is checked again when all its parts are open.
    if (window.axe && next.endsWith("(changed)") && state.controls[next].order < state.presses - 10) await checkView(`${viewOf()} (changed)`);
    return press(next, shown.get(next));
  }
  if (due.length === 0) return "done";
  if (overlay() && !trailOf(due.at(-1)).some((key) => shown.has(key))) return closeOverlay();
  return seek(due.at(-1), shown);
}

window.crawl = {
  /** Whether the next start should load the page again, because of what it remembers. */
  isStale: false,

  /** Works for a few seconds. Returns `done`, `restart`, `axe` (to have it loaded) or `more`, and the state. */
  async run(given) {
    state = { controls: {}, history: [[]], replay: [], views: [], saved: {}, errors: [], presses: 0, last: null, ...given, page: location.pathname };
    const end = performance.now() + SLICE_MS;
    unpainted.disabled = false;
    await settle();
    let wish;
    while (!wish && performance.now() < end) wish = state.presses < PRESSES_MAX ? await step() : (note("no end"), "done");
    const result = state;
    state = undefined;
    return [wish ?? "more", JSON.stringify(result)];
  },

  /** Shows an address afresh, whatever is open or unsaved. */
  async open(hash) {
    for (let tries = 0; overlay() && tries < 5; tries += 1) await closeOverlay();
    for (const to of [hash.startsWith("#/inbox") ? "#/inbox" : "#/settings/status", hash]) {
      history.replaceState(null, "", to);
      dispatchEvent(new HashChangeEvent("hashchange"));
      await pause(0);
    }
    await settle();
    // A section's own bundle comes by `import`, which `pending` does not see.
    const isLoading = () => [...document.querySelectorAll(".shell-middle > .loading")].some((one) => one.checkVisibility());
    for (const end = performance.now() + SETTLE_MAX_MS; isLoading() && performance.now() < end; ) await settle();
  },
};
