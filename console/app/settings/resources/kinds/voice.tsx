// A telephone line: numbers, trunks, keypad menus, waiting, desk phones and prompts.

import { Phone } from "lucide-preact";
import type { VNode } from "preact";
import { may } from "../../../api/session";
import { language } from "../../../lib/language";
import { visibleName } from "../../../lib/text";
import { type Option, plain } from "../../form";
import { changePolicy, editPolicy, type Surroundings } from "../api";
import { type Form, useForm } from "../context";
import { type Draft, draftOf, type FileBody } from "../draft";
import { FileChip, FileFrame, Picker } from "../files";
import { AddButton, Box, Choices, Entries, Part, Question, Rows, structureOf, Switched } from "../groups";
import { below, freeName, getAt, setAt, type Table, tableOf, textOf, textsOf } from "../json";
import type { Listing } from "../list";
import { t } from "../messages";
import { Setting } from "../setting";
import { addCallQueue, callQueueOf } from "./call-queue";
import { IceFields } from "./ice";
import { LineStatus } from "./voice-status";

const KEYS = [..."1234567890*#"];

const numberOf = (typed: string): string => plain(typed).replace(/[\s().-]/g, "");
const sipOf = (typed: string): string => (/^sips?:/.test(plain(typed)) ? plain(typed) : `sip:${plain(typed)}`);

/** Where a key or collected digits lead. */
function Destination({ at, menus }: { at: string; menus: Option[] }): VNode {
  const hasLookup = useForm().get("/lookup") !== undefined;
  return (
    <>
      <Setting at={`${at}/queue`} label="send-to-queue" />
      {menus.length > 0 && <Setting at={`${at}/menu`} label="menu-next" options={menus} unset={t("off")} />}
      <Setting at={`${at}/language`} label="menu-language" />
      <Setting at={`${at}/forward`} label="key-forward" tidy={numberOf} />
      <Setting at={`${at}/voicemail`} label="menu-voicemail" wide />
      {hasLookup && <Setting at={`${at}/lookup`} label="key-lookup" wide />}
    </>
  );
}

function DeskPhone({ at }: { at: string }): VNode {
  const { get } = useForm();
  const registers = get(`${at}/username`) !== undefined;
  return (
    <>
      <Setting at={`${at}/seat`} label="key-seat" required />
      <Setting at={`${at}/address`} label="phone-address" required={!registers} tidy={plain} />
      <Setting at={`${at}/username`} label="phone-username" tidy={plain} />
      {(registers || get(`${at}/password_file`) !== undefined) && <Setting at={`${at}/password_file`} label="password" required={registers} generate={20} />}
      <Setting at={`${at}/tenure`} label="phone-tenure" />
      <Setting at={`${at}/confirm`} label="phone-confirm" assumed={/^\+?\d+$/.test(textOf(get(`${at}/address`)) ?? "")} wide />
    </>
  );
}

function Menus(): VNode {
  const form = useForm();
  const names = Object.keys(tableOf(form.get("/menu")));
  const title = (name: string): string => (name === "main" ? t("menu-main") : t("menu-named", { name }));
  if (names.length === 0) {
    form.shown.add(structureOf("/menu"));
    return <AddButton id="/menu" label={t("menu-add")} add={() => form.set("/menu/main", { keys: {} })} />;
  }
  const others = (own: string): Option[] => names.filter((name) => name !== own).map((name) => [name, title(visibleName(name))]);
  return (
    <Entries at="/menu" title={title} keyLabel={t("menu-another")} first={{ keys: {} }}>
      {(menu, name) => (
        <>
          <Setting at={`${menu}/prompt`} label="menu-prompt" />
          <Setting at={`${menu}/say`} label="menu-say" wide />
          <Entries at={`${menu}/keys`} title={(key) => t("menu-key", { key })} keyLabel={t("menu-add-key")} keys={KEYS} first={{}}>
            {(at) => <Destination at={at} menus={others(name)} />}
          </Entries>
          <Switched at={`${menu}/collect`} label="menu-collect">
            <Setting at={`${menu}/collect/name`} label="collect-name" required placeholder="account" />
            <Setting at={`${menu}/collect/min`} label="collect-min" />
            <Setting at={`${menu}/collect/max`} label="collect-max" />
            <Setting at={`${menu}/collect/secret`} label="collect-secret" wide />
            <Box title={t("key-then")}><Destination at={`${menu}/collect/then`} menus={others(name)} /></Box>
          </Switched>
        </>
      )}
    </Entries>
  );
}

