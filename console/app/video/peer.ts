// The WebRTC connection between the two browsers. It is negotiated once, with a place for each source, so that turning a camera or
// a screen on and off needs no signalling. A data channel tells the other side what is on.

import { signal } from "@preact/signals";
import type { Schemas } from "../api/client";

export const SOURCES = ["microphone", "camera", "screen"] as const;
export type Source = (typeof SOURCES)[number];
export type Tracks = Partial<Record<Source, MediaStreamTrack>>;
/** The sources that are on, or `held`. */
type Sending = (Source | "held")[];

/** Every browser has these. All its codecs would make a description too long. */
const CODECS = /\/(opus|VP8|rtx)$/i;
/** An unreachable server must not hold up the description. Once one relay has answered, the others get a moment. */
const GATHER_MS = 5_000;
const OTHER_RELAYS_MS = 700;
const RECOVER_MS = 8_000;

export class Peer {
  readonly isConnected = signal(false);
  readonly received = signal<Tracks>({});
  readonly otherSends = signal<Sending | undefined>(undefined);
  readonly #connection: RTCPeerConnection;
  readonly #channel: RTCDataChannel;

  constructor(ice: NonNullable<Schemas["WebVideoResponse"]["ice"]>, onLost: () => void) {
    const connection = new RTCPeerConnection({ iceServers: ice.ice_servers, iceTransportPolicy: ice.relay_only ? "relay" : "all", bundlePolicy: "max-bundle" });
    const channel = connection.createDataChannel("sending", { negotiated: true, id: 0 });
    [this.#connection, this.#channel] = [connection, channel];
    let recovery: number | undefined;
    connection.onconnectionstatechange = channel.onopen = () => {
      const state = connection.connectionState;
      clearTimeout(recovery);
      this.isConnected.value = state === "connected" && channel.readyState === "open";
      if (state === "failed") onLost();
      else if (state === "disconnected") recovery = setTimeout(onLost, RECOVER_MS);
    };
    channel.onclose = onLost;
    channel.onmessage = ({ data }) => (this.otherSends.value = String(data).split(" ", SOURCES.length) as Sending);
  }

  offer(): Promise<string> {
    for (const source of SOURCES) {
      const kind = source === "microphone" ? "audio" : "video";
      const codecs = RTCRtpReceiver.getCapabilities(kind)?.codecs.filter((codec) => CODECS.test(codec.mimeType));
      this.#connection.addTransceiver(kind).setCodecPreferences?.(codecs ?? []);
    }
    return this.#describe();
  }

  async answer(sdp: string): Promise<string> {
    await this.#connection.setRemoteDescription({ type: "offer", sdp });
    for (const transceiver of this.#connection.getTransceivers()) transceiver.direction = "sendrecv";
    return this.#describe();
  }

  takeAnswer(sdp: string): Promise<void> {
    return this.#connection.setRemoteDescription({ type: "answer", sdp });
  }

  /** Sends exactly these tracks, or none while held. */
  async send(tracks: Tracks, isHeld: boolean): Promise<void> {
    const sent = isHeld ? {} : tracks;
    const replaced = this.#connection.getTransceivers().map(({ sender }, at) => sender.replaceTrack(sent[SOURCES[at]] ?? null));
    if (this.#channel.readyState === "open") this.#channel.send(isHeld ? "held" : SOURCES.filter((source) => sent[source]).join(" "));
    await Promise.all(replaced);
  }

  close(): void {
    this.#connection.close();
  }

  async #describe(): Promise<string> {
    const connection = this.#connection;
    const gathered = new Promise((done) => {
      setTimeout(done, GATHER_MS);
      connection.onicecandidate = ({ candidate }) => (candidate ? candidate.type === "relay" && setTimeout(done, OTHER_RELAYS_MS) : done(undefined));
    });
    await connection.setLocalDescription();
    this.received.value = Object.fromEntries(SOURCES.map((source, at) => [source, connection.getTransceivers()[at]?.receiver.track]));
    await gathered;
    return connection.localDescription?.sdp ?? "";
  }
}
