// The customer's commands. Each stays in the browser's storage until the server has answered, under an id by which it counts once.

import { signal } from "@preact/signals";
import type { Store } from "../lib/storage";
import { freshId } from "../lib/text";
import type { Item } from "../transcript/item";

export type CommandType = "begin" | "request_agent" | "message" | "call_back" | "leave" | "answer";

export interface Body {
  text?: string;
  /** The number of the message whose button was pressed. */
  reply_to?: number;
  file?: string;
  name?: string;
  queue?: string;
  class?: string;
  contact?: Item["contact"];
  question?: string;
  value?: number;
}

/** This is the stored form, too. */
export interface Command {
  id: string;
  order: number;
  path: CommandType;
  body: Body;
  /** Where it was written, if that was known. */
  conversation?: string;
  /** On the current connection. */
  sent?: boolean;
  /** It may have reached the server. */
  unsure?: boolean;
  /** Acknowledged, with `n` as the number of one of its items. A message that wakes a conversation has several. */
  done?: boolean;
  n?: number;
  /** Its item has come. */
  shown?: boolean;
  /** The type of the problem that refused it. */
  failed?: string;
}

const hasBody = ({ body }: Command, item: Item): boolean => (body.file ? body.file === item.file?.file : body.text === item.text);
const byOrder = (a: Command, b: Command): number => a.order - b.order;

export class Outbox {
  readonly commands = signal<Command[]>([]);

  constructor(
    private readonly store: Store,
    private readonly items: () => Item[],
    private readonly conversation: () => string | undefined,
  ) {}

  /** Reads what earlier page views left. */
  recall(): void {
    this.commands.value = this.stored().sort(byOrder);
  }

  /** Takes over what other tabs of this conversation have not delivered. If they send it too, its id makes it count once. */
  merge(): void {
    const [all, stored] = [this.commands.peek(), this.stored()];
    const isSettledElsewhere = (one: Command): boolean => (!one.sent || !!one.failed) && !one.done && !stored.some(({ id }) => id === one.id);
    const kept = all.filter((one) => !isSettledElsewhere(one));
    const added = stored.filter((one) => !this.find(one.id) && (!one.conversation || one.conversation === this.conversation()));
    if (added.length || kept.length < all.length) this.commands.value = [...kept, ...added].sort(byOrder);
  }

  /** Moves here what waits in another store and makes sense in any conversation. False if there was nothing. */
  takeFrom(store: Store): boolean {
    const other = new Outbox(store, this.items, this.conversation);
    const waiting = other.stored().filter((one) => !one.failed && !one.body.reply_to && ["begin", "message"].includes(one.path));
    for (const command of waiting) {
      this.save({ ...command, conversation: undefined });
      other.erase(command);
    }
    return waiting.length > 0;
  }

  add(path: CommandType, body: Body = {}): void {
    this.merge();
    const all = this.commands.peek();
    const command = { id: freshId(), order: Math.max(0, ...all.map((one) => one.order)) + 1, path, body, conversation: this.conversation() };
    this.save(command);
    this.commands.value = [...all, command];
  }

  /** What to send now, in order. The rest waits behind a `begin`: if that is refused, a message would open a contact in another queue. */
  due(): Command[] {
    const all = this.commands.peek();
    const barrier = all.findIndex((one) => one.path === "begin");
    return all.slice(0, barrier < 0 ? undefined : barrier + 1).filter((one) => !one.sent && !one.failed);
  }

  markSent(command: Command): void {
    command.sent = command.unsure = true;
    this.changed();
  }

  /** Everything goes out again, as on a new connection. */
  rewind(): void {
    for (const command of this.commands.peek()) command.sent = false;
    this.changed();
  }

  acknowledge(id: string, n: number): void {
    const command = this.find(id);
    if (!command) return;
    Object.assign(command, { done: true, n });
    if (command.path === "begin") return this.settleBegin();
    this.erase(command);
    // A message is shown from here until its item comes.
    if (command.path !== "message" || command.shown || n <= this.newest()) this.remove(command);
  }

  /** A refused message stays, to be sent again. Of anything else, what was wanted is already so. */
  refuse(id: string | undefined, problemType = "other"): Command | undefined {
    const command = this.find(id);
    if (command?.path === "message") {
      Object.assign(command, { failed: problemType, shown: false });
      this.save(command);
      this.changed();
    } else if (command) this.remove(command);
    return command;
  }

  /** Call it once the item is among `items`. */
  receive(item: Item): void {
    this.settleBegin();
    // Most likely ours, whose acknowledgement comes later or was lost.
    const isIt = (one: Command): boolean | undefined => item.kind === "customer" && (one.n === item.n || (one.unsure && hasBody(one, item)));
    const command = this.commands.peek().find((one) => one.path === "message" && !one.shown && !one.failed && isIt(one));
    if (command) command.shown = true;
    const isOver = ({ path, done, shown, n = 0 }: Command): boolean | undefined => path === "message" && done && (shown || n <= item.n);
    if (command || this.commands.peek().some(isOver)) this.commands.value = this.commands.peek().filter((one) => !isOver(one));
  }

  remove(command: Command): void {
    this.erase(command);
    this.commands.value = this.commands.peek().filter((one) => one.id !== command.id);
  }

  private stored(): Command[] {
    const stored = this.store.keys().filter((key) => key.startsWith("out.")).flatMap((key): Command[] => {
      try {
        return [{ ...JSON.parse(this.store.get(key) ?? ""), sent: false }];
      } catch {
        return [];
      }
    });
    return stored.filter((one) => one.id && one.body);
  }

  private settleBegin(): void {
    const begin = this.commands.peek().find((one) => one.path === "begin");
    if (!begin?.done || (begin.n ?? 0) > this.newest()) return;
    if (this.items().find((item) => item.n === begin.n)?.exit === "refused") {
      for (const held of this.commands.peek()) if (held.order > begin.order) this.refuse(held.id, "refused-by-rule");
    }
    this.remove(begin);
  }

  private readonly newest = (): number => this.items().at(-1)?.n ?? 0;
  private readonly find = (id?: string): Command | undefined => this.commands.peek().find((one) => one.id === id);
  private readonly save = (command: Command): void => this.store.set(`out.${command.order}.${command.id}`, JSON.stringify(command));
  private readonly erase = (command: Command): void => this.store.set(`out.${command.order}.${command.id}`, null);

  private changed(): void {
    this.commands.value = [...this.commands.peek()];
  }
}
