// A supervisor's own seat in somebody else's conversation, for listening, whispering and barging in.

import type { Schemas } from "../api/client";

export type Role = "monitor" | "whisper" | "barge";
type Seat = Pick<Schemas["SeatDetail"], "presence" | "linked" | "desk_here" | "claims">;

export interface SeatPort {
  read(): Promise<Seat>;
  send(command: Schemas["SeatCommand"]): Promise<unknown>;
  /** Whether this page's inbox works on the same seat. */
  hasOwnDesk(): boolean;
  /** Opens this page's inbox, which has the softphone. */
  openDesk?(): Promise<void>;
}

/** The seat belongs to an open inbox that is signed out, and only its user may change that. */
export class DeskSignedOut extends Error {}

/** A consult or a conference in the same conversation is the inbox's business. */
const SUPERVISING = ["whisper", "barge", "monitor"];

/** All guests take turns, so that leaving one conversation cannot sign the seat out of the next. */
let turn: Promise<unknown> = Promise.resolve();

function inTurn(work: () => Promise<unknown>): Promise<unknown> {
  const done = turn.then(work);
  turn = done.catch(() => {});
  return done;
}

export class Guest {
  claim?: Schemas["SeatClaim"];
  /** Whether this guest signed the seat in, and so must sign it out. */
  private signedIn = false;

  constructor(private readonly conversation: string, private readonly port: SeatPort) {}

  refresh = (): Promise<unknown> => inTurn(() => this.read());

  join = (role: Role, isCall = false): Promise<unknown> => inTurn(async () => {
    if (isCall && !this.isAtDesk(await this.read())) await this.port.openDesk?.();
    const seat = await this.read();
    if (this.claim?.role === role) return;
    const isOut = seat.presence === "signed_out";
    if (this.isAtDesk(seat)) {
      if (isOut) throw new DeskSignedOut();
    } else if (isOut || !seat.linked) {
      await this.port.send({ act: "sign_in" });
      this.signedIn ||= isOut;
    }
    if (this.claim) await this.port.send({ act: "end", claim: this.claim.claim });
    this.claim = undefined;
    await this.port.send({ act: "join", conversation: this.conversation, role });
    await this.read();
  });

  /** Only a text that was written for barging in is ever sent to the customer. */
  say = (writtenAs: Role, text: string): Promise<unknown> =>
    this.port.send({ act: writtenAs === "barge" ? "send" : "whisper", claim: this.claim?.claim ?? "", text });

  leave = (): Promise<unknown> => inTurn(async () => {
    if (!this.claim && !this.signedIn) return;
    const seat = await this.read();
    const isInUse = this.isAtDesk(seat) || seat.presence !== "paused" || seat.claims.some((claim) => claim !== this.claim);
    if (this.claim) await this.port.send({ act: "end", claim: this.claim.claim });
    this.claim = undefined;
    if (this.signedIn && !isInUse) await this.port.send({ act: "sign_out" });
    this.signedIn = false;
  });

  /** A closing page cannot check whether the seat has other work, so it leaves it signed in. */
  leaveAtOnce = (): void => {
    if (this.claim) this.port.send({ act: "end", claim: this.claim.claim }).catch(() => {});
  };

  private isAtDesk(seat: Seat): boolean {
    return seat.desk_here || this.port.hasOwnDesk();
  }

  private async read(): Promise<Seat> {
    const seat = await this.port.read();
    this.claim = seat.claims.find((claim) => claim.conversation === this.conversation && SUPERVISING.includes(claim.role ?? ""));
    return seat;
  }
}
