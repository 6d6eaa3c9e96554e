// Video in a conversation, for either side: the question of consent, then the pictures and their controls.

import type { Signal } from "@preact/signals";
import { Maximize2, Mic, MicOff, Minimize2, ScreenShare, Video, VideoOff, X } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button, IconButton } from "../ui/button";
import { openVideo } from "./items";
import { t } from "./messages";
import type { Source } from "./peer";
import { client, current, isSupported, join, type Party, reportEnd, type Session } from "./session";
import "./video.css";

interface PanelProps {
  party: Party;
  /** The other side's name. */
  name: string;
  /** Whether this side has pressed its Video button, and has yet to choose what to share. */
  isChoosing: Signal<boolean>;
  /** In another call. */
  isBusy?: boolean;
}

/** On, and off. */
const ICONS = { camera: [Video, VideoOff], screen: [ScreenShare, ScreenShare], microphone: [Mic, MicOff] };

/** Phones cannot share their screen. */
const sources = (): Source[] => ("getDisplayMedia" in navigator.mediaDevices ? ["camera", "screen", "microphone"] : ["camera", "microphone"]);

/** It never takes the focus, so that a key meant for the message field cannot give consent. */
function Consent({ party, name, isChoosing, isBusy, video }: PanelProps & { video?: number }): VNode {
  const obstacle = !isSupported() ? "problem-browser" : isBusy && "problem-busy";
  function choose(source?: Source): void {
    isChoosing.value = false;
    party.problem.value = undefined;
    if (source) join(party, source, video);
    else if (video) party.post({ action: "decline", client, video }).catch(() => (party.problem.value = "problem-send"));
  }
  return (
    <section class="video-card" data-video="consent" aria-label={t("title")}>
      <strong role="alert">{t(video ? "invited" : "invite", { name })}</strong>
      <p>{t(obstacle || `consent-${party.side}`)}</p>
      <div class="video-controls">
        {!obstacle && sources().map((source) => <Button key={source} id={`video-with-${source}`} icon={ICONS[source][0]} onClick={() => choose(source)}>{t(`with-${source}`)}</Button>)}
        <Button id="video-decline" onClick={() => choose()}>{t(video ? "decline" : "cancel")}</Button>
      </div>
    </section>
  );
}

function Picture({ track, kind, name }: { track: MediaStreamTrack; kind: string; name: string }): VNode {
  const element = useRef<HTMLVideoElement>(null);
  useLayoutEffect(() => void (element.current && (element.current.srcObject = new MediaStream([track]))), [track]);
  return <video ref={element} data-picture={kind} aria-label={t(`picture-${kind}`, { name })} autoplay muted playsInline />;
}

function stateOf({ peer, stage, isHeld }: Session): string {
  if (!peer.value?.isConnected.value || !peer.value.otherSends.value) return stage.value;
  if (isHeld.value) return "holding";
  const sends = peer.value.otherSends.value;
  return sends.includes("held") ? "held" : sends.includes("microphone") ? "live" : "muted";
}

export function SourceButton({ id, session, source }: { id: string; session: Session; source: Source }): VNode {
  const isOn = !!session.tracks.value[source];
  function toggle(): void {
    session.party.problem.value = undefined;
    if (isOn) session.turnOff(source);
    else session.turnOn(source);
  }
  const label = t(isOn ? `off-${source}` : `on-${source}`);
  return <IconButton id={id} icon={ICONS[source][isOn ? 0 : 1]} data-on={isOn} disabled={stateOf(session) === "devices"} label={label} onClick={toggle} />;
}

function Stage({ session, name }: { session: Session; name: string }): VNode {
  const box = useRef<HTMLElement>(null);
  const [isLarge, setLarge] = useState(false);
  useLayoutEffect(() => box.current?.addEventListener("fullscreenchange", () => setLarge(!!document.fullscreenElement)), []);
  // Where the browser refuses the full screen, the style sheet still fills the page.
  function resize(): void {
    setLarge(!isLarge);
    (isLarge ? document.exitFullscreen?.() : box.current?.requestFullscreen?.())?.catch(() => {});
  }
  const [own, peer, state] = [session.tracks.value, session.peer.value, stateOf(session)];
  const theirs = (source: Source): MediaStreamTrack | undefined => (peer?.otherSends.value?.includes(source) ? peer.received.value[source] : undefined);
  const pictures = Object.entries({ screen: theirs("screen"), camera: theirs("camera"), own: own.camera });
  return (
    <section ref={box} class="video-stage" data-video={state} data-large={isLarge || undefined} data-palette="dark" aria-label={t("title")}>
      <div class="video-pictures">{pictures.flatMap(([kind, track]) => (track ? <Picture key={kind} kind={kind} track={track} name={name} /> : []))}</div>
      <div class="video-controls">
        <p role="status">{t(`stage-${state}`, { name })}{own.screen && <b>{t("sharing")}</b>}</p>
        {sources().map((source) => <SourceButton key={source} id={`video-${source}`} session={session} source={source} />)}
        <IconButton id="video-size" icon={isLarge ? Minimize2 : Maximize2} label={t(isLarge ? "shrink" : "enlarge")} onClick={resize} />
        <Button id="video-end" kind="danger" onClick={() => session.end("stopped")}>{t("end")}</Button>
      </div>
    </section>
  );
}

function Content(props: PanelProps): VNode | null {
  const { party, name, isChoosing } = props;
  const [session, open] = [current.value, openVideo(party.items.value)];
  if (session?.party === party) return <Stage session={session} name={name} />;
  if (!open || open.n === party.ended) return isChoosing.value ? <Consent {...props} /> : null;
  if (!open.isAccepted && open.by !== party.side) return <Consent {...props} video={open.n} />;
  return (
    <div class="video-card video-controls" data-video="elsewhere">
      <p role="status">{t("elsewhere")}</p>
      <Button id="video-end" kind="danger" onClick={() => reportEnd(party, open.n, "stopped")}>{t("end")}</Button>
    </div>
  );
}

export function Panel(props: PanelProps): VNode {
  const { party: { problem }, isChoosing } = props;
  useLayoutEffect(() => () => void (isChoosing.value = false), [isChoosing]);
  return (
    <>
      <Content {...props} />
      {problem.value && (
        <div class="video-card video-controls" data-problem={problem.value}>
          <p role="alert">{t(problem.value)}</p>
          <IconButton id="video-dismiss" small icon={X} label={t("dismiss")} onClick={() => (problem.value = undefined)} />
        </div>
      )}
    </>
  );
}
