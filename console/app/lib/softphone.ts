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

type Prepared = [microphone: Promise<void>, offer: Promise<RTCSessionDescriptionInit>];

const configuration = ({ ice_servers, relay_only }: Ice): RTCConfiguration => ({ iceServers: ice_servers, iceTransportPolicy: relay_only ? "relay" : "all" });

export class Softphone {
  state: SoftphoneState = "connecting";
  readonly #speaker = new Audio();
  readonly #stops = [playOn(this.#speaker, "speaker")];
  #peer: RTCPeerConnection | undefined;
  #track: MediaStreamTrack | undefined;
  #prepared: Prepared | undefined;
  #isMuted = false;

  constructor(public onChange?: (state: SoftphoneState) => void) {
    this.#speaker.autoplay = true;
  }

  /** A failure closes the connection. */
  connect({ ice, exchange }: Signalling, listensOnly = false): Promise<void> {
    return this.#orClose(async () => {
      const [servers] = await Promise.all([ice(), listensOnly || this.#openMicrophone()]);
      if (this.state === "closed") return;
      const peer = this.#openPeer(servers, listensOnly);
      await peer.setLocalDescription();
      await this.#takeAnswer(peer, await exchange(peer.localDescription?.sdp ?? ""));
    });
  }

  /** Opens the microphone and makes the offer for `connectAtOnce`. It does not use the network. */
  prepare(): Promise<void> {
    return this.#orClose(() => Promise.all(this.#prepare()));
  }

  /** Connects with one request, whose answer also names the servers. The node sees no connection until the microphone works. */
  connectAtOnce(exchange: (offer: string) => Promise<Ice & { sdp?: string }>): Promise<void> {
    return this.#orClose(async () => {
      const [microphone, offered] = this.#prepare();
      const [, offer, answer] = await Promise.all([microphone, offered, offered.then(({ sdp = "" }) => exchange(sdp))]);
      const peer = this.#peer;
      if (!peer || !answer.ice_servers || this.state === "closed") return this.close();
      peer.setConfiguration({ ...peer.getConfiguration(), ...configuration(answer) });
      await Promise.all([peer.setLocalDescription(offer), this.#takeAnswer(peer, answer.sdp)]);
    });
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

  async #orClose(work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  #prepare(): Prepared {
    return (this.#prepared ??= [this.#openMicrophone(), this.#openPeer({}, false).createOffer()]);
  }

  #openPeer(servers: Ice, listensOnly: boolean): RTCPeerConnection {
    const peer = (this.#peer = new RTCPeerConnection(configuration(servers)));
    peer.ontrack = (event) => (this.#speaker.srcObject = new MediaStream([event.track]));
    peer.onconnectionstatechange = () => {
      if (peer.connectionState === "connected") this.#become("live");
      else if (["disconnected", "failed"].includes(peer.connectionState)) this.close();
    };
    peer.addTransceiver(this.#track ?? "audio", { direction: listensOnly ? "recvonly" : "sendrecv" });
    return peer;
  }

  async #takeAnswer(peer: RTCPeerConnection, sdp?: string): Promise<void> {
    await peer.setRemoteDescription({ type: "answer", sdp });
    const [{ transport }] = peer.getSenders();
    transport?.addEventListener("statechange", () => transport.state === "closed" && this.close());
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
    this.onChange?.(state);
  }
}
