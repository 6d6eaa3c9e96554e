// One WebRTC audio connection to the node that holds a call. The node has a public address, so no STUN server is asked.

/** The problem type of a microphone that is missing, blocked or broken. */
export const NO_MICROPHONE = "no-microphone";

export class MicrophoneError extends Error {
  readonly type = NO_MICROPHONE;
}

export type SoftphoneState = "connecting" | "live" | "closed";

/** Rejects with a `MicrophoneError`. Browsers give no microphone to a page without HTTPS. */
export async function microphone(): Promise<MediaStream> {
  try {
    return await navigator.mediaDevices.getUserMedia({ audio: true });
  } catch {
    throw new MicrophoneError();
  }
}

export function release(stream: MediaStream | undefined): void {
  stream?.getTracks().forEach((track) => track.stop());
}

export class Softphone {
  state: SoftphoneState = "connecting";
  readonly #peer = new RTCPeerConnection();
  readonly #speaker = new Audio();
  readonly #onChange: (state: SoftphoneState) => void;
  #stream: MediaStream | undefined;
  #isMuted = false;

  constructor(onChange: (state: SoftphoneState) => void) {
    this.#onChange = onChange;
    this.#speaker.autoplay = true;
    this.#peer.ontrack = (event) => (this.#speaker.srcObject = new MediaStream([event.track]));
    this.#peer.onconnectionstatechange = () => {
      if (this.#peer.connectionState === "connected") this.#become("live");
      else if (["disconnected", "failed"].includes(this.#peer.connectionState)) this.close();
    };
  }

  /** `exchange` sends the SDP offer and returns the node's answer. A failure closes the connection. */
  async connect(exchange: (offer: string) => Promise<string>, listensOnly = false): Promise<void> {
    try {
      this.#stream = listensOnly ? undefined : await microphone();
      this.mute(this.#isMuted);
      const track = this.#stream?.getAudioTracks()[0];
      track?.addEventListener("ended", () => this.close());
      const { sender } = this.#peer.addTransceiver(track ?? "audio", { direction: track ? "sendrecv" : "recvonly" });
      await this.#peer.setLocalDescription();
      const sdp = await exchange(this.#peer.localDescription?.sdp ?? "");
      await this.#peer.setRemoteDescription({ type: "answer", sdp });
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
    this.#peer.close();
    this.#speaker.srcObject = null;
    this.#become("closed");
  }

  #become(state: SoftphoneState): void {
    if (this.state === state || this.state === "closed") return;
    this.state = state;
    this.#onChange(state);
  }
}
