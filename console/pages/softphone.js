// One WebRTC audio connection to the node that holds a call. The node has a public address, so no STUN server is asked.

/** The problem type of a microphone that is missing, blocked or broken. */
export const NO_MICROPHONE = "no-microphone";

/** @returns {Promise<MediaStream>} Rejects with a problem. Browsers give no microphone to a page without HTTPS. */
export async function microphone() {
  try {
    return await navigator.mediaDevices.getUserMedia({ audio: true });
  } catch {
    throw { type: NO_MICROPHONE };
  }
}

/** @param {MediaStream | undefined} stream */
export const release = (stream) => stream?.getTracks().forEach((track) => track.stop());

export class Softphone {
  /** @type {"connecting" | "live" | "closed"} */
  state = "connecting";
  peer = new RTCPeerConnection();
  speaker = new Audio();
  /** @type {MediaStream | undefined} */
  stream;

  /** @param {() => void} changed Called when the state changes. */
  constructor(changed) {
    this.changed = changed;
    this.speaker.autoplay = true;
    this.peer.ontrack = (event) => (this.speaker.srcObject = new MediaStream([event.track]));
    this.peer.onconnectionstatechange = () => {
      if (this.peer.connectionState === "connected") this.#become("live");
      else if (["disconnected", "failed"].includes(this.peer.connectionState)) this.close();
    };
  }

  /**
   * @param {(offer: string) => Promise<string>} exchange Gets the node's answer.
   * @param {boolean} [listensOnly]
   */
  async connect(exchange, listensOnly) {
    try {
      this.stream = listensOnly ? undefined : await microphone();
      const track = this.stream?.getAudioTracks()[0];
      track?.addEventListener("ended", () => this.close());
      const { sender } = this.peer.addTransceiver(track ?? "audio", { direction: track ? "sendrecv" : "recvonly" });
      await this.peer.setLocalDescription();
      await this.peer.setRemoteDescription({ type: "answer", sdp: await exchange(this.peer.localDescription?.sdp ?? "") });
      sender.transport?.addEventListener("statechange", () => sender.transport?.state === "closed" && this.close());
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** @param {boolean} isMuted */
  mute(isMuted) {
    this.stream?.getTracks().forEach((track) => (track.enabled = !isMuted));
  }

  close() {
    release(this.stream);
    this.peer.close();
    this.speaker.srcObject = null;
    this.#become("closed");
  }

  /** @param {"live" | "closed"} state */
  #become(state) {
    if (this.state === state || this.state === "closed") return;
    this.state = state;
    this.changed();
  }
}
