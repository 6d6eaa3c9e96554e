// The form that creates, copies or changes a campaign.

import { Megaphone } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Schemas } from "../api/client";
import { zone } from "../lib/format";
import { useLoad } from "../lib/hooks";
import { hrefOf, navigate } from "../lib/route";
import { visibleName } from "../lib/text";
import { Advanced, Editor, NumberField, type Option, Refusal, Section, SelectField, TextField } from "../settings/form";
import { merge, same, type Table, tableOf } from "../settings/resources/json";
import { FormPage, Pending } from "../settings/team/list";
import { readDispositions } from "../ui/dispositions";
import { Empty } from "../ui/feedback";
import { labelOf, queueName, useCatalog } from "../ui/names";
import { api, type Campaign, mayManage } from "./api";
import { AGENT_MODES, CallContent, MessageContent } from "./content";
import { bindTo, coded, CountryField, named } from "./fields";
import { t } from "./messages";
import { Rules } from "./rules";
import { Triggers } from "./triggers";

type Options = Schemas["CampaignOptions"];

const MODES = [...AGENT_MODES, "ai", "message"];
const NEW_CALL = { on_machine: "hang_up", person_key: "0", opt_out_key: "9" };

/** The form also edits `register`, which has a route of its own. */
const draftOf = ({ settings, register }: Campaign): Table => (register === "applies" ? settings : { ...settings, register });

/** The settings with another account. The content of one channel does not fit another. */
function withAccount(settings: Table, { name, channel }: Options["accounts"][number]): Table {
  if (channel === settings.channel) return { ...settings, account: name };
  const { text } = tableOf(settings.message);
  // Such an address tells no time zone.
  const rules = ["email", "wechat"].includes(channel) && !settings.rules ? { zone } : settings.rules;
  return { ...settings, account: name, channel, rules, mode: "progressive", call: NEW_CALL, message: channel === "voice" ? undefined : { text } };
}

function Form({ campaign, first, options, presets }: { campaign?: Campaign; first: Table; options: Options; presets: Record<string, Table> }): VNode {
  const [draft, setDraft] = useState(first);
  const stored = useRef({ id: campaign?.id, settings: first }).current;
  const [catalog, codes = []] = [useCatalog(), useLoad(readDispositions, []).data];
  const bind = bindTo(draft, setDraft);
  const mode = draft.channel === "voice" ? String(draft.mode) : undefined;
  const needsQueue = AGENT_MODES.includes(mode ?? "");
  const accounts = options.accounts.filter(({ channel }) => !campaign?.counts.rows || channel === draft.channel);
  const accountOptions = accounts.map(({ name, channel }): Option => [name, `${t(`channel-${channel}`)} · ${visibleName(name)}`]);
  const queues = options.queues.map((name): Option => [name, queueName(catalog, name)]);
  const dispositions = [...new Map(codes.map((one) => [one.code ?? "", labelOf(one, one.code)]))];
  function chooseAccount(name?: string): void {
    const account = accounts.find((one) => one.name === name);
    if (account) setDraft(withAccount(draft, account));
  }
  async function store({ register = "applies", ...settings }: Table, write: (settings: Table) => Promise<Campaign>): Promise<void> {
    const written = await write(settings);
    stored.id = written.id;
    if (written.register !== register) await api.put(`campaigns/${written.id}/register`, { register });
  }
  /** What somebody else has changed meanwhile stays. If both changed the same setting, the reader must save again. */
  async function save(): Promise<void> {
    if (!stored.id) return store(draft, (settings) => api.post<Campaign>("campaigns", settings));
    const current = await api.get<Campaign>(`campaigns/${stored.id}`);
    const { value, conflicts } = merge(stored.settings, draft, draftOf(current));
    if (!conflicts.length) return store(tableOf(value), (settings) => api.put<Campaign>(`campaigns/${stored.id}`, settings, { revision: current.revision }));
    stored.settings = draftOf(current);
    setDraft(tableOf(value));
    throw new Refusal(() => t("conflict"), conflicts.map((field) => ({ field, problem: t("conflict-field") })));
  }
  const close = (): void => navigate(hrefOf(stored.id ? ["campaigns", stored.id] : ["campaigns"]));
  return (
    <Editor title={t("settings")} writable={mayManage()} dirty={!same(first, draft)} save={save} close={close}>
      <Section title={t("basics")}>
        <div class="fields">
          <TextField required {...bind("/name")} />
          <SelectField required options={accountOptions} {...bind("/account")} set={chooseAccount} />
        </div>
        {mode && (
          <div class="fields">
            <SelectField options={coded("mode", MODES)} {...bind("/mode")} hint={t(`about-${mode}`)} />
            <SelectField required={needsQueue} options={[["", t(needsQueue ? "choose" : "no-queue")], ...queues]} {...bind("/queue", needsQueue ? "queue" : "person-queue")} />
          </div>
        )}
      </Section>
      {mode
        ? <CallContent bind={bind} mode={mode} forms={options.forms} recordings={accounts.find(({ name }) => name === draft.account)?.recordings} />
        : <MessageContent bind={bind} channel={String(draft.channel)} />}
      <Rules bind={bind} presets={presets} mode={mode} dispositions={dispositions} />
      <Triggers bind={bind} queues={queues} accounts={named(catalog?.channels.flatMap(({ name }) => name ?? []))} dispositions={dispositions} />
      <Advanced id="campaign-advanced">
        <div class="fields"><CountryField {...bind("/country")} /><NumberField min={1} max={3_650} placeholder={t("automatic")} {...bind("/retention_days")} /></div>
      </Advanced>
    </Editor>
  );
}

export function CampaignEditor({ id, isCopy }: { id?: string; isCopy?: boolean }): VNode {
  const { data, error } = useLoad(() => Promise.all([api.get<Record<string, Table>>("campaign-presets"), id ? api.get<Campaign>(`campaigns/${id}`) : undefined]), []);
  const { data: options, error: noOptions, reload } = useLoad(() => api.get<Options>("campaign-options"), []);
  // A form or a recording may have been added in another tab.
  useEffect(() => {
    addEventListener("focus", reload);
    return () => removeEventListener("focus", reload);
  }, []);
  if (!data || !options) return <Pending title={t("title")} error={error ?? noOptions} />;
  const [presets, source] = data;
  const campaign = isCopy ? undefined : source;
  const account = options.accounts.find(({ channel }) => channel === "voice") ?? options.accounts[0];
  const first = source ? { ...draftOf(source), name: campaign?.settings.name } : account && withAccount({}, account);
  return (
    <FormPage title={t(campaign ? "settings" : "new")} back={visibleName(source?.settings.name) || t("title")} place={{ href: hrefOf(id ? ["campaigns", id] : ["campaigns"]) }}>
      {first
        ? <Form campaign={campaign} first={first} options={options} presets={presets} />
        : <div class="card" id="no-accounts"><Empty icon={Megaphone} title={t("no-accounts")}><p>{t("no-accounts-hint")}</p></Empty></div>}
    </FormPage>
  );
}
