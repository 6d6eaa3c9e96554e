// Takes the node's place in the practice frame: answers the inbox's commands and requests with those of one practice conversation.

import { signal } from "@preact/signals";
import { linkState } from "../state/connection";
import { transmitWith } from "../state/outbox";
import { receive } from "../state/receive";
import { seat } from "../state/store";
import type { Command, Item } from "../state/types";
import type { Attempt, Host, PracticeState } from "./host";
import { t } from "./messages";

const SEAT = "1";
/** No real claim, offer or conversation has these ids. */
const CHAT = { claim: "practice", offer: "practice", conversation: "0", contact: "1" };
const OFFER_MS = 60_000;
const WRAP_UP_MS = 120_000;
const TYPING_MS = 700;
const RETRY_MS = 5_000;
const DURATION_MS_MAX = 86_400_000;

/** By the last part of the path. */
const EMPTY_LISTS: Record<string, object> = {
  conversations: { conversations: [], total: 0 },
  contacts: { contacts: [] },
  mentions: { version: "0", mentions: [], seats: [] },
  directory: { agents: [], queues: [], former: [], more: false },
};

export class Simulator {
  readonly state = signal<PracticeState | undefined>(undefined);
  private attempt: Attempt;
  private phase: "offered" | "active" | "wrap-up" = "offered";
  private readonly queue = t("practice");
  private items = 0;
  /** The item number of each line that is shown. */
  private readonly lines: number[] = [];
  private readonly flagged = new Set<string>();
  private acceptedAt = 0;
  private timer?: number;
  private work: Promise<unknown> = Promise.resolve();

  constructor(private readonly host: Host) {
    this.attempt = host.attempt;
  }

  /** Call it once the inbox is mounted. */
  start(): void {
    transmitWith((frame) => {
      const { command_id } = frame as { command_id?: string };
      if (command_id) {
        this.inTurn(async () => {
          const type = await this.apply(frame as Command);
          receive(typeof type === "string" ? { type: "error", command_id, problem: { type } } : { type: "ack", command_id });
        });
      }
      return true;
    });
    seat.value = SEAT;
    linkState.value = "live";
    receive({ type: "welcome", seat: SEAT, resume: "" });
    receive({ type: "catalogue", agent: this.host.agent, queues: [{ name: this.queue, transfer: false, wrap_up: this.host.dispositions }] });
    receive({ type: "snapshot", at: Date.now(), presence: "ready", offers: [], claims: [] });
    this.offer();
  }

  async answer(request: Request): Promise<Response> {
    const name = new URL(request.url).pathname.split("/").pop() ?? "";
    if (name === "replies") return Response.json({ replies: await this.host.replies() });
    if (name === "tags") return Response.json({ n: this.add({ kind: "tags", seat: SEAT, tags: (await request.json()).tags }) });
    if (request.url.includes("/campaign-replies/")) return Response.json({ addresses: [], opted_out: false, open_rows: [] });
    return Response.json(EMPTY_LISTS[name] ?? {}, { status: name in EMPTY_LISTS ? 200 : 404 });
  }

  private inTurn(step: () => unknown): void {
    this.work = this.work.then(step).catch(reportError);
  }

  /** Replaces the step that was due next. */
  private after(ms: number, step: () => unknown): void {
    clearTimeout(this.timer);
    const timer: number = setTimeout(() => this.inTurn(() => timer === this.timer && step()), ms);
    this.timer = timer;
  }

  private elapsed(): number {
    return Math.min(DURATION_MS_MAX, this.host.attempt.now_ms + Math.ceil(performance.now() - this.acceptedAt));
  }

  private add(item: Omit<Item, "n" | "at">): number {
    receive({ ...item, type: "item", conversation: CHAT.conversation, n: ++this.items, at: Date.now() });
    return this.items;
  }

  private offer(): void {
    const now = Date.now();
    receive({ type: "offered", ...CHAT, customer: this.host.customer, queue: this.queue, now, deadline: now + OFFER_MS, timeout_ms: OFFER_MS });
    this.after(OFFER_MS, () => this.offer());
  }

  private async play(change: Partial<Attempt>): Promise<PracticeState | undefined> {
    const attempt = { ...this.attempt, ...change };
    const state = await this.host.play(attempt);
    if (state) this.attempt = attempt;
    return state;
  }

  private async show(state: PracticeState): Promise<void> {
    const isLive = this.lines.length > 0;
    for (const { from_trainee, text } of state.lines.slice(this.lines.length)) {
      if (isLive && !from_trainee) {
        receive({ type: "typing", conversation: CHAT.conversation });
        await new Promise((typed) => setTimeout(typed, TYPING_MS));
      }
      this.lines.push(this.add(from_trainee ? { kind: "agent", seat: SEAT, text } : { kind: "customer", text }));
    }
    for (const { kind, name, severity, evidence } of state.checks) {
      for (const line of evidence) {
        const key = `${kind} ${line} ${name}`;
        if (!this.flagged.has(key)) this.add({ kind: "flagged", rule: name, severity: severity ?? undefined, messages: [this.lines[line - 1]] });
        this.flagged.add(key);
      }
    }
    this.state.value = state;
    if (state.left) return this.end();
    const deadline = state.deadline_ms ?? Infinity;
    this.after(deadline <= DURATION_MS_MAX ? deadline - this.elapsed() : DURATION_MS_MAX, () => this.checkTime());
  }

  private async checkTime(): Promise<void> {
    const state = await this.play({ now_ms: this.elapsed() });
    if (state) await this.show(state);
    else this.after(RETRY_MS, () => this.checkTime());
  }

  private end(): void {
    this.phase = "wrap-up";
    this.attempt = { ...this.attempt, now_ms: this.elapsed() };
    this.add({ kind: "ended" });
    receive({ type: "wrap_up", claim: CHAT.claim, until: Date.now() + WRAP_UP_MS });
    this.after(WRAP_UP_MS, () => this.play({ finished: true }));
  }

  private async accept(): Promise<string | void> {
    const state = await this.play({});
    if (!state) return "other";
    this.phase = "active";
    this.acceptedAt = performance.now();
    receive({ type: "assigned", ...CHAT });
    this.add({ kind: "began" });
    this.add({ kind: "queued", queue: this.queue });
    await this.show(state);
  }

  private async send(text: string): Promise<string | void> {
    const at_ms = this.elapsed();
    const state = await this.play({ turns: [...(this.attempt.turns ?? []), { at_ms, text }], now_ms: at_ms });
    return state ? this.show(state) : "other";
  }

  /** Resolves with the type of the problem, if there is one. */
  private async apply({ type, text = "", code }: Command): Promise<string | void> {
    if (type === "accept") return this.phase === "offered" ? this.accept() : "offer-gone";
    // With the score, the workplace removes the frame.
    if (type === "wrap_up") return (await this.play({ finished: true, disposition: String(code) })) ? undefined : "other";
    if (!["send", "whisper", "end", "close"].includes(type)) return "not-in-practice";
    if (this.phase !== "active") return "not-open";
    if (type === "send") return this.send(text);
    if (type === "whisper") this.add({ kind: "whisper", seat: SEAT, text });
    else this.end();
  }
}
