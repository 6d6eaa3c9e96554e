// Accounts at WeChat, WeCom and the providers that a profile describes.

import { AtSign, Bot, Building2, FileCode, type LucideIcon, MessageCircleMore, MessageSquareText, MessagesSquare, Music2, Phone, Send, Webhook, Zap } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { base } from "../../../api/client";
import { Button } from "../../../ui/button";
import { Copy, plain, Section, TextField } from "../../form";
import { type Kind, placed, useForm } from "../context";
import { draftOf, randomSecret } from "../draft";
import { FileField } from "../files";
import { Entries, Part } from "../groups";
import { textOf } from "../json";
import type { Listing } from "../list";
import { optional, t } from "../messages";
import { savedText, useSecret } from "../secret";
import { Setting } from "../setting";

/** What each built-in profile requires. The server's schema does not list it. */
const PROFILES: Record<string, { icon: LucideIcon; settings: string[]; secrets: string[] }> = {
  whatsapp: { icon: Phone, settings: ["phone_number_id"], secrets: ["app_secret", "access_token", "verify_token"] },
  messenger: { icon: Zap, settings: ["page_id"], secrets: ["app_secret", "page_token", "verify_token"] },
  telegram: { icon: Send, settings: [], secrets: ["bot_token", "secret_token"] },
  twilio: { icon: MessageSquareText, settings: ["account_sid", "number"], secrets: ["auth_token"] },
  feishu: { icon: MessagesSquare, settings: ["app_id"], secrets: ["app_secret", "encrypt_key", "verification_token"] },
  dingtalk: { icon: Bot, settings: ["app_key", "robot_code"], secrets: ["app_secret"] },
  douyin: { icon: Music2, settings: ["open_id"], secrets: ["client_secret", "access_token"] },
  weibo: { icon: AtSign, settings: [], secrets: ["app_secret", "access_token"] },
  signed: { icon: Webhook, settings: ["reply_url"], secrets: ["signing_key", "reply_token"] },
};
/** Secrets that you choose yourself and tell the provider. */
const CHOSEN = ["verify_token", "secret_token", "reply_token"];

const callbackOf = (name: string): string => `${base}v1/callbacks/${encodeURIComponent(name)}`;
const isBuiltIn = (profile: unknown): profile is string => typeof profile === "string" && Object.hasOwn(PROFILES, profile);

function Account({ provider, more, children }: { provider: string; more?: ComponentChildren; children: ComponentChildren }): VNode {
  const form = useForm();
  return (
    <>
      <Part id="credentials">{children}</Part>
      <Section title={t("callback")} lead={optional(`callback-${provider}`)}>
        <Copy id="callback" rows={1} label={t("callback-url")} hint={base.startsWith("https:") ? undefined : t("callback-not-public")} text={callbackOf(form.name)} />
      </Section>
      <Part id="conversations"><Setting at="/queue" label="queue" unset={t("default-queue")} />{more}</Part>
    </>
  );
}

/** The token and the EncodingAESKey, which the server keeps as one secret. */
function CallbackKeys(): VNode {
  const form = useForm();
  const secret = useSecret(form, "/callback_keys_file");
  const [isShown, show] = useState(false);
  const [token, key] = (secret.typed ?? " ").split(" ");
  const put = (...parts: (string | undefined)[]): void => secret.type(parts.some(Boolean) ? parts.map((part) => (part ?? "").replace(/\s/g, "")).join(" ") : undefined);
  const field = {
    ...placed(form, "/callback_keys_file"), pointer: secret.pointer, type: isShown ? "text" : "password", autocomplete: "new-password",
    required: !secret.isSaved || !!secret.typed, placeholder: secret.isSaved ? savedText(form) : undefined,
  } as const;
  function generate(): void {
    show(true);
    put(randomSecret(32), randomSecret(43));
  }
  return (
    <>
      <TextField {...field} name="token" label="Token" value={token} set={(to) => put(to, key)} />
      <TextField {...field} name="aes_key" label="EncodingAESKey" value={key} set={(to) => put(token, to)} />
      {!form.disabled && (
        <div class="row form-wide"><Button small id="generate-keys" onClick={generate}>{t("generate-keys")}</Button><span class="hint">{isShown && t("secret-generated")}</span></div>
      )}
    </>
  );
}

const WeChat = (): VNode => (
  <Account provider="wechat" more={<Setting at="/menu_keys" label="wechat-menu-keys" />}>
    <Setting at="/app_id" text={{ label: "AppID" }} required tidy={plain} />
    <Setting at="/app_secret_file" text={{ label: "AppSecret" }} required />
    <CallbackKeys />
  </Account>
);

const WeCom = (): VNode => (
  <Account provider="wecom" more={<><Setting at="/welcome" label="wecom-welcome" rows={2} /><Setting at="/farewell" label="wecom-farewell" rows={2} /></>}>
    <Setting at="/corp_id" label="wecom-corp" required tidy={plain} />
    <Setting at="/open_kfid" label="wecom-account" required tidy={plain} />
    <Setting at="/secret_file" label="provider-app_secret" required />
    <CallbackKeys />
  </Account>
);

function Profile(): VNode {
  const form = useForm();
  const profile = form.get("/profile");
  if (!isBuiltIn(profile)) {
    return (
      <Account provider="custom">
        <FileField at="/profile" label={t("profile-file")} accept=".toml" required />
        <Entries at="/settings" title={String} keyLabel={t("profile-setting")} first="">{(at) => <Setting at={at} label="value" required />}</Entries>
        <Entries at="/secret_files" title={String} keyLabel={t("profile-secret")} first="">{(at) => <Setting at={at} label="secret" required />}</Entries>
      </Account>
    );
  }
  const { settings, secrets } = PROFILES[profile];
  form.shown.add("/profile").add("/secret_files");
  return (
    <Account provider={profile}>
      {settings.map((key) => <Setting key={key} at={`/settings/${key}`} label={`provider-${key}`} required tidy={plain} />)}
      {secrets.map((key) => <Setting key={key} at={`/secret_files/${key}`} label={`provider-${key}`} required generate={CHOSEN.includes(key) ? 40 : undefined} />)}
      {profile === "twilio" && <Setting at="/url" label="twilio-url" required wide placeholder={callbackOf(form.name)} />}
      {profile === "feishu" && <Setting at="/settings/api" label="feishu-api" options={[["https://open.larksuite.com/open-apis", "Lark"]]} unset={t("feishu-own")} />}
    </Account>
  );
}

const account = (Fields: Kind["Fields"], summary: Kind["summary"]): Kind => ({ Fields, summary, testable: () => true });

export const providers: Listing = {
  id: "messaging",
  icon: MessagesSquare,
  kinds: {
    wechat: account(WeChat, (settings) => `${t("variant-wechat")} · ${textOf(settings.app_id)}`),
    wecom: account(WeCom, (settings) => `${t("variant-wecom")} · ${textOf(settings.corp_id)}`),
    channel: account(Profile, ({ profile }) => t(`variant-${isBuiltIn(profile) ? profile : "custom"}`)),
  },
  variants: [
    { id: "wechat", kind: "wechat", icon: MessageCircleMore, name: "wechat" },
    { id: "wecom", kind: "wecom", icon: Building2, name: "wecom" },
    ...Object.entries(PROFILES).map(([id, { icon }]) => ({ id, kind: "channel", icon, name: id, start: () => draftOf({ profile: id }) })),
    { id: "custom", kind: "channel", icon: FileCode, name: "custom" },
  ],
};
