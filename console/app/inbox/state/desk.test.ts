// The desk's state against a scripted node: who gets a text, the outbox, and what a reload keeps.

import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Schemas } from "../../api/client";
import { deskGrant } from "../../api/session";
import { navigate } from "../../lib/route";
import { Softphone } from "../../lib/softphone";
import { startAudio, wasAudioLate } from "../phone/audio";
import { showCampaignCalls } from "../phone/campaign";
import { lines } from "../phone/lines";
import { chatCommands } from "../thread/commands";
import { fetchFile } from "../thread/thread";
import { accept, endChat, goReady, maySend, pause, retryUnsent, sendNote, sendReply, transfer, wrote, writeTo } from "./actions";
import type { Chat } from "./chat";
import { connect, disconnect } from "./connection";
import { command, outbox, pendingOf, settle } from "./outbox";
import { openConversation } from "./preview";
import { firstUnread, isChoosing, isInboxShown, select, selected } from "./screen";
import { statusOf } from "./status";
import { catalogue, chatOf, chats, claimed, knownName, offers } from "./store";
import { t } from "./text";

interface Sent {
  type: string;
  command_id?: string;
  [field: string]: unknown;
}

class Socket {
  static OPEN = 1;
  static last: Socket;
  readyState = 1;
  sent: Sent[] = [];
  onopen?: () => void;
  onmessage?: (event: { data: string }) => void;
  onclose?: (event: { code: number }) => void;
  constructor() {
    Socket.last = this;
  }
  send(text: string): void {
    this.sent.push(JSON.parse(text));
  }
  close(): void {}
}

const tell = (frame: object): void => Socket.last.onmessage?.({ data: JSON.stringify(frame) });
const sent = (type: string): Sent[] => Socket.last.sent.filter((one) => one.type === type);
const claim = (id: number): object => ({ claim: `c${id}`, contact: id, conversation: `a${id}` });
const item = (id: number, n: number, kind: string, more: object = {}): void => tell({ type: "item", conversation: `a${id}`, n, at: 1_000 + n, kind, ...more });
const offer = (id: number): void => tell({ type: "offered", ...claim(id), offer: `c${id}`, now: 1_000, deadline: 21_000, timeout_ms: 20_000 });
const chat = (id: number): Chat => chatOf(`a${id}`) as Chat;

function assign(id: number): Chat {
  tell({ type: "assigned", ...claim(id) });
  return chat(id);
}

async function welcome(claims: number[] = [], seat = "1"): Promise<void> {
  await vi.advanceTimersByTimeAsync(200);
  Socket.last.onopen?.();
  tell({ type: "welcome", seat, resume: "r" });
  tell({ type: "snapshot", at: 1_000, presence: "ready", offers: [], claims: claims.map(claim) });
}

async function reload(claims: number[], seat?: string): Promise<void> {
  disconnect();
  connect();
  await welcome(claims, seat);
}

beforeEach(async () => {
  vi.useFakeTimers();
  vi.stubGlobal("WebSocket", Socket);
  vi.stubGlobal("fetch", async () => new Response("{}", { status: 404 }));
  sessionStorage.clear();
  navigate("#/inbox");
  deskGrant.value = { token: "t", me: { person: "p" } as Schemas["Me"] };
  isInboxShown.value = true;
  connect();
  await welcome();
});

afterEach(() => {
  disconnect();
  vi.useRealTimers();
});

it("loads a file whose chat is snoozed or closed while the request is on its way", async () => {
  // Without a claim, the node looks only in the conversation that the request names.
  vi.stubGlobal("fetch", async ({ url }: Request) => (url.endsWith("/files/f?conversation=a1") ? new Response("tea") : new Response("{}", { status: 404 })));
  const file = { file: "f", name: "tea.png", media_type: "image/png", bytes: 3 };
  expect((await fetchFile(assign(1), file, { n: 1, at: 1_001, kind: "customer", file })).size).toBe(3);
});

