// One WebRTC audio connection to the node that holds a call.
// The offer waits for no candidates: the node learns the browser's address, or its TURN relay's, from the connectivity checks.

import { openMicrophone, playOn } from "./devices";

/** The problem type of a microphone that is missing, blocked or broken. */
export const NO_MICROPHONE = "no-microphone";

export class MicrophoneError extends Error {
  readonly type = NO_MICROPHONE;
}

export type SoftphoneState = "connecting" | "live" | "closed";

/** A line's STUN and TURN servers. */
export interface Ice {
  ice_servers?: RTCIceServer[];
  relay_only?: boolean;
}

export interface Signalling {
  ice(): Promise<Ice>;
  /** Sends the SDP offer and returns the node's answer. */
  exchange(offer: string): Promise<string>;
}

export class Softphone {
  state: SoftphoneState = "connecting";
  readonly #speaker = new Audio();
  readonly #onChange: (state: SoftphoneState) => void;
  readonly #stops = [playOn(this.#speaker, "speaker")];
  #peer: RTCPeerConnection | undefined;
  #track: MediaStreamTrack | undefined;
  #isMuted = false;

  constructor(onChange: (state: SoftphoneState) => void) {
    this.#onChange = onChange;
    this.#speaker.autoplay = true;
  }

  /** A failure closes the connection. */
  async connect({ ice, exchange }: Signalling, listensOnly = false): Promise<void> {
    try {
      const [{ ice_servers, relay_only }] = await Promise.all([ice(), listensOnly || this.#openMicrophone()]);
      if (this.state === "closed") return;
      const peer = (this.#peer = new RTCPeerConnection({ iceServers: ice_servers, iceTransportPolicy: relay_only ? "relay" : "all" }));
      peer.ontrack = (event) => (this.#speaker.srcObject = new MediaStream([event.track]));
      peer.onconnectionstatechange = () => {
        if (peer.connectionState === "connected") this.#become("live");
        else if (["disconnected", "failed"].includes(peer.connectionState)) this.close();
      };
      const track = this.#track;
      const { sender } = peer.addTransceiver(track ?? "audio", { direction: track ? "sendrecv" : "recvonly" });
      await peer.setLocalDescription();
      await peer.setRemoteDescription({ type: "answer", sdp: await exchange(peer.localDescription?.sdp ?? "") });
      sender.transport?.addEventListener("statechange", () => sender.transport?.state === "closed" && this.close());
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Also holds for a microphone that is opened later. */
  mute(isMuted: boolean): void {
    this.#isMuted = isMuted;
    if (this.#track) this.#track.enabled = !isMuted;
  }

  close(): void {
    this.#stops.splice(0).forEach((stop) => stop());
    this.#peer?.close();
    this.#speaker.srcObject = null;
    this.#become("closed");
  }

  /** The microphone changes without a new connection. Only having none at all closes it. */
  async #openMicrophone(): Promise<void> {
    const isClosed = (): boolean => this.state === "closed";
    if (isClosed()) return;
    const { tried, close } = openMicrophone((track) => {
      if (!track) return this.#track && this.close();
      this.#track = track;
      this.mute(this.#isMuted);
      this.#peer?.getSenders()[0].replaceTrack(track).catch(() => this.close());
    });
    this.#stops.push(close);
    await tried;
    if (!this.#track && !isClosed()) throw new MicrophoneError();
  }

  #become(state: SoftphoneState): void {
    if (this.state === state || this.state === "closed") return;
    this.state = state;
    this.#onChange(state);
  }
}
