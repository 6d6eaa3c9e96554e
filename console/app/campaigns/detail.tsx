// One campaign: its controls, its progress and its rows.

import { ArrowLeft, Copy, Pause, Play, Settings, Square, Trash2, TrendingUp } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useAction, useLoad } from "../lib/hooks";
import { hrefOf, navigate } from "../lib/route";
import { visibleName } from "../lib/text";
import { Pending } from "../settings/team/list";
import { Button, IconButton } from "../ui/button";
import { Failure } from "../ui/failure";
import { queueName, useCatalog } from "../ui/names";
import { Confirm } from "../ui/overlay";
import { api, type Campaign, mayManage, REFRESH_MS } from "./api";
import { ForecastDialog } from "./forecast";
import { t } from "./messages";
import { kindOf, Progress, State } from "./progress";
import { Rows } from "./rows";

export function Detail({ id }: { id: string }): VNode {
  const path = `campaigns/${id}`;
  const { data: campaign, error, reload } = useLoad(() => api.get<Campaign>(path), [], REFRESH_MS);
  const [catalog, action] = [useCatalog(), useAction()];
  const [dialog, open] = useState<"forecast" | "start" | "stop" | "delete">();
  if (!campaign) return <Pending title={t("title")} error={error} />;
  const { state, settings, counts } = campaign;
  const [name, isRunning] = [visibleName(settings.name), state === "running"];
  const isOver = state === "stopped" || (state === "finished" && !counts.pending && !settings.continuous && !settings.triggers?.length);
  const close = (): void => open(undefined);
  const command = (verb: string) => (): Promise<void> => api.post(`${path}/${verb}`).then(reload);
  return (
    <div class="page stack" id="campaign" data-state={state}>
      <header class="row">
        <div class="grow heading">
          <a class="entry-back" href={hrefOf(["campaigns"])}><ArrowLeft size={14} aria-hidden />{t("title")}</a>
          <h1><bdi>{name}</bdi></h1>
          <p class="hint"><State campaign={campaign} /> {[kindOf(campaign), visibleName(settings.account), settings.queue && queueName(catalog, settings.queue)].filter(Boolean).join(" · ")}</p>
        </div>
        <Button id="edit" icon={Settings} onClick={() => navigate(hrefOf(["campaigns", id, "edit"]))}>{t("settings")}</Button>
        {!isOver && <Button id="forecast" icon={TrendingUp} onClick={() => open("forecast")}>{t("forecast")}</Button>}
        {mayManage() && (
          <>
            {isRunning && <Button id="campaign-pause" icon={Pause} disabled={action.busy} onClick={() => action.run(command("pause"))}>{t("pause")}</Button>}
            {!isRunning && !isOver && <Button id="start" kind="primary" icon={Play} onClick={() => open("start")}>{t(state === "draft" ? "start" : "resume")}</Button>}
            {(isRunning || state === "paused") && <Button id="stop" icon={Square} onClick={() => open("stop")}>{t("stop")}</Button>}
            <IconButton id="duplicate" icon={Copy} label={t("duplicate")} onClick={() => navigate(hrefOf(["campaigns", id, "copy"]))} />
            <IconButton id="delete" icon={Trash2} label={t("delete")} disabled={isRunning} onClick={() => open("delete")} />
          </>
        )}
      </header>
      <Failure error={action.error ?? error} />
      <Progress campaign={campaign} changed={reload} />
      {mayManage() && <Rows campaign={campaign} changed={reload} />}
      {(dialog === "start" || dialog === "forecast") && <ForecastDialog campaign={campaign} catalog={catalog} start={dialog === "start" ? command("start") : undefined} close={close} />}
      {dialog === "stop" && <Confirm title={t("stop-title", { name })} action={t("stop")} onConfirm={command("stop")} onClose={close}><p>{t("stop-text")}</p></Confirm>}
      {dialog === "delete" && (
        <Confirm title={t("delete-title", { name })} action={t("delete")} onConfirm={() => api.delete(path).then(() => navigate(hrefOf(["campaigns"])))} onClose={close}>
          <p>{t("delete-text")}</p>
        </Confirm>
      )}
    </div>
  );
}
