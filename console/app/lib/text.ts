// Text of strangers, made safe to look at, and sizes as the node counts them.
//
// What would reorder, hide or fake text becomes a visible symbol; joiners stay where a script or an emoji needs them.

/** Most bytes of one message, in UTF-8: the node's own limit. */
export const TEXT_BYTES_MAX = 4096;
/** Most bytes of a file's name; the room below holds either. */
export const NAME_BYTES_MAX = 255;

// Written as escapes: this file must not hold what it looks for.
/** Scripts that are spelled with joiners: Arabic to Sinhala, Tibetan, Myanmar, Khmer and Mongolian. */
const JOINING = "[\\u0620-\\u0DFF\\u0F00-\\u109F\\u1780-\\u18AF]";
/** Invisible characters that belong where they stand: a region's flag, a joiner in an emoji or a word, one variation selector. */
const NEEDED =
  "\\u{1F3F4}[\\u{E0061}-\\u{E007A}]{4,5}\\u{E007F}|(?<=[\\p{ExtPict}\\p{EMod}]\\uFE0F?)\\u200D(?=\\p{ExtPict})" +
  `|(?<=${JOINING})\\p{Join_C}|\\p{Join_C}(?=${JOINING})|(?<=[\\p{Emoji}\\p{S}\\p{Ideo}\\u1000-\\u18AF])(?<!\\p{VS})\\p{VS}`;
const TRICKS = new RegExp(`(${NEEDED})|[\\0-\\x08\\x0B-\\x1F\\x7F-\\x9F\\u2028\\u2029\\uFFF9-\\uFFFB\\p{DI}]`, "gu");
const PILES = /(\p{M}{4})\p{M}+/gu;

function symbol(trick: string, needed?: string): string {
  if (needed) return needed;
  const code = trick.codePointAt(0) ?? 0;
  if (code < 0x20) return String.fromCharCode(0x2400 + code);
  return `[U+${code.toString(16).toUpperCase().padStart(4, "0")}]`;
}

const ISOLATES = /[\u2068\u2069]/g;
const OWN_MESSAGES_MAX = 1000;
/** The page's latest messages with marks that isolate their arguments, oldest first. Those marks are no stranger's. */
const ownMessages = new Set<string>();

export function noteOwnMessage(message: string): string {
  if (!message.includes("\u2068")) return message;
  ownMessages.delete(message);
  ownMessages.add(message);
  if (ownMessages.size > OWN_MESSAGES_MAX) ownMessages.delete(ownMessages.values().next().value ?? "");
  return message;
}

/** Longest first, because one message may be an argument of another. */
function withoutOwnMarks(text: string): string {
  if (!text.includes("\u2068")) return text;
  const held = [...ownMessages].filter((message) => text.includes(message)).sort((one, other) => other.length - one.length);
  return held.reduce((rest, message) => rest.replaceAll(message, () => message.replace(ISOLATES, "")), text);
}

/** The text as it may be shown: tricks as symbols, piled-up marks cut to four. */
export function visible(text: unknown): string {
  return withoutOwnMarks(String(text ?? "")).replace(/\r\n/g, "\n").replace(TRICKS, symbol).replace(PILES, "$1…");
}

/** As `visible`, on one line: for names. */
export function visibleName(text: unknown): string {
  return visible(text).replace(/\s+/g, " ").slice(0, 200);
}

const encoder = new TextEncoder();
const room = new Uint8Array(TEXT_BYTES_MAX + 4);

/** The longest beginning of `text` that fits into `limit` bytes, and its bytes. */
export function fitting(text: string, limit = TEXT_BYTES_MAX): { text: string; bytes: number; whole: boolean } {
  const { read, written } = encoder.encodeInto(text, room.subarray(0, Math.max(0, limit)));
  return { text: text.slice(0, read), bytes: written, whole: read === text.length };
}

/** How many more characters like these fit. */
export const charactersLeft = (text: string): number => Math.floor((TEXT_BYTES_MAX / fitting(text).bytes - 1) * [...text].length);

export function bytesText(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  return bytes < 1048576 ? `${(bytes / 1024).toFixed(0)} KB` : `${(bytes / 1048576).toFixed(1)} MB`;
}

/** The message and its arguments for a remaining wait: a range, rounded outwards. */
export function waitMessage(wait?: { p50: number; p90: number } | null): [string, Record<string, number>?] {
  if (!wait) return ["wait-unknown"];
  const [from, to] = [Math.floor(wait.p50 / 60_000), Math.ceil(wait.p90 / 60_000)];
  if (to <= 1) return ["wait-soon"];
  return from === 0 ? ["wait-within", { to }] : ["wait-between", { from, to: Math.max(to, from + 1) }];
}

/** An item's text. An AI agent's label is left out, because pages name the author. */
export const itemText = ({ ai, text }: { ai?: boolean; text?: string | null }): string =>
  ai ? (text ?? "").replace(/^(\[Assistant\] |\u3010\u667a\u80fd\u52a9\u624b\u3011)/u, "") : (text ?? "");

/** Whether a search has only punctuation, which the node refuses. */
export const hasNoWord = (text: string): boolean => /^[\p{P}\s$+<=>^`|~]+$/u.test(text);

export function freshId(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(12)), (b) => b.toString(16).padStart(2, "0")).join("");
}

/** Whether a key belongs to an input method; some browsers send 229 instead of the flag. */
export const isComposing = (event: KeyboardEvent): boolean => event.isComposing || event.keyCode === 229;

/** Keeps a field within the size limit while `applies` says so, and tells `cut` how many characters were kept. */
export function limitField(field: HTMLTextAreaElement, cut: (count: number) => void, applies = (): boolean => true): void {
  field.addEventListener("paste", (event) => {
    const pasted = event.clipboardData?.getData("text/plain") ?? "";
    const kept = field.value.slice(0, field.selectionStart) + field.value.slice(field.selectionEnd);
    const part = fitting(pasted, TEXT_BYTES_MAX - fitting(kept).bytes);
    if (part.whole || !applies()) return;
    // Only what fits ever reaches the field: a megabyte in a text area would freeze the page.
    event.preventDefault();
    field.setRangeText(part.text, field.selectionStart, field.selectionEnd, "end");
    field.dispatchEvent(new InputEvent("input", { bubbles: true }));
    cut([...field.value].length);
  });
  // Before the page's own listener reads the value.
  field.addEventListener("input", () => {
    const part = fitting(field.value);
    if (part.whole || !applies()) return;
    field.value = part.text;
    cut([...field.value].length);
  }, { capture: true });
}
