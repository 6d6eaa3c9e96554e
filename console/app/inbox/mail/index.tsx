// E-mail in the inbox: the button for a new one, its dialog, and notices of e-mail that is late or has failed.

import { MailPlus, MailWarning, X } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { useDeskSetting } from "../compose/setting";
import { isDeskTenantShown } from "../list/access";
import { useCommands } from "../state/commands";
import { MailDialog, openNewMail } from "./dialog";
import { loadMailboxes, mailboxes, putSent, type Sent, sent } from "./drafts";
import { t } from "./messages";
import { checkDelivery, deliveryText, idOf } from "./send";
import "./envelope.css";

export { MailItem } from "./item";

/** After this many checks, an e-mail that still waits is reported until the next one. */
const LATE_POLLS = 4;

export function NewMailButton(): VNode | null {
  return mailboxes.value.mailboxes.length ? <IconButton id="new-mail" icon={MailPlus} label={t("mail-new")} onClick={openNewMail} /> : null;
}

/** Checks ever less often, so that a failure is seen after its contact has ended. A failure stays until the agent closes it. */
function Watched({ mail }: { mail: Sent }): VNode | null {
  const isWaiting = mail.state === "waiting";
  useEffect(() => {
    const timer = isWaiting ? setTimeout(checkDelivery, Math.min(60, 2 ** mail.polls) * 1_000, mail) : undefined;
    return () => clearTimeout(timer);
  }, [mail]);
  if (isWaiting && mail.polls !== LATE_POLLS) return null;
  return (
    <div class={`unsent-mail notice ${isWaiting ? "warn" : "bad"}`} role="alert">
      <MailWarning size={18} aria-hidden />
      <div class="grow"><strong>{deliveryText(mail.state)}</strong><small><bdi>{visibleName(`${mail.to} · ${mail.subject}`)}</bdi></small></div>
      {!isWaiting && <IconButton small icon={X} label={t("close")} onClick={() => putSent(sent.peek().filter((one) => one !== mail))} />}
    </div>
  );
}

/** Mount it once, for as long as the desk is open. */
export function MailOverlays(): VNode {
  useDeskSetting(loadMailboxes);
  useCommands(() => [isDeskTenantShown() && mailboxes.value.mailboxes.length > 0 && { label: t("mail-new"), icon: MailPlus, run: openNewMail }]);
  return (
    <>
      <MailDialog />
      <div class="mail-notices">{sent.value.map((mail) => <Watched key={idOf(mail)} mail={mail} />)}</div>
    </>
  );
}
