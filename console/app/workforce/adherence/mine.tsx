// The agent's own adherence on one day, which is in the address.

import type { VNode } from "preact";
import { useLoad } from "../../lib/hooks";
import { navigate } from "../../lib/route";
import { Loading, Notice } from "../../ui/feedback";
import { Page } from "../../ui/layout";
import { mine, type Schemas } from "../api";
import { Failure } from "../../ui/failure";
import { href } from "../registry";
import { t } from "./messages";
import { OneDay, Totals } from "./report";

export function MyAdherence({ parts }: { parts: string[] }): VNode {
  const day = parts.at(0);
  const { data, error } = useLoad(() => mine.get<Schemas["WorkforceAdherenceReport"]>("me/adherence", { day }), [day]);
  // A date field reports every keystroke of a year, so only whole years count.
  const choice = (
    <input id="my-adherence-day" type="date" aria-label={t("day")} value={day ?? data?.from ?? ""}
      onChange={({ currentTarget: { value } }) => value >= "1970" && navigate(href("my-adherence", [value]), "replace")} />
  );
  return (
    <Page id="my-adherence" title={t("my-adherence")} lead={t("my-lead")} actions={choice}>
      <Failure error={error} />
      {!data && !error && <Loading />}
      {data && (data.people.length ? <><Totals total={data.total} /><OneDay report={data} /></> : <Notice>{t("none-of-mine")}</Notice>)}
    </Page>
  );
}