describe("a campaign's call", () => {
  function call(id: number): void {
    assign(id);
    item(id, 1, "call", { event: "started" });
    item(id, 2, "task", { task: { reference: null, attributes: {}, campaign: { id: 1 } } });
  }

  it.each([["released", "", 2], ["released", "A note", 1], ["wrap_up", "", 1]])("after a call that is %s with the draft '%s', call %i is on screen", (type, draft, shown) => {
    onTestFinished(showCampaignCalls());
    call(1);
    wrote(chat(1), draft);
    tell({ type, claim: "c1", until: 9_000 });
    call(2);
    expect([selected.value?.conversation, selected.value?.draft.value, chat(2).draft.value]).toEqual([`a${shown}`, draft, ""]);
  });

  it("replaces any ended conversation", () => {
    onTestFinished(showCampaignCalls());
    assign(1);
    tell({ type: "released", claim: "c1" });
    call(2);
    expect(selected.value).toBe(chat(2));
  });

  function offerCall() {
    lines.value = [{ name: "hotline", has_phone: false, inboxes: [], dials: true, records: false, speaks: false }];
    const prepare = vi.spyOn(Softphone.prototype, "prepare").mockResolvedValue();
    const atOnce = vi.spyOn(Softphone.prototype, "connectAtOnce").mockResolvedValue();
    const usual = vi.spyOn(Softphone.prototype, "connect").mockResolvedValue();
    const mute = vi.spyOn(Softphone.prototype, "mute");
    const stop = startAudio();
    onTestFinished(() => {
      stop();
      lines.value = [];
      vi.restoreAllMocks();
    });
    tell({ type: "offered", ...claim(1), offer: "c1", channel: "hotline", now: 1_000, deadline: 21_000 });
    return { prepare, atOnce, usual, mute };
  }

  it.each([
    ["a pause", () => tell({ type: "presence", presence: "paused" })],
    ["five minutes", () => vi.advanceTimersByTime(300_000)],
  ])("connects muted before it is drawn, and the next is prepared until %s", async (_, end) => {
    const { prepare, atOnce, usual, mute } = offerCall();
    call(1);
    item(1, 3, "assigned", { seat: "1" });
    expect([atOnce.mock.calls.length, mute.mock.lastCall, chats.value]).toEqual([1, [true], []]);
    await vi.advanceTimersByTimeAsync(700);
    expect([usual.mock.calls, mute.mock.lastCall, prepare.mock.calls]).toEqual([[], [false], []]);
    tell({ type: "released", claim: "c1" });
    const spare = prepare.mock.contexts.at(-1) as Softphone;
    expect(spare.state).toBe("connecting");
    end();
    expect(spare.state).toBe("closed");
  });

  it("opens no microphone for an accepted offer, which may be a preview", () => {
    const { atOnce } = offerCall();
    command("accept", { offer: "c1" });
    tell({ type: "ack", command_id: sent("accept")[0].command_id });
    expect([assign(1).phase.value, atOnce.mock.calls]).toEqual(["active", []]);
  });

  it("tells late audio from a missed offer", () => {
    offerCall();
    item(1, 1, "call", { event: "unreachable", seat: "1" });
    expect(wasAudioLate.value).toBe(true);
    offer(2);
    expect(wasAudioLate.value).toBe(false);
  });
});

describe("a form's follow-up task", () => {
  it("takes notes but no replies, unlike other tasks", () => {
    const [followUp, other] = [assign(1), assign(2)];
    item(1, 1, "began", { task: { reference: "form-follow-up-7", attributes: {} } });
    item(2, 1, "began", { task: { reference: "order-7", attributes: {} } });
    expect([maySend(followUp), maySend(other)]).toEqual([false, true]);
    sendReply(followUp, "Go to hospital");
    expect(sent("send")).toEqual([]);
    writeTo(followUp, true);
    expect(maySend(followUp)).toBe(true);
  });
});

