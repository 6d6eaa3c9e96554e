// Asks whether the queue is open, whether anybody is online, whether calls are offered, and about a signed-in customer's other chats.
// A socket is told the first three unasked.

import { ok, type Schemas } from "../api/client";
import { others } from "./identity";
import { web } from "./session";
import { closed, currentQueue, isStaffed, mayCall, stage } from "./state";

export type Availability = Schemas["WebHoursResponse"] & { staffed?: boolean; call: boolean };

const HOURS_EVERY_MS = 60_000;
const STAFF_EVERY_MS = 15_000;
const OTHERS_EVERY_MS = 10_000;
/** One question serves a burst of items. */
const BURST_MS = 50;

const timers: { hours?: number; staff?: number } = {};
const aboutQueue = (): { params: { query: { queue?: string } } } => ({ params: { query: { queue: currentQueue.peek() } } });
const nothing = (): undefined => undefined;

export function takeAvailability(told: Availability): void {
  Object.values(timers).forEach(clearTimeout);
  closed.value = told.open ? undefined : told;
  isStaffed.value = told.staffed;
  mayCall.value = told.call;
}

/** Asks again for as long as nobody is online or the customer waits. */
async function checkStaff(): Promise<void> {
  isStaffed.value = (await ok(web.GET("/v1/web/availability", aboutQueue())).catch(nothing))?.staffed;
  clearTimeout(timers.staff);
  if (isStaffed.peek() === false || stage.peek() === "waiting") timers.staff = setTimeout(checkStaff, STAFF_EVERY_MS);
}

/** Asks again for as long as the queue is closed. */
export function checkHours(afterMs = BURST_MS): void {
  clearTimeout(timers.hours);
  timers.hours = setTimeout(async () => {
    checkStaff();
    const hours = await ok(web.GET("/v1/web/hours", aboutQueue())).catch(nothing);
    closed.value = hours?.open === false ? hours : undefined;
    if (hours?.open === false) checkHours(Math.min(HOURS_EVERY_MS, (hours.opens_at ?? Infinity) - (hours.at ?? 0)));
  }, afterMs);
}

export async function checkCalls(): Promise<void> {
  mayCall.value = !!(await ok(web.GET("/v1/web/call")).catch(nothing))?.available;
}

export function watchOtherChats(): void {
  setInterval(async () => {
    if (document.hidden || !others.peek().length) return;
    others.value = (await ok(web.GET("/v1/web/conversations")).catch(nothing))?.others ?? others.peek();
  }, OTHERS_EVERY_MS);
}