/** Recordings that replace built-in prompts: the files below the directory that `prompts` names. */
function Prompts(): VNode {
  const form = useForm();
  const directory = textOf(form.get("/prompts")) ?? "prompts";
  const namesIn = (draft: Draft): string[] => Object.keys({ ...form.saved?.files, ...draft.files }).filter((name) => name.startsWith(`${directory}/`) && draft.files[name] !== null);
  function put(draft: Draft, name: string, body: FileBody | null): Draft {
    const changed = { ...draft, files: { ...draft.files, [name]: body } };
    return { ...changed, settings: { ...draft.settings, prompts: namesIn(changed).length > 0 ? directory : undefined } };
  }
  return (
    <FileFrame at="/prompts" label={t("voice-prompts")} hint={t("voice-prompts-hint")}>
      {namesIn(form.draft).map((name) => <FileChip key={name} name={name} remove={() => form.change((draft) => put(draft, name, null))} />)}
      {["en", "zh"].map((code) => (
        <Picker id={`prompts-${code}`} multiple accept=".wav" label={t(`prompts-${code}`)} take={(draft, name, body) => put(draft, `${directory}/${code}/${name.toLowerCase()}`, body)} />
      ))}
      <Picker id="music" accept=".wav" label={t("prompts-music")} take={(draft, _, body) => put(draft, `${directory}/music.wav`, body)} />
    </FileFrame>
  );
}

/** What campaigns can play. Each is named after its file, and replaces its namesake. */
function Recordings(): VNode {
  const form = useForm();
  function take(draft: Draft, given: string, body: FileBody): Draft {
    const at = below("/recordings", given.replace(/\.wav$/i, ""));
    const file = textOf(getAt(draft.settings, at)) ?? freeName("recording.wav", Object.keys({ ...form.saved?.files, ...draft.files }));
    return { ...draft, settings: setAt(draft.settings, at, file), files: { ...draft.files, [file]: body } };
  }
  return (
    <FileFrame at="/recordings" label={t("voice-recordings")} hint={t("voice-recordings-hint")}>
      {Object.keys(tableOf(form.get("/recordings"))).map((name) => <FileChip key={name} name={name} remove={() => form.set(below("/recordings", name), undefined)} />)}
      <Picker id="recordings" multiple accept=".wav" label={t("file-choose")} take={take} />
    </FileFrame>
  );
}

const needsQueue = (policy: Table): boolean => !callQueueOf(policy) && may("write_policy");

const start = ({ policy }: Surroundings): Draft =>
  ({ ...draftOf({ trunk: [{ register: true }], language: language.peek(), queue: callQueueOf(policy) }), choices: needsQueue(policy) ? { queue: true } : {} });

async function beforeSave({ draft }: Form): Promise<Table | undefined> {
  if (!draft.choices.queue) return undefined;
  await changePolicy((policy) => addCallQueue(policy, { en: t("call-queue-en"), zh: t("call-queue-zh") }));
  return { queue: callQueueOf((await editPolicy()).document) };
}

