// Click-to-call on the customer's page. The page loads it with the first call.

/// <reference path="../types.d.ts" />
import { html } from "./htm-preact.js";
import { NO_MICROPHONE, Softphone } from "./softphone.js";
import { t, whyText } from "./words.js";

/** @typedef {{ url: URL, headers: () => Record<string, string>, update: () => void, note: (text: string) => void }} Page */

/** @type {Softphone | undefined} */
let phone;
let isMuted = false;

/** @param {Page} page */
export async function call({ url, headers, update, note }) {
  if (phone && phone.state !== "closed") return;
  /** @param {string} sdp @returns {Promise<string>} */
  const exchange = async (sdp) => {
    const response = await fetch(url, { method: "POST", headers: headers(), body: JSON.stringify({ sdp }) });
    const said = await response.json();
    if (!response.ok) throw said;
    return said.sdp;
  };
  [phone, isMuted] = [new Softphone(update), false];
  update();
  await phone.connect(exchange).catch(({ type }) => note(type === NO_MICROPHONE ? t("call-no-microphone") : t("call-failed", { why: whyText(type) })));
}

/** @param {Page} page */
function hangUp({ url, headers }) {
  // If this is lost, the node notices the closed connection.
  fetch(url, { method: "DELETE", headers: headers(), keepalive: true }).catch(() => {});
  phone?.close();
}

/** @param {Page} page The controls of a call in progress. */
export function buttons(page) {
  if (!phone || phone.state === "closed") return undefined;
  const mute = () => (phone?.mute((isMuted = !isMuted)), page.update());
  return html`<span class="calling" role="status" data-state=${phone.state}>${t(`call-${phone.state}`)}</span>
    <button class="plain" id="mute" aria-pressed=${isMuted} onClick=${mute}>${t(isMuted ? "call-unmute" : "call-mute")}</button>
    <button id="hang-up" onClick=${() => hangUp(page)}>${t("call-hang-up")}</button>`;
}