describe("what arrives", () => {
  it("neither switches the chat nor moves its draft", () => {
    wrote(assign(1), "Your refund");
    assign(2);
    item(2, 1, "customer", { text: "Hello" });
    tell({ type: "released", claim: "c1" });
    expect([selected.value?.contact, chat(1).draft.value, chat(2).draft.value]).toEqual(["1", "Your refund", ""]);
    expect(maySend(chat(1))).toBe(false);
  });

  it("hands the keys to the dispositions only after the agent ended the chat", () => {
    assign(1);
    tell({ type: "wrap_up", claim: "c1", until: 9_000 });
    expect(isChoosing.value).toBe(false);
    select(assign(2));
    endChat(chat(2));
    tell({ type: "wrap_up", claim: "c2", until: 9_000 });
    expect(isChoosing.value).toBe(true);
  });

  it("keeps a chat open when a message crosses the press on End", () => {
    assign(1);
    item(1, 1, "agent", { seat: "1", text: "Anything else?" });
    item(1, 2, "customer", { text: "Yes" });
    endChat(chat(1));
    expect(sent("end")).toEqual([]);
  });

  it.each([[["woken", "agent"], 1], [["agent", "pending"], 2]])("shows a reply once when its acknowledgement names another item: %j", (kinds, n) => {
    assign(1);
    command("send", { claim: "c1", text: "Hello" });
    settle(outbox.value.find((one) => one.frame.type === "send")?.id ?? "", null, n);
    expect(pendingOf(chat(1))).toHaveLength(1);
    kinds.forEach((kind, at) => {
      item(1, at + 1, kind, kind === "agent" ? { seat: "1", text: "Hello" } : {});
      if (kind === "agent") expect(pendingOf(chat(1))).toEqual([]);
    });
  });

  it("asks again for items that it has missed", () => {
    assign(1);
    item(1, 1, "began");
    item(1, 3, "customer");
    expect([chat(1).n.value, sent("follow")]).toEqual([1, [{ type: "follow", conversation: "a1", after: 1 }]]);
  });

  it("orders chats by the longest wait, and keeps their numbers", () => {
    [1, 2, 3].forEach(assign);
    item(3, 1, "customer");
    expect(claimed.value.map((one) => [one.contact, one.number.value])).toEqual([["3", 3], ["1", 1], ["2", 2]]);
  });

  it("counts as unread only what follows the agent's last reply", () => {
    [1, 2].forEach(assign);
    item(2, 1, "customer");
    item(2, 2, "agent", { seat: "1" });
    item(2, 3, "customer");
    item(2, 4, "customer");
    expect(chat(2).unread.value).toBe(2);
    select(chat(2));
    expect([firstUnread.value, chat(2).unread.value, location.hash]).toEqual([3, 0, "#/inbox/a2"]);
  });

  it("knows a snoozed conversation from its items", () => {
    assign(1);
    tell({ type: "released", claim: "c1" });
    item(1, 1, "pending", { seat: "1", due: 5_000 });
    expect(statusOf(chat(1))).toEqual({ name: "snoozed", seat: "1", until: 5_000 });
  });
});

describe("accepting an offer", () => {
  it("takes along what is typed afterwards", () => {
    assign(1);
    offer(2);
    accept(offers.value[0]);
    wrote(chat(1), "Hel");
    expect(maySend(chat(1))).toBe(false);
    assign(2);
    expect([selected.value?.contact, chat(1).draft.value, chat(2).draft.value]).toEqual(["2", "", "Hel"]);
  });

  it("leaves half a sentence with its customer", () => {
    wrote(assign(1), "Your parcel");
    offer(2);
    accept(offers.value[0]);
    assign(2);
    expect([selected.value?.contact, chat(1).draft.value]).toEqual(["1", "Your parcel"]);
  });

  it("asks once before a greeting goes to another customer", () => {
    assign(1);
    offer(2);
    accept(offers.value[0]);
    tell({ type: "rescinded", offer: "c2", why: "customer_left" });
    tell({ type: "error", command_id: sent("accept")[0].command_id, problem: { type: "/problems/offer-gone" } });
    expect([maySend(chat(1)), maySend(chat(1))]).toEqual([false, true]);
  });
});

