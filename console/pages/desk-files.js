// Files in a transcript: a button that downloads, and for an image a preview.
//
// Only formats that cannot hold script are previewed. They are fetched with the agent's token once they scroll into view.

/// <reference path="../types.d.ts" />
import { html, useEffect, useRef, useState } from "./htm-preact.js";
import { act } from "./desk.js";
import { request } from "./desk-mail.js";
import { bytesText, visibleName } from "./text.js";
import { t } from "./words.js";

/** @typedef {import("./desk-context.js").Attachment} Attachment */

const IMAGES = ["image/png", "image/jpeg", "image/gif", "image/webp"];
const OPEN_XML = "application/vnd.openxmlformats-officedocument";
const OFFICE = new Map([
  ["docx", `${OPEN_XML}.wordprocessingml.document`],
  ["xlsx", `${OPEN_XML}.spreadsheetml.sheet`],
  ["pptx", `${OPEN_XML}.presentationml.presentation`],
  ["doc", "application/msword"],
  ["xls", "application/vnd.ms-excel"],
  ["ppt", "application/vnd.ms-powerpoint"],
]);

/** @param {File} file @returns {string} A computer without Office, or with another suite, may not know its types. */
export function mediaType(file) {
  return OFFICE.get(file.name.split(".").pop()?.toLowerCase() ?? "") ?? (file.type || "application/octet-stream");
}

/** @param {{ file: Attachment }} props Its box has its height from the start, so the transcript does not jump. */
function Preview({ file }) {
  const box = useRef(/** @type {Element | null} */ (null));
  const [url, setUrl] = useState("");
  const [hasFailed, setFailed] = useState(false);
  const [isLarge, setLarge] = useState(false);
  useEffect(() => {
    const stop = new AbortController();
    let made = "";
    const watcher = new IntersectionObserver(async (entries) => {
      if (!entries.some((entry) => entry.isIntersecting)) return;
      watcher.disconnect();
      try {
        const bytes = await (await request(`files/${file.file}`, { signal: stop.signal })).arrayBuffer();
        if (!stop.signal.aborted) setUrl((made = URL.createObjectURL(new Blob([bytes], { type: file.media_type }))));
      } catch {
        setFailed(true);
      }
    });
    if (box.current) watcher.observe(box.current);
    return () => (stop.abort(), watcher.disconnect(), URL.revokeObjectURL(made));
  }, [file.file]);
  const name = visibleName(file.name);
  return !hasFailed && html`<button class="image" ref=${box} aria-label=${t("enlarge", { name })} aria-pressed=${isLarge}
    onClick=${() => setLarge(!isLarge)}>${url && html`<img src=${url} alt=${name} onError=${() => setFailed(true)} />`}</button>`;
}

/** @param {{ file: Attachment }} props */
export function FileItem({ file }) {
  return html`${IMAGES.includes(file.media_type) && html`<${Preview} file=${file} />`}
    <button class="file" onClick=${() => act.save(file)}><bdi>${visibleName(file.name)}</bdi>
      ${" "}<small>${bytesText(file.bytes)} · ${t("save")}</small></button>`;
}
