// Each queue's kind of work and its own targets. An empty field shows the value that applies without it.

import type { VNode } from "preact";
import { visibleName } from "../../lib/text";
import { NumberField, type Option, SelectField } from "../../settings/form";
import { Card, type Column, Table } from "../../ui/layout";
import type { Schemas } from "../api";
import { t } from "./messages";
import { Name } from "./parts";

type Work = Schemas["WorkforceQueueWork"];
/** A required field may be empty while it is typed. */
export type Targets = Partial<Schemas["WorkforceTargets"]> & { queues?: Work[] };
type Key = Exclude<keyof Work, "name" | "channel">;

interface Props {
  names: string[];
  /** What the history and the policy say. */
  known?: Work[];
  targets: Targets;
  set(targets: Targets): void;
}

const CHANNELS = ["voice", "chat", "email"];
/** These fields are checked and saved with that form. */
const OF_FORM = { form: "targets" };

/** Changes one queue's entry. An entry without values is dropped. */
export function withEntry(targets: Targets, change: Work): Targets {
  const all = targets.queues ?? [];
  const entry = { ...all.find(({ name }) => name === change.name), ...change };
  const hasValues = Object.entries(entry).some(([key, value]) => key !== "name" && value !== undefined && value !== null);
  const queues = [...all.filter(({ name }) => name !== change.name), ...(hasValues ? [entry] : [])];
  return { ...targets, queues: queues.length > 0 ? queues : undefined };
}

export function QueueTargets({ names, known, targets, set }: Props): VNode {
  const rows = names.map((name) => {
    const own = targets.queues?.find((one) => one.name === name);
    const found = known?.find((one) => one.name === name);
    const channel = own?.channel ?? found?.channel;
    // What was known of mail says nothing of live work, and the other way round.
    const isRecast = (channel === "email") !== (found?.channel === "email");
    return { name, own, found, channel, usual: isRecast ? { name, patience_s: found?.patience_s } : found };
  });
  type Row = (typeof rows)[number];
  const labelOf = (label: string, name: string): string => t("of-queue", { label, queue: visibleName(name) });

  function channelCell({ name, own, found }: Row): VNode {
    const usual = found?.channel ? t("as-known", { value: t(`work-${found.channel}`) }) : t("work-unknown");
    const options = CHANNELS.map((one): Option => [one, t(`work-${one}`)]);
    // The other entries were for the former kind of work.
    const cleared = { concurrency: undefined, service_level: undefined, within_s: undefined, backlog: undefined };
    return (
      <SelectField {...OF_FORM} label={labelOf(t("holds-channel"), name)} data-field="channel" options={[["", usual], ...options]} value={own?.channel}
        set={(channel) => set(withEntry(targets, { name, channel, ...((channel ?? found?.channel) !== (own?.channel ?? found?.channel) && cleared) }))} />
    );
  }
  function column(key: Key, label: string, min: number, max: number,
    applies: (channel?: string | null) => boolean, fallback: (row: Row) => number | null | undefined): Column<Row> {
    const scale = key === "service_level" ? 100 : 1;
    const shown = (value?: number | null): number | undefined => (typeof value === "number" ? Math.round(value * scale * 100) / 100 : undefined);
    const cell = (row: Row): VNode | false => (applies(row.channel) || typeof row.own?.[key] === "number") && (
      <NumberField {...OF_FORM} label={labelOf(label, row.name)} data-field={key} min={min} max={max} fraction={key !== "concurrency"}
        placeholder={String(shown(fallback(row)) ?? "")} value={shown(row.own?.[key])}
        set={(typed) => set(withEntry(targets, { name: row.name, [key]: typed && typed / scale }))} />
    );
    return { label, cell };
  }
  return (
    <Card id="staffing-queues" title={t("queues")} lead={t("queues-lead")}>
      <Table caption={t("queues")} rows={rows} attributes={({ name }) => ({ key: name, "data-queue": name })} columns={[
        { label: t("queue"), cell: ({ name }) => <Name text={name} /> },
        { label: t("holds-channel"), cell: channelCell },
        column("concurrency", t("target-concurrency"), 1, 50, (channel) => !channel || channel === "chat",
          ({ usual }) => (usual?.concurrency === 1 ? 1 : (targets.concurrency ?? usual?.concurrency ?? 1))),
        column("service_level", t("target-level"), 1, 99.9, () => true, ({ usual }) => usual?.service_level ?? targets.service_level),
        column("within_s", t("target-within"), 1, 604_800, () => true, ({ usual, channel }) => usual?.within_s ?? (channel === "email" ? 86_400 : targets.within_s)),
        column("patience_s", t("target-patience"), 1, 86_400, (channel) => channel !== "email", ({ usual }) => targets.patience_s ?? usual?.patience_s),
        column("backlog", t("backlog"), 0, 1_000_000, (channel) => channel === "email", ({ usual }) => usual?.backlog ?? 0),
      ]} />
    </Card>
  );
}
