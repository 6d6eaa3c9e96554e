// This page's one video session: its devices, its signalling through the node, and every way in which it ends.

import { effect, type ReadonlySignal, signal, untracked } from "@preact/signals";
import { ApiError, type Schemas } from "../api/client";
import { type Microphone, openMicrophone, playOn } from "../lib/devices";
import { freshId } from "../lib/text";
import type { Item } from "../transcript/item";
import { openVideo, type Side } from "./items";
import { Peer, type Source, SOURCES, type Tracks } from "./peer";

type Status = Schemas["WebVideoResponse"];
type Why = "stopped" | "unanswered" | "lost";

/** One side of one conversation. */
export interface Party {
  side: Side;
  items: ReadonlySignal<Item[]>;
  /** The id of the message that says what last went wrong. */
  problem: { value: string | undefined };
  /** The video whose end this page has reported, or is reporting. */
  ended?: number;
  post(command: Schemas["WebVideo"]): Promise<Status>;
}

const CHECK_EVERY_MS = 3_000;
const ANSWER_WITHIN_MS = 90_000;
const CONNECT_WITHIN_MS = 45_000;
/** Without the node, this page would not hear of a transfer. */
const UNCHECKED_MS_MAX = 30_000;
const REPORT_WITHIN_MS = 2_000;
const CAMERA = { facingMode: "user", width: { ideal: 960 }, height: { ideal: 540 } };
/** An agent's own tab and whole screen show other customers. */
const SCREEN = { customer: { selfBrowserSurface: "include" }, agent: { selfBrowserSurface: "exclude", monitorTypeSurfaces: "exclude" } };

/** Tells this page from the same person's other tabs. */
export const client = freshId();
export const current = signal<Session | undefined>(undefined);
export const isSupported = (): boolean => !!navigator.mediaDevices && "RTCPeerConnection" in window;

const isPassing = (error: unknown): boolean => error instanceof ApiError && (error.problem.status === 429 || (error.problem.status ?? 500) >= 500);

export async function reportEnd(party: Party, video: number, why: Why): Promise<void> {
  party.ended = video;
  await party.post({ action: "end", client, video, why }).catch((error) => isPassing(error) && (party.ended = undefined));
}

/** Accepts the request `video`, or makes one. Call it from a click: it opens the microphone, and `source` beside it. */
export function join(party: Party, source: Source, video?: number): void {
  if (current.peek()) return;
  party.problem.value = undefined;
  const session = new Session(party, video);
  current.value = session;
  session.start(source);
}

export class Session {
  readonly tracks = signal<Tracks>({});
  readonly peer = signal<Peer | undefined>(undefined);
  readonly stage = signal<"devices" | "requested" | "accepted">("devices");
  /** Nothing is sent or played while the agent has another conversation on screen. */
  readonly isHeld = signal(false);
  readonly #speaker = Object.assign(new Audio(), { autoplay: true });
  readonly #cleanUps = [playOn(this.#speaker, "speaker")];
  readonly #opening = new Set<Source>();
  readonly #timers: Partial<Record<"progress" | "node", number>> = {};
  #microphone?: Microphone;
  #video?: number;
  #isOver = false;
  #isChecking = false;
  #isStale = false;
  #unsent?: string;
  #hasRemote = false;

  constructor(readonly party: Party, video?: number) {
    this.#video = video;
  }

