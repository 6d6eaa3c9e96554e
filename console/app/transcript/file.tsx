// A file in a transcript: a download, with a picture that enlarges or a player where the format cannot hold script.

import { Download, FileText, Image, Play, X } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { playOn } from "../lib/devices";
import { download } from "../lib/download";
import { useAction } from "../lib/hooks";
import { bytesText, visibleName } from "../lib/text";
import { Button, IconButton } from "../ui/button";
import type { Attachment } from "./item";
import { shared } from "./messages";
import "./file.css";

const PICTURE = /^image\/(png|jpeg|gif|webp)$/;
const AUDIO = /^audio\/[\w-]+$/;

type Load = () => Promise<Blob>;

class UnplayableError extends Error {}

let failedLoads = 0;

async function playable(file: Blob): Promise<Blob> {
  if (file.type !== "audio/amr") return file;
  // The address is relative to this script. Browsers remember one that has failed.
  const address = `./amr.js${failedLoads ? `?retry=${failedLoads}` : ""}`;
  const { amrAsWav }: typeof import("./amr") = await import(/* @vite-ignore */ address).catch((error) => {
    failedLoads += 1;
    throw error;
  });
  const converted = await amrAsWav(new Uint8Array(await file.arrayBuffer())).catch(() => undefined);
  if (!converted) throw new UnplayableError();
  return converted;
}

/** An address for a blob, for as long as the component shows it. */
export function useBlobAddress(blob?: Blob): string | undefined {
  const [address, setAddress] = useState<string>();
  useLayoutEffect(() => {
    const made = blob && URL.createObjectURL(blob);
    setAddress(made);
    return () => void (made && URL.revokeObjectURL(made));
  }, [blob]);
  return address;
}

function Enlarged({ address, name, onSave, onClose }: { address: string; name: string; onSave(): void; onClose(): void }): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    element.current?.showModal();
    // Browsers ignore `autofocus` in the widget's frame.
    element.current?.querySelector<HTMLElement>("[data-close]")?.focus();
  }, []);
  const close = (): void => element.current?.close();
  // Keys stay here: outside, Esc would also decline an offer or close the widget.
  return (
    <dialog ref={element} class="transcript-enlarged" aria-label={name} onClose={onClose} onKeyDown={(event) => event.stopPropagation()}>
      <div class="transcript-enlarged-bar">
        <bdi class="grow ellipsis">{name}</bdi>
        <IconButton icon={Download} label={shared("download")} onClick={onSave} />
        <IconButton icon={X} label={shared("close")} data-close onClick={close} />
      </div>
      <img src={address} alt={name} onClick={close} />
    </dialog>
  );
}

/** Loads when it scrolls into view. Its box has its height from the start, so the transcript does not jump. */
function Picture({ name, load, onSave, isEager }: { name: string; load: Load; onSave(): void; isEager?: boolean }): VNode | null {
  const box = useRef<HTMLButtonElement>(null);
  const [blob, setBlob] = useState<Blob>();
  const [hasFailed, setFailed] = useState(false);
  const [isLarge, setLarge] = useState(false);
  const address = useBlobAddress(blob);
  useEffect(() => {
    const start = (): void => void load().then(setBlob, () => setFailed(true));
    if (isEager) return start();
    const watcher = new IntersectionObserver((entries) => {
      if (!entries.some((entry) => entry.isIntersecting)) return;
      watcher.disconnect();
      start();
    });
    if (box.current) watcher.observe(box.current);
    return () => watcher.disconnect();
  }, []);
  if (hasFailed) return null;
  return (
    <>
      <button type="button" ref={box} class="transcript-picture image" aria-label={shared("enlarge", { name })} aria-haspopup="dialog" onClick={() => setLarge(!!address)}>
        {address && <img src={address} alt={name} onError={() => setFailed(true)} />}
      </button>
      {isLarge && address && <Enlarged address={address} name={name} onSave={onSave} onClose={() => setLarge(false)} />}
    </>
  );
}

const Failure = ({ text }: { text: string }): VNode => <small class="transcript-file-failure" role="alert">{text}</small>;

