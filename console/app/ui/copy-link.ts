// Copies a link for a colleague, and says how that went.

import { common as t } from "../lib/common";
import { isLoopback } from "../lib/loopback";
import { toast } from "./feedback";

export function copyLink(link: string): void {
  navigator.clipboard.writeText(link).then(() => toast(t(isLoopback(link) ? "copied-loopback" : "copied")), () => toast(t("failure-other"), "bad"));
}
