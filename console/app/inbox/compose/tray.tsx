// Files that wait to be sent, and the three ways to add them: choosing, pasting and dropping.

import { FileText, Paperclip, RotateCw, X } from "lucide-preact";
import type { RefObject, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { bytesText, visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { t } from "./messages";
import "./tray.css";

export interface TrayFile {
  id: string;
  name: string;
  bytes: number;
  /** Its content, if the page still has it. */
  blob?: Blob;
  state?: "uploading" | "sending" | "interrupted";
}

/** Only formats that cannot hold script are previewed. */
export const PICTURES = ["image/png", "image/jpeg", "image/gif", "image/webp"];

function Thumbnail({ blob }: { blob?: Blob }): VNode {
  const [url, setUrl] = useState("");
  useEffect(() => {
    if (!blob || !PICTURES.includes(blob.type)) return;
    const made = URL.createObjectURL(blob);
    setUrl(made);
    return () => URL.revokeObjectURL(made);
  }, [blob]);
  return <span class="tray-thumbnail">{url ? <img src={url} alt="" onError={() => setUrl("")} /> : <FileText size={20} aria-hidden />}</span>;
}

export function Tray({ files, onRemove, onRetry }: { files: TrayFile[]; onRemove(id: string): void; onRetry?(id: string): void }): VNode | null {
  if (!files.length) return null;
  return (
    <ul class="tray" aria-label={t("files")}>
      {files.map(({ id, name, bytes, blob, state }) => (
        <li key={id} class="attachment" data-state={state ?? "ready"}>
          <Thumbnail blob={blob} />
          <span class="tray-name">
            <bdi class="ellipsis" title={visibleName(name)}>{visibleName(name)}</bdi>
            <small role="status">{state ? t(`file-${state}`) : bytesText(bytes)}</small>
          </span>
          {state === "interrupted" && <IconButton small data-retry icon={RotateCw} label={t("file-retry", { name: visibleName(name) })} onClick={() => onRetry?.(id)} />}
          <IconButton small data-remove icon={X} label={t("file-remove", { name: visibleName(name) })} onClick={() => onRemove(id)} />
        </li>
      ))}
    </ul>
  );
}

export function AttachButton({ onFiles }: { onFiles(files: File[]): void }): VNode {
  function chosen({ currentTarget: input }: { currentTarget: HTMLInputElement }): void {
    const files = [...(input.files ?? [])];
    input.value = "";
    onFiles(files);
  }
  return (
    <label class="attach tray-attach button quiet small icon" title={t("attach")}>
      <Paperclip size={16} aria-hidden />
      <input type="file" multiple aria-label={t("attach")} onChange={chosen} />
    </label>
  );
}

/** Office programs copy a picture of the selection beside its text; then the text is meant. File managers add only the names. */
export function pastedFiles(data: Pick<DataTransfer, "files" | "getData"> | null): File[] {
  const files = [...(data?.files ?? [])];
  return data?.getData("text/html") && data.getData("text/plain").trim() ? [] : files;
}

export const onPasteFiles = (onFiles: (files: File[]) => void) => (event: ClipboardEvent): void => {
  const files = pastedFiles(event.clipboardData);
  if (!files.length) return;
  event.preventDefault();
  onFiles(files);
};

/** Takes files that are dropped on the nearest `area` around an element. Returns whether some are held over it. */
export function useDrop(inside: RefObject<HTMLElement | null>, area: string, onFiles: (files: File[]) => void): boolean {
  const [isOver, setOver] = useState(false);
  const take = useRef(onFiles);
  take.current = onFiles;
  useEffect(() => {
    const target = inside.current?.closest<HTMLElement>(area) ?? inside.current;
    const stop = new AbortController();
    function listen(type: "dragover" | "dragleave" | "drop", then: (event: DragEvent) => void): void {
      target?.addEventListener(type, (event) => {
        if (!event.dataTransfer?.types.includes("Files")) return;
        event.preventDefault();
        event.stopPropagation();
        then(event);
      }, { signal: stop.signal });
    }
    listen("dragover", () => setOver(true));
    listen("dragleave", (event) => setOver(Boolean(target?.contains(event.relatedTarget as Node | null))));
    listen("drop", (event) => {
      setOver(false);
      take.current([...(event.dataTransfer?.files ?? [])]);
    });
    return () => stop.abort();
  }, []);
  return isOver;
}

/** Keeps the browser from opening a file that is dropped where nothing takes it. Returns the function that stops this. */
export function ignoreStrayDrops(): () => void {
  function ignore(event: DragEvent): void {
    if (event.defaultPrevented || event.target instanceof HTMLInputElement || !event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    event.dataTransfer.dropEffect = "none";
  }
  const stop = new AbortController();
  for (const type of ["dragover", "drop"] as const) addEventListener(type, ignore, { signal: stop.signal });
  return () => stop.abort();
}

export const DropHint = (): VNode => <div class="tray-drop"><Paperclip size={18} aria-hidden />{t("files-drop")}</div>;
