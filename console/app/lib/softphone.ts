// One WebRTC audio connection to the node that holds a call.
// The offer waits for no candidates: the node learns the browser's address, or its TURN relay's, from the connectivity checks.

import { chosen, followDevice, playOn } from "./devices";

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

/** The chosen one, or else the default. Rejects with a `MicrophoneError`. Browsers give no microphone to a page without HTTPS. */
export async function microphone(): Promise<MediaStream> {
  const exact = chosen.microphone.peek();
  const open = (audio: MediaTrackConstraints | true): Promise<MediaStream> => navigator.mediaDevices.getUserMedia({ audio });
  try {
    return await (exact ? open({ deviceId: { exact } }).catch(() => open(true)) : open(true));
  } catch {
    throw new MicrophoneError();
  }
}

export function release(stream: MediaStream | undefined): void {
  stream?.getTracks().forEach((track) => track.stop());
}

export class Softphone {
  state: SoftphoneState = "connecting";
  readonly #speaker = new Audio();
  readonly #onChange: (state: SoftphoneState) => void;
  readonly #stops = [playOn(this.#speaker, "speaker")];
  #peer: RTCPeerConnection | undefined;
  #stream: MediaStream | undefined;
  #isMuted = false;

  constructor(onChange: (state: SoftphoneState) => void) {
    this.#onChange = onChange;
    this.#speaker.autoplay = true;
  }

  /** A failure closes the connection. */
  async connect({ ice, exchange }: Signalling, listensOnly = false): Promise<void> {
    try {
      const [{ ice_servers, relay_only }] = await Promise.all([ice(), listensOnly || microphone().then((stream) => this.#adopt(stream))]);
      if (this.state === "closed") return;
      const peer = (this.#peer = new RTCPeerConnection({ iceServers: ice_servers, iceTransportPolicy: relay_only ? "relay" : "all" }));
      peer.ontrack = (event) => (this.#speaker.srcObject = new MediaStream([event.track]));
      peer.onconnectionstatechange = () => {
        if (peer.connectionState === "connected") this.#become("live");
        else if (["disconnected", "failed"].includes(peer.connectionState)) this.close();
      };
      const track = this.#stream?.getAudioTracks()[0];
      const { sender } = peer.addTransceiver(track ?? "audio", { direction: track ? "sendrecv" : "recvonly" });
      if (track) this.#followMicrophone(sender);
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
    this.#stream?.getTracks().forEach((track) => (track.enabled = !isMuted));
  }

  close(): void {
    release(this.#stream);
    this.#stops.splice(0).forEach((stop) => stop());
    this.#peer?.close();
    this.#speaker.srcObject = null;
    this.#become("closed");
  }

  /** Whether the microphone is still wanted, now that it is open. */
  #adopt(stream: MediaStream): boolean {
    release(this.#stream);
    this.#stream = stream;
    this.mute(this.#isMuted);
    if (this.state === "closed") release(stream);
    return this.state !== "closed";
  }

  /** Changes the microphone without a new connection. Only having none at all closes it. */
  #followMicrophone(sender: RTCRtpSender): void {
    let turn = Promise.resolve();
    const replace = async (): Promise<void> => {
      if (this.state === "closed") return;
      const stream = await microphone();
      const [track] = stream.getAudioTracks();
      track.onended = reopen;
      if (this.#adopt(stream)) await sender.replaceTrack(track);
    };
    const reopen = (): void => {
      turn = turn.then(replace).catch(() => void (sender.track?.readyState === "live" || this.close()));
    };
    if (sender.track) sender.track.onended = reopen;
    let isFollowing = false;
    this.#stops.push(followDevice("microphone", () => isFollowing && reopen()));
    isFollowing = true;
  }

  #become(state: SoftphoneState): void {
    if (this.state === state || this.state === "closed") return;
    this.state = state;
    this.#onChange(state);
  }
}
