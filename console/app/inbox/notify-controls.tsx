// The menu and the commands that switch sound and browser notifications.

import { Bell, BellOff, Volume2, VolumeX } from "lucide-preact";
import type { VNode } from "preact";
import { toast } from "../ui/feedback";
import { MenuButton, type MenuItem } from "../ui/overlay";
import { t } from "./list/messages";
import { hasNotices, hasSound, permission, toggleNotices, toggleSound } from "./notify";
import { useCommands } from "./state/commands";

async function switchNotices(): Promise<void> {
  await toggleNotices();
  if (permission.peek() === "denied") toast(t("notify-denied"), "warn");
}

function switches(): (MenuItem | false)[] {
  return [
    { id: "sound", icon: hasSound.value ? Volume2 : VolumeX, label: t("sound"), hint: t(hasSound.value ? "on" : "off"), run: toggleSound },
    permission.value !== "unsupported" && { id: "notify", icon: hasNotices() ? Bell : BellOff, label: t("notify"), hint: t(hasNotices() ? "on" : "off"), run: switchNotices },
  ];
}

export function NotifyButton(): VNode {
  useCommands(() => switches().map((one) => one && { ...one, label: `${one.label}: ${one.hint}` }));
  const icon = hasSound.value || hasNotices() ? Bell : BellOff;
  return <MenuButton id="alerts" kind="quiet" class="icon" icon={icon} title={t("alerts")} aria-label={t("alerts")} placement="bottom-end" items={switches()} />;
}
