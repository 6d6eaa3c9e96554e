import { expect, test } from "vitest";
import type { Schemas } from "../api/client";
import { DeskSignedOut, Guest, type SeatPort } from "./guest";

type Seat = Awaited<ReturnType<SeatPort["read"]>>;

const claim = (role: string): Schemas["SeatClaim"] => ({ claim: "9", contact: "1", conversation: "c", n: 1, role });

function guestAt(first: Partial<Seat>, hasOwnDesk = false) {
  const seat: Seat = { presence: "signed_out", linked: false, desk_here: false, claims: [], ...first };
  const sent: string[] = [];
  async function send(command: Schemas["SeatCommand"]): Promise<void> {
    sent.push(command.act);
    if (command.act === "sign_in") Object.assign(seat, { presence: "paused", linked: true });
    if (command.act === "join") seat.claims = [claim(command.role)];
    if (command.act === "end") seat.claims = [];
  }
  return { seat, sent, guest: new Guest("c", { read: async () => structuredClone(seat), send, hasOwnDesk: () => hasOwnDesk }) };
}

test("a seat that was signed out is signed in for the visit, and out after it", async () => {
  const { guest, sent } = guestAt({});
  await guest.join("whisper");
  await guest.join("barge");
  await guest.leave();
  expect(sent).toEqual(["sign_in", "join", "end", "join", "end", "sign_out"]);
});

test("a seat with its own desk is neither signed in nor out, even while that reconnects", async () => {
  const { guest, sent } = guestAt({ presence: "paused" }, true);
  await guest.join("whisper");
  await guest.leave();
  expect(sent).toEqual(["join", "end"]);
});

test("a desk that is signed out stays so", async () => {
  const { guest, sent } = guestAt({ desk_here: true });
  await expect(guest.join("barge")).rejects.toBeInstanceOf(DeskSignedOut);
  expect(sent).toEqual([]);
});

test("a desk that opens during the visit keeps the seat", async () => {
  const { guest, seat, sent } = guestAt({});
  await guest.join("whisper");
  seat.desk_here = true;
  await guest.leave();
  expect(sent).not.toContain("sign_out");
});

test("closing the panel leaves the reader's own consult alone", async () => {
  const { guest, sent } = guestAt({ presence: "ready", linked: true, claims: [claim("consult")] });
  await guest.refresh();
  await guest.leave();
  expect(sent).toEqual([]);
});

test("a whispered text stays internal after the role has changed", async () => {
  const { guest, sent } = guestAt({});
  await guest.join("barge");
  await guest.say("whisper", "only for the agent");
  expect(sent.at(-1)).toBe("whisper");
});
