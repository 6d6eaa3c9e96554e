// A web inbox: its brand, its sites and its visitors' options.

import { MessageCircle } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { route } from "../../../lib/route";
import { visibleName } from "../../../lib/text";
import { type Option, Section, SelectField, TextField } from "../../form";
import { queueOptions, type Surroundings } from "../api";
import { type Form, placed, useForm } from "../context";
import { type Draft, draftOf } from "../draft";
import { Choices, Part } from "../groups";
import { getAt, setAt, type Table, textOf, textsOf } from "../json";
import type { Listing } from "../list";
import { t } from "../messages";
import { Setting } from "../setting";
import { IceFields } from "./ice";
import { Install, LookFields } from "./install";
import { LogoField, useLogo } from "./logo";
import { Preview } from "./preview";
import { FIRST_COLOR, keepLook, lookOf, originOf } from "./snippet";

/** A text in both languages. The server needs the English one, so a Chinese text alone stands for both. */
function Words({ at, label, rows, sample }: { at: string; label: string; rows?: number; sample?: string }): VNode {
  const form = useForm();
  const [en, zh] = ["en", "zh"].map((one) => textOf(form.get(`${at}/${one}`)));
  const [isBorrowed, setBorrowed] = useState(en === zh);
  const ownEn = isBorrowed && en === zh ? undefined : en;
  function put(english?: string, chinese?: string): void {
    setBorrowed(!english);
    form.set(at, english || chinese ? { en: english ?? chinese, zh: chinese } : undefined);
  }
  const field = (code: string) => ({ ...placed(form, `${at}/${code}`), rows, wide: false, label: t(`in-${code}`, { label: t(label) }) });
  return (
    <div class="fields form-wide">
      <TextField {...field("en")} placeholder={zh ?? (sample && t(`${sample}-en`))} value={ownEn} set={(to) => put(to, zh)} />
      <TextField {...field("zh")} placeholder={en ?? (sample && t(`${sample}-zh`))} value={zh} set={(to) => put(ownEn, to)} />
    </div>
  );
}

/** The first code is what the server assumes. */
function Choice({ at, label, codes }: { at: string; label: string; codes: string[] }): VNode {
  const form = useForm();
  const options = codes.map((code): Option => [code, t(`option-${code}`)]);
  return <SelectField {...placed(form, at)} label={t(label)} options={options} value={textOf(form.get(at)) ?? codes[0]} set={(to) => form.set(at, to)} />;
}

/** A new inbox's name may still change, so its look is kept without one until it is saved. */
const lookName = ({ saved }: Form): string => saved?.name ?? "";

async function afterSave({ saved, name }: Form): Promise<void> {
  if (saved) return;
  keepLook(name, lookOf(""));
  keepLook("", {});
}

function Fields(): VNode {
  const form = useForm();
  const mailboxes = form.resources.filter((one) => one.kind === "email").map(({ name, settings }): Option => [name, visibleName(settings.address)]);
  const languages: Option[] = [["", t("languages-both")], ["zh,en", t("languages-zh-first")], ["en", t("option-en")], ["zh", t("option-zh")]];
  const mailbox = textOf(form.get("/email/mailbox"));
  if (!mailbox) form.shown.add("/email");
  return (
    <>
      <Part id="inbox-brand">
        <Words at="/face/display" label="inbox-display" />
        <Words at="/face/title" label="inbox-title" sample="sample-title" />
        <Words at="/face/greeting" label="inbox-greeting" sample="sample-greeting" rows={2} />
        <LogoField />
        <TextField {...placed(form, "/face/color")} label={t("color")} type="color" value={textOf(form.get("/face/color")) ?? FIRST_COLOR} set={(to) => form.set("/face/color", to)} />
        <Choice at="/face/theme" label="theme" codes={["auto", "light", "dark"]} />
        <Choice at="/face/position" label="position" codes={["right", "left"]} />
        <SelectField
          {...placed(form, "/face/languages")} label={t("inbox-languages")} options={languages}
          value={textsOf(form.get("/face/languages")).join().replace("en,zh", "")} set={(to) => form.set("/face/languages", to?.split(","))}
        />
      </Part>
      <Part id="origins">
        <Setting at="/origins" label="inbox-origins" placeholder="https://www.example.com" tidy={originOf} />
      </Part>
      <Section title={t("inbox-look")}>
        <LookFields inbox={form.name} keptAs={lookName(form)} policy={form.policy} resource={form.saved} prefix="look-" />
      </Section>
      <Part id="conversations">
        <Setting at="/queue" label="queue" unset={t("default-queue")} />
        <SelectField
          {...placed(form, "/email/mailbox")} label={t("inbox-mailbox")} hint={t(mailboxes.length > 0 ? "inbox-mailbox-hint" : "inbox-mailbox-none")}
          options={[["", t("off")], ...mailboxes]} value={mailbox} set={(to) => form.set(to ? "/email/mailbox" : "/email", to)}
        />
        {mailbox && <Setting at="/email/delay_s" label="inbox-delay" />}
        {mailbox && <Setting at="/email/transcripts" label="inbox-transcripts" assumed wide />}
        <Choices at="/allow/queues" label="inbox-queues" options={queueOptions(form.policy)} />
        <Setting at="/face/agent_names" label="inbox-agent-names" assumed wide />
        <Setting at="/face/elder_mode" label="inbox-elder" assumed wide />
        <Setting at="/face/human_first" label="inbox-human-first" wide />
        <Setting at="/video/enabled" label="inbox-video" wide />
        {form.get("/video/enabled") === true && <IceFields at="/video/ice" />}
      </Part>
    </>
  );
}

function Aside(): VNode {
  const form = useForm();
  return <Preview face={form.get("/face")} logo={useLogo(form)} look={lookOf(lookName(form))} />;
}

/** A copy of the inbox that the address names, without what belongs to that one alone. */
function start({ resources }: Surroundings): Draft {
  const original = resources.find((one) => one.kind === "inbox" && one.name === route.peek().query.get("from"));
  const own = ["name", "account", "identity_key_files", "verified_only"];
  const shared = Object.fromEntries(Object.entries(original?.settings ?? {}).filter(([key]) => !own.includes(key)));
  return draftOf(getAt(shared, "/face/logo_file") ? setAt(shared, "/face/logo_file", undefined) : shared);
}

const summary = (settings: Table): string => [getAt(settings, "/face/display/en"), ...textsOf(settings.origins)].filter(Boolean).join(" · ") || t("no-sites");

export const inboxes: Listing = {
  id: "widget",
  icon: MessageCircle,
  kinds: { inbox: { Fields, Aside, afterSave, summary } },
  variants: [{ id: "inbox", kind: "inbox", icon: MessageCircle, name: "website", start }],
  More: Install,
};
