import { cleanup, fireEvent, render } from "@testing-library/preact";
import { afterEach, expect, test, vi } from "vitest";
import { language } from "../lib/language";
import type { Item } from "./item";
import { richText } from "./links";
import { asWritten, withMails } from "./order";
import { fromRow } from "./rows";
import { StaffTranscript, type StaffTranscriptProps } from "./staff";

const NOON = new Date(2024, 4, 6, 12).getTime();
const numbered = (...items: Partial<Item>[]): Item[] => items.map((item, at) => ({ n: at + 1, at: NOON, kind: "customer", text: "hello", ...item }));

function show(items: Item[], more: Partial<StaffTranscriptProps> = {}) {
  const { container } = render(<StaffTranscript items={items} agentName={() => "Lin"} fetchFile={async () => new Blob()} {...more} />);
  const all = (selector: string) => [...container.querySelectorAll<HTMLElement>(selector)];
  return { all, texts: (selector: string) => all(selector).map((one) => one.textContent?.replace(/[\u2068\u2069]/g, "")) };
}

afterEach(() => {
  cleanup();
  language.value = "en";
});

test("messages are grouped until the author, the kind, the day or a pause changes", () => {
  const lin = { kind: "agent", seat: "1" };
  const { all } = show(numbered({}, {}, lin, lin, { ...lin, kind: "whisper" }, lin, { ...lin, at: NOON + 6e5 }, { ...lin, at: NOON + 864e5 }));
  expect(all("[data-grouped]").map((one) => one.dataset.n)).toEqual(["2", "4"]);
  expect(all("[data-day]")).toHaveLength(2);
});

test("a handover note never shows the reason's code, also where the AI agent is not marked", () => {
  const note = { kind: "whisper", seat: "9", text: "handed over: misses\nA broken lamp" };
  const { texts } = show(numbered({ kind: "assigned", seat: "9" }, note, { kind: "handed_over", why: "misses" }, { ...note, text: "status: open" }));
  expect([texts("[data-n='2'] .transcript-bubble"), texts("[data-n='4'] .transcript-bubble")]).toEqual([["A broken lamp"], ["status: open"]]);
});

test("one line stands for a run of unavailable items", () => {
  const missing = { kind: "other", text: undefined, unavailable: true };
  const { texts } = show(numbered(missing, missing, missing, {}));
  expect(texts(".transcript-event[data-n]")).toEqual(["Some earlier messages are unavailable. Reload the page later to try again."]);
  expect(texts(".transcript-bubble")).toEqual(["hello"]);
});

test("the unread line stands before the first incoming message", () => {
  const { all } = show(numbered({}, { kind: "agent", seat: "1" }, {}, {}), { unreadAfter: 1 });
  expect(all("[data-unread] + li").map((one) => one.dataset.n)).toEqual(["3"]);
});

