// The first page: where a newcomer goes from here. It knows addresses, and whether the chat has its default inbox.

import { html, render } from "./htm-preact.js";
import { chosen, firstLanguage, language, speak, t } from "./words.js";

const DOORS = [
  ["chat", "chat/"],
  ["sign-in", "sign-in/"],
  ["desk", "desk/"],
  ["console", "console/"],
  ["wall", "wall/"],
  ["api", "docs/api"],
];

const inbox = await fetch("v1/web/inbox?inbox=shop").catch(() => null);
const doors = DOORS.filter(([id]) => id !== "chat" || inbox?.status !== 404);

async function use(to) {
  await speak("start", to);
  chosen(to);
  document.title = t("title");
  const other = () => use(language() === "zh" ? "en" : "zh");
  const door = ([id, href]) => html`<a href=${href}><b>${t(id)}</b><span>${t(`${id}-lead`)}</span></a>`;
  render(
    html`<main><header><img src="console/icon.svg" alt="" width="56" height="56" /><h1>${t("title")}</h1><button id="language" onClick=${other}>${t("language")}</button></header>
      <p>${t("lead")}</p><nav>${doors.map(door)}</nav></main>`,
    document.getElementById("page"),
  );
}

use(firstLanguage());
