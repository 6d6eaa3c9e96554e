// The entry point of the customer's chat.

import "../ui/tokens.css";
import { options, render } from "preact";
import { anonymous, type ApiError, ok } from "../api/client";
import { firstLanguage, language } from "../lib/language";
import { browserStore } from "../lib/storage";
import { isComposing } from "../lib/text";
import { learnAgentNames } from "./agents";
import { watchOtherChats } from "./availability";
import { applyBrand } from "./brand";
import { adoptUnsent } from "./identity";
import { Page } from "./page";
import { inbox, joinSite, moveToRegion, site, tellSite } from "./site";
import { face, isElder, outbox } from "./state";
import { startSync } from "./sync";

// A reconnection replays many items, each in a task of its own. They are drawn together.
options.debounceRendering = (draw) => void setTimeout(draw);

async function start(root: HTMLElement): Promise<void> {
  // Without the inbox's own words, the page has its standard ones.
  const asked = ok(anonymous.GET("/v1/web/inbox", { params: { query: { inbox } }, cache: "default" }))
    .catch((error: ApiError) => (moveToRegion(error.problem) ? null : {}));
  await joinSite();
  const found = await asked;
  if (!found) return;
  face.value = found;
  language.value = firstLanguage(face.value.languages);
  isElder.value = face.value.elder_mode !== false && (new URLSearchParams(location.search).get("elder") ?? browserStore.get("elder")) === "1";
  if (site.peek().visitor.identity) adoptUnsent();
  outbox.recall();
  applyBrand();
  render(<Page />, root);
  startSync();
  learnAgentNames();
  if (site.peek().visitor.identity) watchOtherChats();
  addEventListener("keydown", (event) => event.key === "Escape" && !isComposing(event) && tellSite({ type: "close" }));
  tellSite({ type: "ready" });
}

const root = document.getElementById("page");
if (root) start(root);
