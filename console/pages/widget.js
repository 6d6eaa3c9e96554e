// The script that a site includes: a launcher, and the chat in a frame. See docs/guides/widget.md.
//
// The frame's words and unread count come by message, and this script stores what the frame must remember, because browsers block
// a third party's storage. Styles are set through the CSSOM, which a strict Content Security Policy allows.

/** @typedef {[string, ...unknown[]]} Command */
(() => {
  const page = /** @type {Window & { tidegate?: Command[] | object }} */ (window);
  const early = page.tidegate ?? [];
  if (!Array.isArray(early)) return;
  const { src, dataset } = /** @type {HTMLScriptElement} */ (document.currentScript);
  const { inbox = "shop", lang = "", theme, preChat, sound } = dataset;
  const url = new URL("chat/", src);
  const prefix = `tidegate:${url}:${inbox}:`;
  url.search = `${new URLSearchParams({ inbox, embed: location.origin, ...(lang && { lang }) })}`;
  const color = dataset.color?.match(/^#[\da-f]{6}$/i)?.[0] ?? "#00677f";
  const [r, g, b] = [1, 3, 5].map((at) => ((parseInt(color.slice(at, at + 2), 16) / 255 + 0.055) / 1.055) ** 2.4);
  // Above this luminance, black has more contrast than white.
  const ink = 0.2126 * r + 0.7152 * g + 0.0722 * b > 0.179 ? "#000" : "#fff";
  const side = dataset.position === "left" ? "left" : "right";
  const phone = matchMedia("(max-width:520px),(max-height:480px)");
  const events = new EventTarget();

  /** @type {Record<string, string>} */
  let storage = {}, session = storage;
  try {
    [storage, session] = [localStorage, sessionStorage];
  } catch {
    // The chat then lasts as long as this page.
  }
  /** @param {string} key @param {string | null} value */
  const store = (key, value, place = storage) => {
    try {
      if (value === null) delete place[prefix + key];
      else place[prefix + key] = value;
    } catch {
      // The storage is full.
    }
  };
  const keys = () => Object.keys(storage).filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  const underWay = () => keys().some((key) => key.endsWith(".active"));

  /** @type {HTMLIFrameElement | undefined} */
  let frame;
  let visitor = {}, queue = dataset.queue, ready = false, unread = 0, modal = false;
  let open = !phone.matches && underWay() && !!session[`${prefix}open`];
  // Words from an earlier page view spare this one the frame.
  let label = storage[`${prefix}label${lang}`];

  /** @template {keyof HTMLElementTagNameMap} T @param {T} tag @param {Node} parent */
  const add = (tag, parent, css = "") => {
    const element = parent.appendChild(document.createElement(tag));
    element.style.cssText = css;
    return element;
  };
  const host = document.createElement("tidegate-widget");
  const root = host.attachShadow({ mode: "open" });
  const floating = "all:initial;position:fixed;z-index:2147483000;box-shadow:0 6px 28px #0005;";
  const launcher = add("button", root, `${floating}outline:revert;outline-offset:3px;bottom:20px;${side}:20px;width:56px;
    height:56px;border-radius:50%;place-items:center;cursor:pointer;font:30px/1 sans-serif;background:${color};color:${ink}`);
  const icon = add("span", launcher);
  const badge = add("b", launcher, `position:absolute;top:-4px;right:-4px;padding:0 7px;border-radius:11px;
    font:700 13px/22px sans-serif;background:#b3261e;color:#fff`);
  const status = add("span", root, "position:fixed;bottom:0;width:1px;height:1px;overflow:hidden;opacity:0");
  const panel = add("dialog", root);
  status.setAttribute("role", "status");

  /** @param {object} message */
  const post = (message) => ready && frame?.contentWindow?.postMessage(message, url.origin);
  /** @param {string} type @param {unknown} [detail] */
  const emit = (type, detail) => events.dispatchEvent(new CustomEvent(type, { detail }));

  function update() {
    if (!frame && host.isConnected && (open || !label || underWay())) {
      frame = add("iframe", panel, "display:block;width:100%;height:100%;border:0");
      Object.assign(frame, { allow: "microphone; autoplay", src: url });
    }
    if (frame) frame.title = label ?? inbox;
    // Only a loaded chat has a button to close it, so only that may cover the page.
    const full = open && ready && phone.matches;
    if (full !== modal) panel[full ? "showModal" : "close"]();
    modal = full;
    panel.style.cssText = `${floating}overflow:hidden;visibility:${open ? "visible" : "hidden"};${full ? "inset:0" :
      `bottom:88px;${side}:20px;width:min(400px,100% - 40px);height:min(660px,100% - 108px);border-radius:16px`}`;
    launcher.style.display = label && !full ? "grid" : "none";
    launcher.setAttribute("aria-expanded", `${open}`);
    launcher.setAttribute("aria-label", `${label} ${status.textContent}`.trim());
    panel.setAttribute("aria-label", label ?? inbox);
    icon.textContent = open ? "\xd7" : "";
    icon.style.cssText = open ? "" : `width:26px;height:21px;border-radius:9px 9px 9px 1px;background:${ink}`;
    badge.textContent = `${unread}`;
    badge.hidden = !unread;
    post({ type: "state", open, visitor, queue });
  }

  function focus() {
    frame?.focus();
    post({ type: "focus" });
  }

  /** @param {boolean} to */
  function show(to) {
    if (open === to) return;
    const hadFocus = root.activeElement;
    open = to;
    store("open", to ? "1" : null, session);
    update();
    if (to) focus();
    else if (hadFocus) launcher.focus();
    emit(to ? "open" : "close");
  }

  /** @param {number} count */
  function count(count, text = "") {
    if (status.textContent !== text) status.textContent = text;
    if (unread !== count) emit("unread", (unread = count));
  }

  function forget() {
    show(false);
    frame?.remove();
    [frame, ready, visitor, queue] = [undefined, false, {}, dataset.queue];
    count(0);
    update();
  }

  addEventListener("message", ({ origin, source, data }) => {
    if (origin !== url.origin || !frame || source !== frame.contentWindow) return;
    if (data.type === "hello") {
      ready = true;
      const saved = Object.fromEntries(keys().map((key) => [key, storage[prefix + key]]));
      post({ type: "init", saved, color, ink, theme, preChat, sound, open, visitor, queue });
    } else if (data.type === "view") {
      store(`label${lang}`, (label = data.label));
      count(data.unread, data.status);
      update();
    } else if (data.type === "store") store(data.key, data.value);
    else if (data.type === "ready") root.activeElement && open && focus();
    else if (data.type === "close") show(false);
    else emit(data.type, data.detail);
  });
  // Other tabs of the site share the conversation, and a reset.
  addEventListener("storage", ({ key, newValue }) => {
    if (key === `${prefix}reset` && newValue) forget();
    else if (key?.startsWith(prefix)) post({ type: "store", key: key.slice(prefix.length), value: newValue }), update();
  });
  launcher.onclick = () => show(!open);
  panel.oncancel = () => show(false);
  phone.onchange = update;

  /** @type {Record<string, Function>} */
  const api = {
    open: () => show(true),
    close: () => show(false),
    identify: (to = {}) => ((visitor = JSON.parse(JSON.stringify(to ?? {}))), update()),
    /** @param {string} [to] */
    setQueue: (to) => ((queue = to), update()),
    reset() {
      // Other tabs hear twice: first to stop writing, then when nothing is left to resume from.
      store("reset", "begun");
      for (const key of keys()) store(key, null);
      store("reset", "done");
      forget();
    },
    /** @param {string} type @param {(detail: unknown) => void} listener */
    on(type, listener) {
      /** @param {Event} event */
      const call = (event) => listener(/** @type {CustomEvent} */ (event).detail);
      events.addEventListener(type, call);
      return () => events.removeEventListener(type, call);
    },
    /** @param {Command} command */
    push: ([name, ...values]) => api[name]?.(...values),
  };
  page.tidegate = api;
  for (const command of early) api.push(command);
  const mount = () => (document.body.append(host), update(), open && !underWay() && focus());
  if (document.body) mount();
  else addEventListener("DOMContentLoaded", mount);
})();
