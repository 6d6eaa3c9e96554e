// A mailbox: its provider, its login or OAuth sign-in, its replies and its routing rules.

import { ExternalLink, KeyRound, LogIn, Mail, Server } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { base, type Schemas } from "../../../api/client";
import { useAction, useLoad } from "../../../lib/hooks";
import { Button } from "../../../ui/button";
import { Badge, Problem } from "../../../ui/feedback";
import { CheckField, Copy, plain, Section } from "../../form";
import { authorizeMailbox, putResource, readResource } from "../api";
import { type Form, useForm } from "../context";
import { draftOf, type Resource } from "../draft";
import { Part, Question, Rows } from "../groups";
import { textOf } from "../json";
import type { Listing } from "../list";
import { optional, t } from "../messages";
import { Setting } from "../setting";
import { presetOf, PRESETS, serverOf } from "./mail-presets";

const POLL_MS = 3_000;

/** The provider's page opens from a link: a window that opens after a request would be blocked. */
function SignIn(): VNode {
  const form = useForm();
  const { saved } = form;
  const [begun, setBegun] = useState<Schemas["MailAuthorization"] & { etag?: string }>();
  const { busy, error, run } = useAction();
  const hasToken = saved?.source === "file" || !!saved?.secrets.includes(String(form.get("/oauth/refresh_token_file")));
  const isWaiting = !!begun && (!hasToken || saved?.etag === begun.etag);
  const latest = useLoad(() => (isWaiting ? readResource("email", form.name) : undefined), [isWaiting], isWaiting ? POLL_MS : undefined).data;
  useEffect(() => latest && form.adopt(latest), [latest?.etag]);
  const isReady = !!saved && !form.dirty;
  form.shown.add("/oauth/refresh_token_file");
  const begin = async (): Promise<void> => setBegun({ ...(await authorizeMailbox(form.name)), etag: saved?.etag });
  return (
    <div class="stack">
      <Copy id="redirect" rows={1} label={t("mail-redirect")} hint={t("mail-redirect-hint")} text={begun?.redirect_uri ?? `${base}v1/auth/email/callback`} />
      <div class="row" id="mail-sign-in">
        {!form.disabled && <Button id="authorize" icon={LogIn} disabled={!isReady || busy} onClick={() => run(begin)}>{t(hasToken ? "mail-sign-in-again" : "mail-sign-in")}</Button>}
        {isWaiting && <a class="button primary" id="authorize-link" href={begun.url} target="_blank" rel="noreferrer"><ExternalLink size={16} aria-hidden />{t("mail-continue")}</a>}
        {saved && !isWaiting && <Badge tone={hasToken ? "good" : "warn"}>{t(hasToken ? "mail-signed-in" : "mail-not-signed-in")}</Badge>}
        <span class="hint">{isWaiting ? t("mail-link-hint", { minutes: Math.round(begun.expires_in_s / 60) }) : !isReady && t("mail-save-first")}</span>
      </div>
      <Problem error={error} />
    </div>
  );
}

const inboxesWithoutMailbox = (resources: Resource[]): Resource[] => resources.filter((one) => one.kind === "inbox" && one.source === "api" && !one.settings.email);

async function afterSave({ draft, name, resources }: Form): Promise<void> {
  for (const listed of draft.choices.visitors ? inboxesWithoutMailbox(resources) : []) {
    const inbox = await readResource("inbox", listed.name);
    if (inbox && !inbox.settings.email) await putResource("inbox", inbox.name, { settings: { ...inbox.settings, email: { mailbox: name } } }, inbox.etag);
  }
}

function Fields(): VNode {
  const form = useForm();
  const [preset] = useState(() => presetOf(form.draft.settings));
  const [usesOAuth] = useState(() => form.get("/oauth") !== undefined);
  const [signsIn] = useState(() => form.get("/oauth/refresh_token_file") !== undefined);
  const password = t.has(`mail-password-${preset}`) ? `mail-password-${preset}` : "password";
  return (
    <>
      <Section title={t("mail-account")} lead={optional(`mail-steps-${preset}`)}>
        <div class="fields">
          <Setting at="/address" label="mail-address" required placeholder="support@example.com" tidy={plain} />
          {usesOAuth ? (
            <>
              <Setting at="/oauth/client_id" label="key-client_id" required tidy={plain} />
              <Setting at="/oauth/client_secret_file" label="key-client_secret_file" required={preset !== "imap"} />
              {preset === "microsoft" && <Setting at="/oauth/directory" label="mail-directory" placeholder="common" />}
            </>
          ) : <Setting at="/password_file" label={password} required={preset !== "imap"} />}
          {preset === "imap" && (
            <>
              <Setting at="/username" label="mail-username" placeholder={textOf(form.get("/address"))} />
              <Setting at="/imap/server" label="mail-imap" placeholder="imap.example.com" tidy={serverOf("imap")} />
              <Setting at="/send/server" label="mail-smtp" placeholder="smtp.example.com" tidy={serverOf("smtp")} required />
            </>
          )}
          {form.get("/imap/server") !== undefined && <Setting at="/imap/existing" label="mail-existing" />}
          {preset === "imap" && (
            <CheckField
              wide label={t("mail-no-login")} name="no-login" disabled={form.disabled}
              value={form.get("/send/username") === ""} set={(on) => form.set("/send/username", on ? "" : undefined)}
            />
          )}
        </div>
        {signsIn && <SignIn />}
      </Section>
      <Part id="mail-replies">
        {!form.saved && inboxesWithoutMailbox(form.resources).length > 0 && <Question choice="visitors" label="mail-visitors" />}
        <Setting at="/display_name" label="mail-display" />
        <Setting at="/signature" label="mail-signature" rows={2} />
        <Setting at="/agent_signature" label="mail-agent-signature" rows={2} />
        <Setting at="/acknowledgement" label="mail-acknowledgement" rows={2} />
        <Setting at="/surveys" label="mail-surveys" />
      </Part>
      <Part id="mail-routing">
        <Setting at="/queue" label="queue" unset={t("default-queue")} />
        <Rows at="/route" title={(number) => t("rule", { number })} addLabel={t("add-rule")}>
          {(at) => (
            <>
              <Setting at={`${at}/from`} label="mail-from" />
              <Setting at={`${at}/to`} label="mail-to" />
              <Setting at={`${at}/subject`} label="mail-subject" wide={false} />
              <Setting at={`${at}/queue`} label="send-to-queue" />
            </>
          )}
        </Rows>
      </Part>
    </>
  );
}

export const mailboxes: Listing = {
  id: "email",
  icon: Mail,
  kinds: { email: { Fields, afterSave, fileOnly: ["/smtp", "/send/directory"], testable: () => true, summary: (settings) => textOf(settings.address) } },
  variants: Object.entries(PRESETS).map(([id, settings]) => ({
    id, kind: "email", name: "mail", icon: settings.oauth ? LogIn : id === "imap" ? Server : KeyRound,
    start: ({ resources }) => ({ ...draftOf({ ...settings, surveys: true }), choices: { visitors: !resources.some((one) => one.kind === "email") } }),
  })),
};
