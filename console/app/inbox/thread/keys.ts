// What a key means at this moment. No key is taken while an input method is composing, or from an open dialog.

import { isComposing } from "../../lib/text";
import { toast } from "../../ui/feedback";
import { accept, isOpening, wrapUp } from "../state/actions";
import { possibleCommands } from "../state/commands";
import { closeDialog, dialog, intent, isChoosing, isDetailsOpen, isInboxShown, isPractising, openDialog, select, selected } from "../state/screen";
import { dispositionsOf, offers, ownChats } from "../state/store";
import { t } from "../state/text";
import { OFFER_SETTLES_MS } from "./clicks";
import { askWhyDeclined } from "./dialogs";

const NAMED_CODES: Record<string, string> = { Slash: "/", ArrowDown: "↓", ArrowUp: "↑" };
/** These are the desk's even when they have nothing to act on, or the browser would open a menu. */
const RESERVED = /^Key[EGHIJKLNPRSTW]$/;

type Meaning = (() => unknown) | undefined;

const swallow = (): void => {};
const commandFor = (keys: string): Meaning => possibleCommands().find((one) => one.keys === keys)?.run;

function toggle(name: string): Meaning {
  if (dialog.peek() === name) return closeDialog;
  return !dialog.peek() && document.querySelector("dialog[open]") ? swallow : () => openDialog(name);
}

function withAlt({ key, code, repeat }: KeyboardEvent): Meaning {
  const offer = offers.peek()[0];
  if (key === "Enter") return offer && (repeat ? swallow : () => accept(offer));
  if (!isInboxShown.peek()) return undefined;
  const digit = /^Digit([1-9])$/.exec(code)?.[1];
  const chat = digit && ownChats.peek().find((one) => one.number.peek() === Number(digit));
  if (chat) return () => select(chat);
  // Held down, it would end the next chat too.
  if (repeat && code.startsWith("Key")) return RESERVED.test(code) ? swallow : undefined;
  return commandFor(`Alt ${NAMED_CODES[code] ?? code.replace(/^Key/, "")}`) ?? (RESERVED.test(code) ? swallow : undefined);
}

/** Keys that are pressed after accepting an offer, before its chat has a field. */
function typedAhead(key: string): Meaning {
  if ([...key].length === 1) return () => (intent.ahead += key);
  if (key === "Backspace") return () => (intent.ahead = intent.ahead.replace(/.$/u, ""));
  return key === "Enter" ? () => toast(t("offer-accepting")) : undefined;
}

function outsideFields({ key, repeat }: KeyboardEvent): Meaning {
  const chat = selected.peek();
  if (key === "/") return commandFor("Alt /");
  if (key === "?") return () => openDialog("help");
  if (!isChoosing.peek() || chat?.phase.peek() !== "wrap-up") return undefined;
  const choice = /^[1-9]$/.test(key) && !repeat && dispositionsOf(chat)[Number(key) - 1];
  if (choice) return () => wrapUp(chat, choice.code);
  // Whoever types words is not choosing a disposition: they go into the field, and so do the digits among them.
  if (/^\p{L}$/u.test(key)) closeDialog();
  return undefined;
}

function plain(event: KeyboardEvent, target: Element): Meaning {
  const field = target.closest<HTMLTextAreaElement>("textarea, input, select");
  const offer = offers.peek()[0];
  const ahead = !field && isOpening() && typedAhead(event.key);
  if (ahead) return ahead;
  if (event.key === "Escape" && isDetailsOpen.peek() && target.closest(".desk-panel")) return closeDialog;
  // Enter and Esc in a search or a form never answer an offer.
  if (field && field.id !== "field") return undefined;
  if (event.key === "Escape") return offer && (() => askWhyDeclined(offer));
  if (event.key === "Enter" && !event.shiftKey) {
    if (field?.value || target.closest("button, a, summary")) return undefined;
    if (offer && !event.repeat && performance.now() - offer.seenAt > OFFER_SETTLES_MS) return () => accept(offer);
    return field ? swallow : undefined;
  }
  return field ? undefined : outsideFields(event);
}

export function meaning(event: KeyboardEvent): Meaning {
  const hasControl = event.ctrlKey || event.metaKey;
  if (hasControl && event.code === "KeyK") return toggle("palette");
  if (event.key === "F1" && isInboxShown.peek()) return toggle("help");
  if (hasControl || dialog.peek() || document.querySelector("dialog[open], :popover-open")) return undefined;
  if (event.altKey) return withAlt(event);
  return isInboxShown.peek() ? plain(event, event.target instanceof Element ? event.target : document.body) : undefined;
}

function onKeyDown(event: KeyboardEvent): void {
  const action = isPractising.peek() || isComposing(event) || event.defaultPrevented ? undefined : meaning(event);
  if (!action) return;
  event.preventDefault();
  action();
}

/** Returns the function that unbinds them. */
export function bindKeys(): () => void {
  addEventListener("keydown", onKeyDown);
  return () => removeEventListener("keydown", onKeyDown);
}
