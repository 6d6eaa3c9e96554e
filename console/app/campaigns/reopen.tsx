// Makes the rows with one result pending again.

import { RotateCcw } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import en from "../../l10n/en/campaign-reopen.ftl";
import zh from "../../l10n/zh/campaign-reopen.ftl";
import { messages } from "../lib/language";
import { terms } from "../ui/names";
import { Button } from "../ui/button";
import { Confirm } from "../ui/overlay";
import { api, type Campaign, mayManage } from "./api";
import { word } from "./messages";

const t = messages({ en, zh }, terms);
const RESULTS = ["invalid", "rejected", "failed", "unknown_zone"];

export const canReopen = ({ state, counts }: Campaign, result: string): boolean => mayManage() && state !== "stopped" && RESULTS.includes(result) && !!counts.results[result];

export const reopenLabel = (): string => t("reopen");

export function Reopen({ campaign, result, changed }: { campaign: Campaign; result: string; changed(): Promise<void> }): VNode {
  const [isAsking, setAsking] = useState(false);
  const title = t("reopen-title", { result: word("result", result) });
  return (
    <>
      <Button small icon={RotateCcw} data-reopen={result} aria-label={title} onClick={() => setAsking(true)}>{t("reopen")}</Button>
      {isAsking && (
        <Confirm title={title} action={t("reopen")} onClose={() => setAsking(false)} onConfirm={() => api.post(`campaigns/${campaign.id}/reopen`, { result }).then(changed)}>
          <p>{t("reopen-text", { rows: campaign.counts.results[result] ?? 0 })}</p>
        </Confirm>
      )}
    </>
  );
}
