// An invitation: the choice of its language, and what became of its e-mail. The link can always be copied.

import { MailCheck, MailWarning } from "lucide-preact";
import type { VNode } from "preact";
import { base } from "../../api/client";
import { dateTime } from "../../lib/dates";
import { language } from "../../lib/language";
import { isLoopback } from "../../lib/loopback";
import { hrefOf } from "../../lib/route";
import { visible } from "../../lib/text";
import { SelectField } from "../form";
import { t } from "./messages";
import { type Invitation, mailLanguage } from "./roster";
import { Secret } from "./secret";

const LANGUAGES = [["en", "English"], ["zh", "简体中文"]] as const;

export function MailLanguage(): VNode {
  const choose = (chosen?: string): unknown => (mailLanguage.value = chosen === "zh" ? "zh" : "en");
  return (
    <>
      {isLoopback(base) && <p class="notice warn form-wide">{t("mail-loopback")}</p>}
      <SelectField label={t("mail-language")} name="language" options={LANGUAGES} value={mailLanguage.value ?? language.value} set={choose} />
    </>
  );
}

export function InvitationCard({ invitation: { login, link, expiresMs, mail }, dismiss }: { invitation: Invitation; dismiss(): void }): VNode {
  const outcome = mail?.outcome ?? "no_mailbox";
  const Icon = outcome === "sent" ? MailCheck : MailWarning;
  return (
    <Secret
      id="invitation" data-invited={login} data-mail={outcome} label={t("invitation", { login })} text={link} dismiss={dismiss}
      hint={t(outcome === "sent" ? "invitation-hint-sent" : "invitation-hint", { until: dateTime(expiresMs) })}
    >
      <div class={`notice entry-mailed ${outcome === "sent" && !isLoopback(link) ? "good" : "warn"}`} role="status">
        <Icon size={18} aria-hidden />
        <p>
          {t(`mail-${outcome.replaceAll("_", "-")}`, { to: mail?.to ?? "", from: mail?.from ?? "" })}{" "}
          {outcome === "sent" && isLoopback(link) && t("mail-loopback")}
          {outcome === "no_mailbox" && <a href={hrefOf(["settings", "email"])}>{t("mail-connect")}</a>}
          {outcome === "failed" && <small lang="en">{visible(mail?.detail ?? "")}</small>}
        </p>
      </div>
    </Secret>
  );
}
