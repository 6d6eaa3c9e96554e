// What can be done with a whole week: choose another, download it, publish it, build it again, discard or withdraw it.

import { Download, Ellipsis, Plus, Send } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { percent } from "../../lib/format";
import { submitted, useAction } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { CheckField } from "../../settings/form";
import { Button } from "../../ui/button";
import { Notice, problemText, toast } from "../../ui/feedback";
import { Confirm, Dialog, MenuButton, type MenuItems } from "../../ui/overlay";
import { api, can, isLocal, path } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import type { Simulation } from "./editing";
import { t } from "./messages";
import type { View, Weeks } from "./model";
import { weekLabel } from "./new";
import { Breaches } from "./results";

interface ActionProps {
  view: View;
  simulation: Simulation;
  /** Reads the week and the list of weeks anew. */
  reload(): Promise<unknown>;
}

function Publish({ view, simulation, reload, close }: ActionProps & { close(): void }): VNode {
  const [accepted, setAccepted] = useState<number>();
  const { busy, error, run } = useAction();
  const [level, isAccepted] = [simulation.isStale ? undefined : simulation.result?.evaluation.total.service_level, accepted === view.revision];
  async function publish(): Promise<void> {
    await api.post(path`schedules/${view.week}/publish`, { revision: view.revision, accept_breaches: isAccepted }).finally(reload);
    toast(t("published-now"), "good");
    close();
  }
  return (
    <Dialog id="publishing" title={t("publish-title", { week: weekLabel(view.week) })} onClose={close}>
      <form class="stack" onSubmit={submitted(() => run(publish))}>
        <p>{view.version > 0 ? t("publish-again", { count: view.changes }) : t("publish-first")}</p>
        {typeof level === "number" && level < view.target && <Notice>{t("publish-below", { level: percent(level), target: percent(view.target) })}</Notice>}
        {view.breaches.length > 0 && (
          <>
            <Breaches view={view} />
            <CheckField id="accept-breaches" label={t("accept-breaches", { count: view.breaches.length })} required value={isAccepted} set={(on) => setAccepted(on ? view.revision : undefined)} />
          </>
        )}
        <Failure error={error} />
        <div class="row actions">
          <Button onClick={close}>{t("cancel")}</Button>
          <Button id="confirm-publish" type="submit" kind="primary" disabled={busy}>{t("publish")}</Button>
        </div>
      </form>
    </Dialog>
  );
}

export function WeekPicker({ week, weeks }: { week: string; weeks: Weeks }): VNode {
  return (
    <select id="week" aria-label={t("week")} value={week} onChange={(event) => navigate(href("schedule", [event.currentTarget.value]))}>
      {weeks.map((one) => <option key={one.week} value={one.week}>{weekLabel(one.week)}</option>)}
    </select>
  );
}

export function Actions({ isReadOnly, ...props }: ActionProps & { isReadOnly: boolean }): VNode {
  const { view, reload } = props;
  const [open, setOpen] = useState<"publish" | "discard" | "withdraw">();
  const saving = useAction();
  const close = (): void => setOpen(undefined);
  const [{ week, revision }, isPublished] = [view, view.version > 0];
  const save = (): Promise<void> =>
    api.download(path`schedules/${week}/workbook`, `schedule-${week}.xlsx`, { version: isReadOnly ? "published" : undefined }).catch((error) => toast(problemText(error), "bad"));
  const discard = (): Promise<unknown> => api.delete(path`schedules/${week}/draft`, { revision }).finally(reload);
  const withdraw = (): Promise<unknown> => api.delete(path`schedules/${week}`, { revision }).then(() => navigate(href("schedule"), "replace"));
  const items: MenuItems = [
    { id: "build-again", label: t("build-again"), run: () => navigate(href("schedule", ["new"], { week })) },
    isPublished && view.is_draft && { id: "see-published", label: t("see-published"), run: () => navigate(href("schedule", [week], { version: "published" })) },
    isPublished && view.is_draft && { id: "discard", label: t("discard"), danger: true, run: () => setOpen("discard") },
    { id: "withdraw", label: t(isPublished ? "withdraw" : "delete"), danger: true, run: () => setOpen("withdraw") },
  ];
  return (
    <>
      {can("planner") && <a id="new-week" class="button" href={href("schedule", ["new"])}><Plus size={16} aria-hidden />{t("new-week")}</a>}
      <Button id="workbook" kind={isLocal ? "primary" : "plain"} icon={Download} disabled={saving.busy} onClick={() => saving.run(save)}>{t("workbook")}</Button>
      {!isReadOnly && !isLocal && <Button id="publish" kind="primary" icon={Send} disabled={!view.is_draft} onClick={() => setOpen("publish")}>{t("publish")}</Button>}
      {!isReadOnly && <MenuButton id="week-menu" class="icon" icon={Ellipsis} aria-label={t("more")} placement="bottom-end" items={items} />}
      {isReadOnly && can("planner") && <a class="button primary" href={href("schedule", [week])}>{t("edit")}</a>}
      {open === "publish" && <Publish {...props} close={close} />}
      {open === "discard" && <Confirm title={t("discard-title")} action={t("discard")} onClose={close} onConfirm={discard}><p>{t("discard-lead")}</p></Confirm>}
      {open === "withdraw" && (
        <Confirm title={t(isPublished ? "withdraw-title" : "delete-title")} action={t(isPublished ? "withdraw" : "delete")} onClose={close} onConfirm={withdraw}>
          <p>{t(isPublished ? "withdraw-lead" : "delete-lead")}</p>
        </Confirm>
      )}
    </>
  );
}
