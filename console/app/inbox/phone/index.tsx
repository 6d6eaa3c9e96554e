// The softphone in the inbox. Its calls go on while another section is open.

import { Headset, MicOff, Phone as PhoneIcon } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import type { Item } from "../../transcript/item";
import { Button, IconButton } from "../../ui/button";
import { current as video } from "../../video/session";
import { useDeskSetting } from "../compose/setting";
import { isDeskTenantShown } from "../list/access";
import { useCommands } from "../state/commands";
import { dialog, openDialog } from "../state/screen";
import { checkMicrophone, microphoneProblem, startAudio } from "./audio";
import { CallDock } from "./bar";
import { showCampaignCalls } from "./campaign";
import { DEVICES, DevicesDialog } from "./devices";
import { DIAL, DialDialog } from "./dial";
import { watchDialling } from "./dialling";
import { watchIncoming } from "./incoming";
import { lines, loadLines } from "./lines";
import { t } from "./messages";
import { OUTSIDE, OutsideDialog } from "./outside";

export { wasAudioLate } from "./audio";
export { CallBar } from "./bar";
export { CallbackBar } from "./callback";
export { DiallingBanner } from "./dialling";

const mayDial = (): boolean => lines.value.some((line) => line.dials);
const usesHeadset = (): boolean => !!video.value || lines.value.some((line) => !line.has_phone);

/** A voicemail, or the recording that begins with this item. */
export const fetchAudio = ({ conversation = "", n }: Item): Promise<Blob> =>
  ok(desk.GET("/v1/desk/calls/{conversation}/audio/{n}", { params: { path: { conversation, n } }, parseAs: "blob" }));

export function DialButton(): VNode | null {
  return mayDial() ? <IconButton id="dial" icon={PhoneIcon} label={t("dial-title")} onClick={() => openDialog(DIAL)} /> : null;
}

export function DevicesButton(): VNode | null {
  return usesHeadset() ? <IconButton id="devices" icon={Headset} label={t("devices")} onClick={() => openDialog(DEVICES)} /> : null;
}

export function MicrophoneBanner(): VNode | null {
  const problem = microphoneProblem.value;
  return problem && (
    <div class="banner phone-microphone" data-microphone={problem} role="alert">
      <MicOff size={16} aria-hidden />
      <span class="grow">{t(`microphone-${problem}`)}</span>
      <Button small id="microphone" onClick={() => checkMicrophone(true)}>{t("microphone-check")}</Button>
    </div>
  );
}

/** Mount it once, for as long as the desk is open, outside anything that is hidden. */
export function Phone(): VNode {
  useDeskSetting(loadLines);
  useEffect(startAudio, []);
  useEffect(watchIncoming, []);
  useEffect(watchDialling, []);
  useEffect(showCampaignCalls, []);
  useCommands(() => [
    isDeskTenantShown() && mayDial() && { label: t("dial-title"), icon: PhoneIcon, run: () => openDialog(DIAL) },
    usesHeadset() && { label: t("devices"), icon: Headset, run: () => openDialog(DEVICES) },
  ]);
  return (
    <>
      <CallDock />
      {dialog.value === DIAL && <DialDialog />}
      {dialog.value === DEVICES && <DevicesDialog />}
      {dialog.value === OUTSIDE && <OutsideDialog />}
    </>
  );
}
