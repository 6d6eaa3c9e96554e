import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Link } from "./link";

let sockets: MockSocket[];

class MockSocket {
  static OPEN = 1;
  readyState = 1;
  send = vi.fn();
  close = vi.fn();
  onclose?: (event: { code: number }) => void;
  onmessage?: (event: { data: string }) => void;
  constructor() {
    sockets.push(this);
  }
}

async function connected(): Promise<Link<object>> {
  const link = new Link("ws", { hello: () => ({}), frame: () => {} });
  await link.start();
  link.live();
  return link;
}

beforeEach(() => {
  sockets = [];
  vi.useFakeTimers();
  vi.stubGlobal("WebSocket", MockSocket);
});
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

test("a silent connection is pinged, and then replaced", async () => {
  await connected();
  await vi.advanceTimersByTimeAsync(16_000);
  expect(sockets[0].send).toHaveBeenCalledWith('{"type":"ping"}');
  await vi.advanceTimersByTimeAsync(12_000);
  expect(sockets).toHaveLength(2);
});

test("it waits as long as the server asks", async () => {
  await connected();
  sockets[0].onmessage?.({ data: '{"type":"bye","retry_after_ms":5000}' });
  sockets[0].onclose?.({ code: 1001 });
  await vi.advanceTimersByTimeAsync(4_999);
  expect(sockets).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(1);
  expect(sockets).toHaveLength(2);
});

test("it does not take the seat back from another tab", async () => {
  const link = await connected();
  sockets[0].onclose?.({ code: 4001 });
  await vi.advanceTimersByTimeAsync(60_000);
  expect([link.state.value, sockets.length]).toEqual(["replaced", 1]);
});