interface AudioProps {
  load: Load;
  /** Given for audio that may grow. It is loaded again when this changes, when it is resumed, and when it runs out. */
  revision?: number;
  /** Shown if the audio arrives but cannot be played. */
  unplayable?: string;
}

function Player({ first, load, revision, unplayable }: AudioProps & { first: Blob }): VNode {
  const element = useRef<HTMLAudioElement>(null);
  const [part, setPart] = useState({ blob: first, from: 0, plays: true });
  const known = useRef({ revision, size: first.size, isFresh: true }).current;
  const [failed, setFailed] = useState<Blob>();
  const address = useBlobAddress(part.blob);
  useLayoutEffect(() => {
    const audio = element.current;
    if (!audio || !address) return;
    audio.currentTime = part.from;
    known.isFresh = part.plays;
    return playOn(audio, "speaker", () => part.plays && audio.play().catch(() => {}));
  }, [address]);
  async function extend(hasRunOut = false): Promise<void> {
    const blob = revision === undefined ? undefined : await load().catch(() => undefined);
    const audio = element.current;
    if (!audio || !blob || blob.size <= known.size) return;
    known.size = blob.size;
    audio.defaultPlaybackRate = audio.playbackRate;
    setPart({ blob, from: audio.currentTime, plays: hasRunOut || !audio.paused });
  }
  useEffect(() => void (revision === known.revision || extend()), [revision]);
  const onPlay = (): unknown => (known.isFresh ? (known.isFresh = false) : extend());
  return (
    <>
      <audio ref={element} class="transcript-audio" controls src={address} onPlay={onPlay} onEnded={() => extend(true)} onError={() => setFailed(part.blob)} />
      {failed === part.blob && unplayable && <Failure text={unplayable} />}
    </>
  );
}

/** A button that becomes a player. */
export function AudioButton({ load, revision, unplayable, label, failure }: AudioProps & { label: string; failure: string }): VNode {
  const [blob, setBlob] = useState<Blob>();
  const { busy, error, run } = useAction();
  if (blob) return <Player first={blob} load={load} revision={revision} unplayable={unplayable} />;
  return (
    <>
      <Button small icon={Play} class="play" data-open disabled={busy} onClick={() => run(() => load().then(setBlob))}>{label}</Button>
      {!!error && <Failure text={(error instanceof UnplayableError && unplayable) || failure} />}
    </>
  );
}

/** With `onRequest`, nothing is fetched before a click. */
export function FileView({ file, load, onRequest }: { file: Omit<Attachment, "file">; load: Load; onRequest?: boolean }): VNode {
  const [isWanted, setWanted] = useState(!onRequest);
  const { busy, error, run } = useAction();
  const name = visibleName(file.name);
  const isPicture = PICTURE.test(file.media_type);
  const loadAs = (type: string) => async (): Promise<Blob> => new Blob([await load()], { type });
  // Plain bytes, whatever the sender called them: the file is saved and never opened at this origin.
  const save = (): void => void (busy || run(async () => download(await loadAs("application/octet-stream")(), name)));
  const Icon = isPicture ? Image : FileText;
  return (
    <div class="transcript-attachment">
      {isPicture && isWanted && <Picture name={name} load={loadAs(file.media_type)} onSave={save} isEager={onRequest} />}
      <button type="button" class="transcript-file file" data-save aria-busy={busy} onClick={save}>
        <Icon size={20} aria-hidden />
        <span class="grow"><bdi>{name}</bdi> <small>{bytesText(file.bytes)} · {shared("download")}</small></span>
      </button>
      {isPicture && !isWanted && <Button small icon={Image} data-open onClick={() => setWanted(true)}>{shared("show")}</Button>}
      {AUDIO.test(file.media_type) && <AudioButton load={() => loadAs(file.media_type)().then(playable)} label={shared("play")} failure={shared("download-failed")} unplayable={shared("unplayable")} />}
      {!!error && <Failure text={shared("download-failed")} />}
    </div>
  );
}
