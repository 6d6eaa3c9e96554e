// A WebSocket that reconnects with back-off, notices a dead connection, and says what state it is in.

import { signal } from "@preact/signals";

/** Besides these, any `state` that `hello` throws. */
export type LinkState = "connecting" | "live" | "reconnecting" | "offline" | "stale" | "replaced" | "refused" | (string & {});

/** What `hello` may throw: `final` gives up, `state` is shown meanwhile, and `after` is the delay in milliseconds. */
export interface HelloFailure {
  final?: boolean;
  state?: LinkState;
  after?: number;
}

export interface LinkHooks<Frame> {
  /** The first frame of each connection. Without one, nothing connects. */
  hello(): object | null | Promise<object | null>;
  frame(frame: Frame): void;
  closed?(code?: number): void;
}

const PULSE_MS = 12_000;
const SILENCE_MS = 25_000;
const RETRY_FIRST_MS = 150;
const RETRY_MOST_MS = 8_000;

export class Link<Frame> {
  readonly state = signal<LinkState>("connecting");
  /** Connections in a row that ended before they were live. */
  failures = 0;
  private socket: WebSocket | null = null;
  private turn: object | null = null;
  private stopped = true;
  private heardAt = 0;
  private downSince: number | null = null;
  private retryAfterMs?: number;
  private timer?: number;
  private pulse?: number;

  /** After `staleAfterMs` without a connection, what is shown may be wrong. */
  constructor(private readonly address: string | (() => string), private readonly hooks: LinkHooks<Frame>, private readonly staleAfterMs = 30_000) {
    addEventListener("online", () => this.retryNow());
    addEventListener("offline", () => this.socket?.close());
    addEventListener("pagehide", () => this.stop());
    addEventListener("pageshow", (event) => event.persisted && this.start());
  }

  async start(): Promise<void> {
    this.stopped = false;
    clearTimeout(this.timer);
    const turn = (this.turn = {});
    let hello: object | null;
    try {
      hello = await this.hooks.hello();
    } catch (thrown) {
      if (turn === this.turn) this.fail((thrown ?? {}) as HelloFailure);
      return;
    }
    if (turn === this.turn && hello) this.connect(hello);
  }

  /** The server has accepted the first frame. */
  live(): void {
    this.failures = 0;
    this.downSince = null;
    this.state.value = "live";
  }

  /** This attempt is over, with or without a socket. */
  fail({ final, state, after }: HelloFailure): void {
    if (final) return this.finish("refused");
    this.drop();
    this.retry(state, after);
  }

  send(frame: object): boolean {
    if (this.socket?.readyState !== WebSocket.OPEN) return false;
    this.socket.send(JSON.stringify(frame));
    return true;
  }

  /** Closes the connection, so that a new one is made. */
  reconnect(): void {
    this.socket?.close();
  }

  retryNow(): void {
    if (!this.stopped && !this.socket) this.start();
  }

  finish(state: LinkState): void {
    this.stop();
    this.state.value = state;
  }

  stop(): void {
    this.stopped = true;
    this.turn = null;
    clearTimeout(this.timer);
    this.drop();
  }

  private drop(): void {
    clearInterval(this.pulse);
    this.socket?.close();
    this.socket = null;
  }

  private connect(hello: object): void {
    const url = new URL(typeof this.address === "string" ? this.address : this.address(), location.href);
    url.protocol = url.protocol.replace("http", "ws");
    const socket = (this.socket = new WebSocket(url));
    socket.onopen = () => this.send(hello);
    socket.onmessage = (event) => {
      if (socket !== this.socket) return;
      this.heardAt = performance.now();
      const frame = JSON.parse(event.data);
      if (frame.type === "bye") this.retryAfterMs = frame.retry_after_ms;
      this.hooks.frame(frame);
    };
    socket.onclose = (event) => socket === this.socket && this.closed(event.code);
    this.heardAt = performance.now();
    clearInterval(this.pulse);
    this.pulse = setInterval(() => {
      const silentMs = performance.now() - this.heardAt;
      if (silentMs > SILENCE_MS) {
        // A half-open connection may take minutes to close by itself.
        this.socket = null;
        socket.close();
        this.closed();
      } else if (silentMs > PULSE_MS && this.state.peek() === "live") this.send({ type: "ping" });
    }, 3_000);
  }

  private closed(code?: number): void {
    clearInterval(this.pulse);
    this.socket = null;
    if (this.stopped) return;
    if (code === 4001) return this.finish("replaced");
    this.hooks.closed?.(code);
    if (!this.stopped) this.retry();
  }

  private retry(state?: LinkState, afterMs?: number): void {
    this.failures += 1;
    this.downSince ??= performance.now();
    const isStale = performance.now() - this.downSince > this.staleAfterMs;
    this.state.value = state ?? (navigator.onLine === false ? "offline" : isStale ? "stale" : "reconnecting");
    const waitMs = Math.min(RETRY_MOST_MS, RETRY_FIRST_MS * 2 ** Math.min(this.failures - 1, 10));
    // Half of it at random: pages that were cut together must not come back together.
    const pauseMs = afterMs || (this.retryAfterMs ?? waitMs * (0.5 + Math.random() / 2));
    this.retryAfterMs = undefined;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.start(), pauseMs);
  }
}