test.each(["en", "zh"] as const)("every kind of event has a sentence in %s", (to) => {
  language.value = to;
  const plain = "began queued assigned joined gone transferred callback_asked callback_missed peak_offer ended survey order_made pending merged woken " +
    "in_doubt linked unlinked order order_warned order_late emailed email_answered email_stopped signed_in";
  const items = numbered(
    ...plain.split(" ").map((kind) => ({ kind, due: NOON, seat: "1" })),
    { kind: "answer", question: "solved", value: 1 }, { kind: "tags", tags: [] }, { kind: "handed_over", why: "mood" }, { kind: "undelivered", why: "content" },
    { kind: "not_emailed", why: "limit" }, { kind: "call", event: "ended", text: "busy" }, { kind: "late", late_ms: 9000 }, { kind: "flagged", rule: "rude", severity: "major" },
  );
  const sentences = show(items).texts(".event");
  expect(sentences).toHaveLength(items.length);
  expect(sentences.filter((text) => /undefined|\{|item-/.test(text ?? ""))).toEqual([]);
});

test("bookkeeping and unknown kinds leave no row", () => {
  expect(show(numbered({ kind: "profile" }, { kind: "other" }, { kind: "from_the_future" })).all("li")).toEqual([]);
});

test("an AI agent is named, and its handover note loses the reason's code", () => {
  const ai = { ai: true, seat: "9" };
  const { texts } = show(numbered({ ...ai, kind: "agent", text: "[Assistant] Hi" }, { ...ai, kind: "whisper", text: "handed over: topic\nWants a refund" }));
  expect([texts(".who bdi"), texts("p")]).toEqual([["AI assistant", "AI assistant"], ["Hi", "Wants a refund"]]);
});

test("an undelivered message is marked, and a failed one can be sent again", () => {
  const retry = vi.fn();
  const items = numbered({ kind: "agent", seat: "1" }, { kind: "undelivered", of: 1, why: "refused" });
  const { all, texts } = show(items, { outgoing: [{ id: "a", text: "again", state: "failed", retry }] });
  expect(texts("[data-n='1'] .status")).toEqual(["Not delivered"]);
  fireEvent.click(all(".unsent [data-retry]")[0]);
  expect(retry).toHaveBeenCalledOnce();
});

test("a long transcript is drawn from its end, or from the message that was found", () => {
  const items = numbered(...Array.from({ length: 230 }, () => ({})));
  const { all } = show(items);
  expect(all("[data-n]")).toHaveLength(200);
  fireEvent.click(all("[data-earlier]")[0]);
  expect(all("[data-n]")).toHaveLength(230);
  expect(show(items, { match: 3 }).all(".match")[0].dataset.n).toBe("3");
});

test("audited files are not fetched before a click", () => {
  const fetchFile = vi.fn(async () => new Blob());
  const { all } = show(numbered({ text: undefined, file: { file: "f", name: "a.png", media_type: "image/png", bytes: 1 } }), { fetchFile, filesOnRequest: true });
  expect(fetchFile).not.toHaveBeenCalled();
  fireEvent.click(all("[data-open]")[0]);
  expect(fetchFile).toHaveBeenCalledOnce();
});

test("only plain web addresses become links, and markup stays text", () => {
  const text = "<b>x</b> (https://a.example/x_(y)). javascript:alert(1) https://bank.example@b.example/ https://\u0430pple.example/ 见https://c.example/d谢谢";
  const { container } = render(<p>{richText(text)}</p>);
  expect([...container.querySelectorAll("p *")].map((one) => one.getAttribute("href"))).toEqual(["https://a.example/x_(y)", "https://c.example/d"]);
  expect(container.textContent).toBe(text);
});

test("a message that was overtaken by up to two seconds goes back to its place", () => {
  const order = (late_ms: number) => asWritten(numbered({}, { kind: "late", late_ms }, {})).map((item) => item.n);
  expect([order(2000), order(2001)]).toEqual([[3, 1], [1, 2, 3]]);
});

test("an e-mail takes its text and its delivery", () => {
  const items = numbered({ kind: "mail", seat: "1" }, { kind: "to_third_party", text: "Body" }, { kind: "sent", of: 1 });
  expect(withMails(items)).toMatchObject([{ n: 1, text: "Body", why: "sent", isThirdParty: true }]);
});

test("a row of the HTTP API becomes an item", () => {
  expect(fromRow({ n: 4, at_ms: 7, item: "whispered", seat: "26", text: "x", file: null })).toEqual({ n: 4, at: 7, kind: "whisper", seat: "26", text: "x" });
});

test("the node's message in a person's conversation is not the AI assistant's", () => {
  const told = { kind: "ai", ai: true };
  const { texts } = show(numbered({ kind: "began" }, told, { kind: "assigned", seat: "9", ai: true }, told, { kind: "assigned", seat: "1" }, told));
  expect(texts(".who bdi")).toEqual(["Automatic message", "AI assistant", "Automatic message"]);
});

test.each([
  ["en", "Automatic transcript, which may contain errors Where is it?", "This voice message could not be transcribed"],
  ["zh", "自动转写，可能有误 Where is it?", "这条语音未能转写"],
] as const)("a transcript stands under its voice message, marked as one in %s", (to, marked, failed) => {
  language.value = to;
  const voice = { text: undefined, file: { file: "f", name: "voice.amr", media_type: "audio/amr", bytes: 38 } };
  const heard = (of: number, text: string) => ({ kind: "voice_transcript", of, text });
  const { all, texts } = show(numbered(voice, voice, {}, heard(1, "Where is it?"), heard(2, "")), { match: 4 });
  expect([1, 2, 3].map((n) => texts(`[data-n='${n}'] [data-transcript]`))).toEqual([[marked], [failed], []]);
  expect([all("[data-n]").length, all("[data-match]").map((one) => one.dataset.n)]).toEqual([3, ["1"]]);
});

test("WeChat's own transcript is marked, and the customer's next words are not", () => {
  language.value = "en";
  const { texts } = show(numbered({ kind: "other", text: undefined, fact: { kind: "transcript", start: "Where" } }, { text: "Where is it?" }, { text: "Where?" }));
  expect([2, 3].map((n) => texts(`[data-n='${n}'] [data-transcript]`))).toEqual([["Automatic transcript, which may contain errors"], []]);
});

test("a lost recording is told apart from a pause", () => {
  const paused = { kind: "call", event: "recording_paused" };
  const [pause, loss] = show(numbered({ ...paused, text: "" }, { ...paused, event: "recording_lost" })).texts("[data-n]");
  expect(pause).toContain("Recording paused");
  expect(loss).toContain("The recording could not be stored");
});