  async start(source: Source): Promise<void> {
    const leave = (): void => this.end("lost");
    const timer = setInterval(() => this.#check(), CHECK_EVERY_MS);
    addEventListener("pagehide", leave);
    this.#cleanUps.push(() => removeEventListener("pagehide", leave), () => clearInterval(timer), ...this.#watch());
    await this.turnOn(source);
    if (source === "screen" && !this.tracks.peek().screen) return this.end("stopped");
    if (source !== "microphone") await this.turnOn("microphone");
    if (this.#isOver) return;
    try {
      const video = this.#video;
      this.#video = (await this.party.post(video ? { action: "accept", client, video } : { action: "request", client })).video;
    } catch (error) {
      this.party.problem.value = error instanceof ApiError && error.slug === "unfit" ? "problem-busy" : "problem-start";
      return this.end("lost");
    }
    if (this.#isOver) return this.#report("stopped");
    this.stage.value = "requested";
    this.#endAfter("progress", ANSWER_WITHIN_MS, "unanswered");
    await this.#check();
  }

  /** A device that is missing or refused leaves the rest of the session as it is. */
  async turnOn(source: Source): Promise<void> {
    if (this.#isOver || this.#opening.has(source)) return;
    if (source === "microphone") return (this.#microphone ??= openMicrophone((track) => this.#takeMicrophone(track))).tried;
    this.#opening.add(source);
    try {
      const [track] = (await this.#capture(source)).getTracks();
      if (this.#isOver) return track.stop();
      if (source === "screen") track.contentHint = "detail";
      track.onended = () => this.turnOff(source);
      this.tracks.value = { ...this.tracks.peek(), [source]: track };
    } catch {
      this.party.problem.value ??= `problem-${source}`;
    } finally {
      this.#opening.delete(source);
    }
  }

  turnOff(source: Source): void {
    if (source === "microphone") {
      this.#microphone?.close();
      this.#microphone = undefined;
    }
    const { [source]: track, ...others } = this.tracks.peek();
    track?.stop();
    if (track) this.tracks.value = others;
  }

  end(why: Why): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cleanUps.forEach((cleanUp) => cleanUp());
    Object.values(this.#timers).forEach((timer) => clearTimeout(timer));
    SOURCES.forEach((source) => this.turnOff(source));
    this.#speaker.srcObject = null;
    // The connection, now silent, outlasts the report. Otherwise the other side would report it as lost first.
    const close = (): void => this.peer.peek()?.close();
    if (this.stage.peek() !== "devices") this.#report(why).then(close);
    setTimeout(close, REPORT_WITHIN_MS);
    current.value = undefined;
  }

  async #report(why: Why): Promise<void> {
    if (this.#video) await reportEnd(this.party, this.#video, why);
  }

  #takeMicrophone(microphone?: MediaStreamTrack): void {
    if (microphone) return void (this.tracks.value = { ...this.tracks.peek(), microphone });
    this.turnOff("microphone");
    this.party.problem.value = "problem-microphone";
  }

  #capture(source: "camera" | "screen"): Promise<MediaStream> {
    if (source === "screen") return navigator.mediaDevices.getDisplayMedia({ video: { frameRate: 10 }, ...SCREEN[this.party.side] });
    return navigator.mediaDevices.getUserMedia({ video: CAMERA });
  }

  #endAfter(timer: "progress" | "node", ms: number, why: Why): void {
    clearTimeout(this.#timers[timer]);
    this.#timers[timer] = setTimeout(() => this.end(why), ms);
  }

  #watch(): (() => void)[] {
    const assignment = (items: Item[]): number | undefined => items.findLast((item) => ["assigned", "transferred", "ended"].includes(item.kind))?.n;
    const consentedFor = assignment(this.party.items.peek());
    const followItems = (): void => {
      const [items, video] = [this.party.items.value, this.#video];
      const isOver = assignment(items) !== consentedFor || (items.some((item) => item.n === video) && openVideo(items)?.n !== video);
      untracked(() => (isOver ? this.end("lost") : this.peer.value?.isConnected.value || this.#check()));
    };
    const send = (): void => {
      if (this.peer.value?.isConnected.value) clearTimeout(this.#timers.progress);
      this.#speaker.muted = this.isHeld.value;
      this.peer.value?.send(this.tracks.value, this.isHeld.value).catch(() => this.end("lost"));
    };
    const play = (): void => {
      const track = this.peer.value?.received.value.microphone;
      if (track) this.#speaker.srcObject = new MediaStream([track]);
    };
    return [followItems, send, play].map((run) => effect(run));
  }

  /** Asks the node whether the session still stands, and takes the next step of the negotiation. One check runs at a time. */
  async #check(): Promise<void> {
    const [video, sdp] = [this.#video, this.#unsent];
    this.#isStale = true;
    if (this.#isChecking || this.#isOver || !video || this.stage.peek() === "devices") return;
    [this.#isChecking, this.#isStale] = [true, false];
    try {
      const status = await this.party.post(sdp ? { action: "describe", client, video, sdp } : { action: "status", client });
      this.#unsent = undefined;
      if (this.#isOver || status.video !== video || status.state === "ended") return this.end("lost");
      this.#endAfter("node", UNCHECKED_MS_MAX, "lost");
      await this.#negotiate(status);
      this.#isStale ||= !!this.#unsent;
    } catch (error) {
      if (!isPassing(error)) this.end("lost");
    }
    this.#isChecking = false;
    if (this.#isStale) await this.#check();
  }

  /** The agent offers, and the customer answers. */
  async #negotiate({ ice, sdp }: Status): Promise<void> {
    if (!ice) return;
    const isAgent = this.party.side === "agent";
    let peer = this.peer.peek();
    if (!peer) {
      peer = this.peer.value = new Peer(ice, () => this.end("lost"));
      this.stage.value = "accepted";
      this.#endAfter("progress", CONNECT_WITHIN_MS, "lost");
      if (isAgent) this.#unsent = await peer.offer();
    }
    if (!sdp || this.#hasRemote) return;
    this.#hasRemote = true;
    if (isAgent) await peer.takeAnswer(sdp);
    else this.#unsent = await peer.answer(sdp);
  }
}
