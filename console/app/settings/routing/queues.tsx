// The queues, with who serves each and when.

import { Layers } from "lucide-preact";
import type { VNode } from "preact";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Badge } from "../../ui/feedback";
import { type Column, Page, Table } from "../../ui/layout";
import type { PageProps } from "../form";
import { Faces } from "../team/faces";
import { actionColumn, AddButton, EditButton, FormPage, ListCard, Named, Pending, placeOf, usePages, useRowActions } from "../team/list";
import { readAgents } from "../team/roster";
import { eligible } from "./eligible";
import { t } from "./messages";
import { changePolicy, named, type Queue, queueLabel, readPolicy, removeEntry } from "./policy";
import { endInterruptions } from "./queue-draft";
import { QueueForm } from "./queue-form";

export function Queues({ writable, parts }: PageProps): VNode {
  const { data, error, reload } = useLoad(async () => {
    const [{ document: policy }, agents] = await Promise.all([readPolicy(), readAgents()]);
    return { policy, agents };
  }, []);
  const actions = useRowActions(error);
  const pages = usePages("queues", data?.policy.queue ?? [], ({ name }) => `${name} ${data && queueLabel(data.policy, name)}`);
  const [place, title] = [placeOf(["queues"], parts), t("tab-queues")];
  if (!data) return <Pending title={title} error={error} />;
  const { policy, agents } = data;
  if (place.open !== undefined) {
    const entry = named(policy.queue, place.open);
    if (!entry && (place.open || !writable)) return <FormPage title={title} back={title} place={place} />;
    return <QueueForm key={place.open} policy={policy} agents={agents} entry={entry} writable={writable} place={place} saved={reload} />;
  }

  const remove = (name: string): Promise<void> => changePolicy((now) => [
    ...endInterruptions(now, name),
    ...removeEntry("/queue", now.queue, policy.queue, name),
    ...removeEntry("/desk/queue", now.desk?.queue, policy.desk?.queue, name),
  ]).then(reload);
  const columns: Column<Queue>[] = [
    {
      label: t("name"),
      cell: ({ name, async }) => (
        <Named name={queueLabel(policy, name)} badges={name === policy.default_queue && <Badge tone="accent">{t("default")}</Badge>}>{t(async ? "mode-async" : "mode-live")}</Named>
      ),
    },
    { label: t("served-by"), cell: ({ step }) => <Faces agents={eligible(agents, step) ?? []} none={t("nobody-fits")} /> },
    {
      label: t("field-hours"),
      cell: ({ hours, overflow }) => (
        <>{hours ? visibleName(hours) : t("always-open")}{overflow && <div class="hint">{t("overflows-to", { queue: queueLabel(policy, overflow) })}</div>}</>
      ),
    },
    actionColumn(({ name }) => (
      <>
        <EditButton id={name} name={queueLabel(policy, name)} writable={writable} open={() => place.edit(name)} />
        {writable && name !== policy.default_queue && actions.removeButton(name, queueLabel(policy, name), () => remove(name), t("remove-queue-text"))}
      </>
    )),
  ];
  return (
    <Page title={title} lead={t("queues-lead")} actions={writable && <AddButton label={t("add-queue")} place={place} />}>
      {actions.view}
      <ListCard count={policy.queue.length} icon={Layers} none={t("none")}>
        {pages.search}
        <Table caption={title} columns={columns} rows={pages.rows} attributes={({ name }) => ({ key: name })} empty={t("no-match")} />
        {pages.pager}
      </ListCard>
    </Page>
  );
}