describe("the outbox", () => {
  it("resends a command with its id after a cut and after a reload", async () => {
    sendReply(assign(1), "Hello");
    const first = sent("send");
    Socket.last.onclose?.({ code: 1006 });
    await welcome([1]);
    expect([sent("sign_in")[0].resume, sent("send")]).toEqual(["r", first]);
    await reload([1]);
    expect(sent("send")).toEqual(first);
  });

  it.each([
    ["ready", goReady],
    ["paused", () => pause("lunch")],
  ])("signs in again before it sets a signed-out agent %s", async (state, choose) => {
    const first = Socket.last;
    choose();
    expect(sent("presence")).toMatchObject([{ state }]);
    tell({ type: "ack", command_id: sent("presence")[0].command_id });
    tell({ type: "presence", presence: "signed_out" });
    await vi.advanceTimersByTimeAsync(200);
    expect(Socket.last).toBe(first);
    choose();
    await welcome();
    expect(Socket.last).not.toBe(first);
    expect(Socket.last.sent.slice(0, 2)).toMatchObject([{ type: "sign_in" }, { type: "presence", state }]);
  });

  it("shows a message until its item comes, whichever answer is first", () => {
    sendReply(assign(1), "One");
    sendReply(chat(1), "Two");
    tell({ type: "ack", command_id: sent("send")[0].command_id, n: 1 });
    expect(pendingOf(chat(1)).length).toBe(2);
    item(1, 1, "agent", { seat: "1", text: "One" });
    item(1, 2, "agent", { seat: "1", text: "Two" });
    expect(pendingOf(chat(1))).toEqual([]);
  });

  it("retries a refused note as a note", () => {
    sendNote(assign(1), "Haggles");
    tell({ type: "error", command_id: sent("whisper")[0].command_id, problem: { type: "/problems/busy" } });
    retryUnsent(chat(1), chat(1).unsent.value[0]);
    expect([sent("whisper").length, sent("send").length, chat(1).unsent.value]).toEqual([2, 0, []]);
  });

  it.each(["conference", "consult", "monitor", "whisper", "barge"])("offers a guest (%s) no transfer or ticket, and posts no note for one", (role) => {
    catalogue.value = { ...catalogue.value, orders: ["refund"] };
    tell({ type: "snapshot", at: 1_000, presence: "ready", offers: [], claims: [{ ...claim(1), role }] });
    expect(chatCommands(chat(1)).filter(Boolean)).toMatchObject([{ label: t("copy-link") }]);
    chat(1).handover.value = "Wants a refund";
    transfer(chat(1), { queue: "support" });
    expect([sent("whisper"), sent("transfer")]).toEqual([[], []]);
  });

  it("transfers only once the note is stored", () => {
    assign(1).handover.value = "Wants a refund";
    transfer(chat(1), { queue: "support" });
    expect(sent("transfer")).toEqual([]);
    tell({ type: "ack", command_id: sent("whisper")[0].command_id, n: 1 });
    expect(sent("transfer")).toMatchObject([{ claim: "c1", to: { queue: "support" } }]);
  });
});

describe("an ended chat on screen", () => {
  it("does not hide the conversation's next contact", () => {
    select(assign(1));
    item(1, 1, "ended", { exit: "served" });
    tell({ type: "released", claim: "c1" });
    openConversation({ conversation: "a1", contact: "12", n: 3 });
    expect([selected.value?.contact, selected.value?.phase.value, chats.value.length]).toEqual(["12", "preview", 1]);
  });

  it("loses the customer's words and name when they are erased", () => {
    select(assign(1));
    item(1, 1, "profile", { profile: { name: "Carl" } });
    item(1, 2, "customer", { text: "My passport" });
    tell({ type: "released", claim: "c1" });
    expect(knownName(chat(1))).toBe("Carl");
    item(1, 3, "ended", { exit: "cancelled", reason: "erased" });
    expect([knownName(chat(1)), chat(1).items.value[1].erased]).toEqual(["", true]);
    expect(JSON.stringify(chat(1).items.value)).not.toMatch(/Carl|passport/);
  });
});

describe("a reload", () => {
  it("keeps both drafts, their reader and the chat on screen", async () => {
    assign(1);
    select(assign(2));
    wrote(chat(2), "For the customer");
    writeTo(chat(2), true);
    wrote(chat(2), "For the team");
    navigate("#/inbox");
    await reload([1, 2]);
    expect([selected.value?.contact, chat(2).draft.value, chat(2).drafts.reply.value]).toEqual(["2", "For the team", "For the customer"]);
  });

  it("gives way to the next chat if the one in the address has gone", async () => {
    select(assign(1));
    await reload([2]);
    await vi.waitFor(() => expect([selected.value?.contact, location.hash]).toEqual(["2", "#/inbox"]), 60_000);
  });

  it("gives nobody else's drafts to the next agent", async () => {
    wrote(assign(1), "Private");
    await reload([], "2");
    expect(chats.value).toEqual([]);
  });
});
