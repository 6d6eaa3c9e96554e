import { Chat, type Phase } from "../state/chat";
import { type Entry, folded, fullId, hasStatus, hasWords, inOrder, joinRows, statusOf, windowOf } from "./model";

function chat(id: string, phase: Phase, contact = id): Chat {
  const made = new Chat(id, contact);
  made.phase.value = phase;
  return made;
}

const entry = (id: string, status: string, more: Partial<Entry> = {}): Entry =>
  ({ conversation: fullId(id), contact: id, account: "1", status, n: 1, at: Number(id), isMine: true, ...more });
const ids = (rows: { conversation: string }[]): number[] => rows.map(({ conversation }) => Number(conversation));

test("chats come first, then those who wait longest, then the newest pending and the snoozed", () => {
  const entries = [
    entry("1", "snoozed"), entry("2", "pending"), entry("3", "pending"), entry("4", "waiting", { waitingSince: 90 }),
    entry("5", "waiting", { waitingSince: 10 }), entry("6", "reserved"), entry("7", "active"),
  ];
  expect(ids(joinRows([chat("7", "active")], entries))).toEqual([7, 6, 5, 4, 3, 2, 1]);
});

test("a list that is behind brings back no ended chat, but a colleague's stays", () => {
  expect(ids(joinRows([], [entry("1", "active"), entry("2", "active", { isMine: false })]))).toEqual([2]);
});

test("a chat that has become pending is one row, in the place of its entry", () => {
  const kept = chat("1", "ended");
  const rows = joinRows([kept], [entry("1", "pending"), entry("2", "pending")]);
  expect(ids(rows)).toEqual([2, 1]);
  expect(rows[1].chat).toBe(kept);
  expect(statusOf(rows[1])).toBe("pending");
});

test("a customer who returns during the wrap-up has two rows", () => {
  const served = joinRows([chat("1", "active", "9"), chat("1", "wrap-up")], [entry("1", "active", { contact: "9" })]);
  expect(served.map(statusOf)).toEqual(["active", "wrap-up"]);
  expect(new Set(served.map(({ key }) => key)).size).toBe(2);
  expect(joinRows([chat("1", "wrap-up")], [entry("1", "waiting", { contact: "9" })]).map(statusOf)).toEqual(["wrap-up", "waiting"]);
});

test("the agent's own entry wins over the same one in another list", () => {
  expect(joinRows([], [entry("1", "pending"), entry("1", "pending", { isMine: false })]).map((row) => row.entry?.isMine)).toEqual([true]);
});

test("a snoozed conversation is out of the way unless it holds unsent text", () => {
  const snoozed = chat("1", "ended");
  const [row] = joinRows([snoozed], [entry("1", "snoozed")]);
  expect([hasStatus(row, "open"), hasStatus(row, "snoozed")]).toEqual([false, true]);
  snoozed.setDraft("Dear Ann");
  expect(hasStatus(row, "open")).toBe(true);
});

test("a held order keeps rows in place and adds new ones at the end", () => {
  const rows = joinRows([], ["1", "2", "3"].map((id) => entry(id, "pending")));
  expect(ids(inOrder(rows, [fullId("1"), fullId("2")]))).toEqual([1, 2, 3]);
});

test("a search ignores case, accents and width, and needs every word", () => {
  expect(hasWords("Zoë ordered ＳＦ-1042", folded("sf-1042 ZOE").split(" "))).toBe(true);
  expect(hasWords("Zoë", ["zoe", "ann"])).toBe(false);
});

test("the drawn rows cover what is in sight, also after the list has shrunk", () => {
  expect(windowOf(10, 0, 800, 80)).toEqual([0, 10]);
  expect(windowOf(1000, 40_000, 800, 80)).toEqual([494, 518]);
  expect(windowOf(30, 40_000, 800, 80)).toEqual([6, 30]);
});