function Fields(): VNode {
  const { resources, policy, saved, draft, shown, get } = useForm();
  shown.add("/queue");
  const inboxes = resources.filter((one) => one.kind === "inbox").map(({ name }): Option => [name, visibleName(name)]);
  const keys = KEYS.map((key): Option => [key, key]);
  return (
    <>
      <Part id="voice-line">
        <Setting at="/numbers" label="voice-numbers" required wide={false} placeholder="+15550100" tidy={numberOf} />
        <Setting at="/dial" label="voice-dial" wide={false} placeholder="+1555*" tidy={numberOf} />
        {!saved && needsQueue(policy) && <Question choice="queue" name="own-queue" label="voice-own-queue" />}
        {!draft.choices.queue && <Setting at="/queue" label="voice-queue" unset={t("default-queue")} />}
        <Setting at="/language" label="voice-language" />
        <Setting at="/record" label="voice-record" wide />
        {get("/record") === true && <Setting at="/record_stereo" label="key-record_stereo" wide />}
        <Setting at="/block" label="voice-block" placeholder="+1900*" tidy={numberOf} />
        <Choices at="/click_to_call" label="voice-click" options={inboxes} />
      </Part>
      <Part id="voice-trunks">
        <Rows ordered at="/trunk" title={(number) => t("trunk", { number })} addLabel={t("trunk-add")}>
          {(at) => (
            <>
              <Setting at={`${at}/name`} label="name" tidy={plain} />
              <Setting at={`${at}/server`} label="trunk-server" required={get(`${at}/register`) === true} placeholder="sip.example.net" tidy={sipOf} />
              <Setting at={`${at}/username`} label="key-username" />
              <Setting at={`${at}/password_file`} label="password" />
              <Setting at={`${at}/domain`} label="trunk-domain" tidy={plain} />
              <Setting at={`${at}/srtp`} label="key-srtp" unset={t("srtp-default")} />
              <Setting at={`${at}/calls_per_second`} label="trunk-rate" />
              <Setting at={`${at}/register`} label="trunk-register" wide />
              <Setting at={`${at}/addresses`} label="trunk-addresses" placeholder="192.0.2.0/24" tidy={plain} />
            </>
          )}
        </Rows>
      </Part>
      <Part id="voice-menus">
        <Menus />
        <Switched at="/lookup" label="voice-lookup">
          <Setting at="/lookup/url" label="key-url" required placeholder="https://crm.example.com/route" tidy={plain} />
          <Setting at="/lookup/signing_key_file" label="lookup-key" required generate={44} />
        </Switched>
      </Part>
      <Part id="voice-waiting">
        <Setting at="/callback_key" label="voice-callback" options={keys} unset={t("off")} />
        <Setting at="/announce_s" label="voice-announce" />
        <Switched at="/voicemail" label="voicemail">
          <Setting at="/voicemail/key" label="voicemail-key" options={keys} unset={t("off")} />
          <Setting at="/voicemail/queue" label="voicemail-queue" />
          <Setting at="/voicemail/length_s" label="voicemail-length" />
          {get("/speech") !== undefined && <Setting at="/voicemail/transcribe" label="key-transcribe" assumed={get("/speech/transcribe_calls") !== false} wide />}
        </Switched>
        <Switched at="/overflow" label="overflow" first={{ after_s: 120 }}>
          <Setting at="/overflow/number" label="overflow-number" required tidy={numberOf} />
          <Setting at="/overflow/after_s" label="overflow-after" />
          <Setting at="/overflow/closed" label="overflow-closed" wide />
          <Setting at="/overflow/refused" label="overflow-refused" wide />
        </Switched>
        <Prompts />
        <Recordings />
      </Part>
      <Part id="voice-phones">
        <Rows at="/phone" title={(number) => t("phone", { number })} addLabel={t("phone-add")}>
          {(at) => <DeskPhone at={at} />}
        </Rows>
      </Part>
      <Part id="voice-home"><IceFields at="/ice" /></Part>
    </>
  );
}

export const lines: Listing = {
  id: "voice",
  icon: Phone,
  kinds: { voice: { Fields, Status: LineStatus, beforeSave, fileOnly: ["/sip"], testable: () => true, summary: (settings) => textsOf(settings.numbers).join(", ") } },
  variants: [{ id: "voice", kind: "voice", icon: Phone, name: "hotline", start }],
};
