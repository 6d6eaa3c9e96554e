// The script that a site includes: a launcher, and the chat in a frame. See docs/guides/widget.md.
//
// The frame's words and unread count come by message, and this script stores what the frame must remember, because browsers block
// a third party's storage. Styles are set through the CSSOM, which a strict Content Security Policy allows.

import type { FrameMessage, Look, Preview, SiteMessage } from "./protocol";

type Command = [string, ...unknown[]];
type Api = { push(command: Command): unknown };
type Labelled = Look & { label: string };
type Host = HTMLElement & { api?: Api };

const TAG = "tidegate-widget";
const FLOATING = "all:initial;position:fixed;z-index:2147483000;box-shadow:0 6px 28px #0004;";
const BUBBLE = "M6 2H20Q25 2 25 7V15Q25 20 20 20H11L5 25V20Q1 19 1 15V7Q1 2 6 2";
/** After so long the frame loads again, in case the inbox has a new brand. */
const LOOK_KEPT_MS = 600_000;
const CHEVRON = "M3 10L5 8L13 16L21 8L23 10L13 20";

function add<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, parent: Node, css = ""): HTMLElementTagNameMap[Tag] {
  const element = parent.appendChild(document.createElement(tag));
  element.style.cssText = css;
  return element;
}

function create({ src, dataset }: HTMLScriptElement, ready: (api: Api) => void): void {
  const { inbox = "shop", lang = "", color, theme, position, preChat, sound } = dataset;
  let url = new URL("chat/", src);
  const prefix = `tidegate:${url}:${inbox}:`;
  url.search = `${new URLSearchParams({ inbox, embed: location.origin, ...(lang && { lang }) })}`;
  const lookKey = `look${[lang, color, theme, position]}`;
  const phone = matchMedia("(max-width:520px),(max-height:480px)");
  const events = new EventTarget();

  let storage: Record<string, string> = {};
  let session = storage;
  // The look from an earlier page view spares this one the frame.
  let look: Labelled | undefined;
  let lookUntil = 0;
  try {
    [storage, session] = [localStorage, sessionStorage];
    [look, lookUntil] = JSON.parse(storage[prefix + lookKey]);
  } catch {
    // A first visit, or no storage: the chat then lasts as long as this page.
  }
  function store(key: string, value: string | null, place = storage): void {
    try {
      if (value === null) delete place[prefix + key];
      else place[prefix + key] = value;
    } catch {
      // The storage is full.
    }
  }
  const keys = (): string[] => Object.keys(storage).filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
  const isUnderWay = (): boolean => keys().some((key) => key.endsWith(".active"));

  let frame: HTMLIFrameElement | undefined;
  let preview: Preview | undefined;
  let [visitor, queue, isLoaded, unread, isModal] = [{}, dataset.queue, false, 0, false];
  let open = !phone.matches && isUnderWay() && !!session[`${prefix}open`];
  let isLookStale = lookUntil < Date.now();

  const host: Host = document.createElement(TAG);
  const root = host.attachShadow({ mode: "open" });
  const launcher = add("button", root);
  const icon = add("span", launcher);
  const badge = add("b", launcher, "position:absolute;top:-4px;right:-4px;padding:0 7px;border-radius:11px;font:700 13px/22px system-ui;background:#b3261e;color:#fff");
  const card = add("div", root);
  const [message, dismiss] = ["padding:12px 0 12px 16px;overflow:hidden;overflow-wrap:anywhere", "padding:8px 14px;font-size:18px"]
    .map((css) => add("button", card, `all:unset;outline:revert;cursor:pointer;${css}`));
  const [author, text] = ["font-weight:600", ""].map((css) => add("bdi", message, `display:block;${css}`));
  const status = add("span", root, "position:fixed;bottom:0;width:1px;height:1px;overflow:hidden;opacity:0");
  const panel = add("dialog", root);
  status.role = "status";
  dismiss.textContent = "\xd7";

  const post = (data: SiteMessage): unknown => isLoaded && frame?.contentWindow?.postMessage(data, url.origin);
  const emit = (type: string, detail?: unknown): boolean => events.dispatchEvent(new CustomEvent(type, { detail }));

  function update(): void {
    const { label = inbox, color: fill, ink, side = "right", scheme } = look ?? ({} as Partial<Labelled>);
    const above = `bottom:88px;${side}:20px;border-radius:16px;`;
    if (!frame && host.isConnected && (open || isLookStale || isUnderWay())) {
      frame = add("iframe", panel, "display:block;width:100%;height:100%;border:0");
      Object.assign(frame, { allow: "microphone; autoplay; camera; display-capture; fullscreen", src: url });
    }
    if (frame) frame.title = label;
    // Only a loaded chat has a button to close it, so only that may cover the page.
    const isFull = open && isLoaded && phone.matches && host.isConnected;
    if (isFull !== isModal) panel[isFull ? "showModal" : "close"]();
    isModal = isFull;
    panel.style.cssText = `${FLOATING}overflow:hidden;visibility:${open ? "visible" : "hidden"};${
      isFull ? "inset:0" : `${above}width:min(400px,100% - 40px);height:min(660px,100% - 108px)`}`;
    panel.ariaLabel = label;
    launcher.style.cssText = `${FLOATING}outline:revert;outline-offset:3px;bottom:20px;${side}:20px;width:56px;height:56px;` +
      `border-radius:50%;place-items:center;cursor:pointer;background:${fill};display:${look && !isFull ? "grid" : "none"}`;
    launcher.ariaExpanded = `${open}`;
    launcher.ariaLabel = `${label} ${status.textContent}`.trim();
    icon.style.cssText = `width:26px;height:26px;background:${ink};clip-path:path("${open ? CHEVRON : BUBBLE}Z")`;
    badge.textContent = `${unread}`;
    badge.hidden = !unread;
    card.style.cssText = `${FLOATING}${above}max-width:min(320px,100% - 40px);align-items:start;font:14px/1.45 system-ui;color-scheme:${scheme};` +
      `background:Canvas;color:CanvasText;display:${preview && !open && preview.id !== session[`${prefix}dismissed`] ? "flex" : "none"}`;
    author.textContent = preview?.author ?? "";
    text.textContent = preview?.text ?? "";
    dismiss.ariaLabel = preview?.dismiss ?? "";
    post({ type: "state", open, visitor, queue });
  }

  function focus(): void {
    frame?.focus();
    post({ type: "focus" });
  }

  function show(to: boolean): void {
    if (open === to) return;
    const hadFocus = root.activeElement;
    open = to;
    store("open", to ? "1" : null, session);
    update();
    if (to) focus();
    else if (hadFocus) launcher.focus();
    emit(to ? "open" : "close");
  }

  function count(to: number, words = ""): void {
    if (status.textContent !== words) status.textContent = words;
    if (unread !== to) emit("unread", (unread = to));
  }

  function forget(): void {
    show(false);
    frame?.remove();
    [frame, preview, isLoaded, visitor, queue] = [undefined, undefined, false, {}, dataset.queue];
    store("dismissed", null, session);
    count(0);
    update();
  }

  addEventListener("message", ({ origin, source, data }: MessageEvent<FrameMessage>) => {
    if (origin !== url.origin || !frame || source !== frame.contentWindow) return;
    if (data.type === "hello") {
      isLoaded = true;
      const saved = Object.fromEntries(keys().map((key) => [key, storage[prefix + key]]));
      post({ type: "init", saved, color, theme, position, preChat, sound, open, visitor, queue });
      // The frame may load nothing from elsewhere, so the site's page reads its own logo.
      if (dataset.logo) fetch(dataset.logo).then((response) => response.blob()).then((image) => post({ type: "logo", image }), () => {});
    } else if (data.type === "view") {
      store(lookKey, JSON.stringify([(look = { ...data.look, label: data.label }), Date.now() + LOOK_KEPT_MS]));
      isLookStale = false;
      if (dataset.preview !== "off") preview = data.preview;
      count(data.unread, data.status);
      update();
    } else if (data.type === "region") {
      // The inbox is served in another region. What is stored keeps its prefix.
      url = new URL(`chat/${url.search}`, data.address);
      isLoaded = false;
      frame.src = url.href;
    } else if (data.type === "store") store(data.key, data.value);
    else if (data.type === "error") emit(data.type, data.detail);
    else if (data.type === "close") show(false);
    else if (root.activeElement && open) focus();
  });
  // Other tabs of the site share the conversation, and a reset.
  addEventListener("storage", ({ key, newValue }) => {
    if (key === `${prefix}reset` && newValue) return forget();
    if (!key?.startsWith(prefix)) return;
    post({ type: "store", key: key.slice(prefix.length), value: newValue });
    update();
  });
  launcher.onclick = message.onclick = () => show(!open);
  dismiss.onclick = () => {
    store("dismissed", preview?.id ?? null, session);
    launcher.focus();
    update();
  };
  panel.oncancel = () => show(false);
  phone.onchange = update;

  const api = {
    open: () => show(true),
    close: () => show(false),
    identify(to?: object) {
      visitor = JSON.parse(JSON.stringify(to ?? {}));
      update();
    },
    setQueue(to?: string) {
      queue = to;
      update();
    },
    reset() {
      // Other tabs hear twice: first to stop writing, then when nothing is left to resume from.
      store("reset", "begun");
      for (const key of keys()) store(key, null);
      store("reset", "done");
      forget();
    },
    on(type: string, listener: (detail: unknown) => void) {
      const call = (event: Event): void => listener((event as CustomEvent).detail);
      events.addEventListener(type, call);
      return () => events.removeEventListener(type, call);
    },
    push: ([name, ...values]: Command): unknown => (api as unknown as Record<string, (...given: unknown[]) => unknown>)[name]?.(...values),
  };
  ready((host.api = api));

  // Beside the body, because Turbo and single-page sites replace that, and a frame that is moved loads again.
  function attach(): void {
    if (host.isConnected) return;
    panel.close();
    isLoaded = isModal = false;
    document.documentElement.append(host);
    update();
  }
  function mount(): void {
    attach();
    new MutationObserver(attach).observe(document.documentElement, { childList: true });
    if (open && !isUnderWay()) focus();
  }
  if (document.body) mount();
  else addEventListener("DOMContentLoaded", mount);
}

const page = window as Window & { tidegate?: Command[] | Api };
const early = page.tidegate ?? [];
if (Array.isArray(early)) {
  const adopt = (api: Api): void => {
    page.tidegate = api;
    for (const command of early) api.push(command);
  };
  // A page visit without a load may run the site's snippet again, with a new list of commands.
  const running = document.querySelector<Host>(TAG)?.api;
  if (running) adopt(running);
  else create(document.currentScript as HTMLScriptElement, adopt);
}
