// Campaigns: their list, and the addresses of the section's pages.

import { Megaphone, Plus } from "lucide-preact";
import type { VNode } from "preact";
import { useLoad } from "../lib/hooks";
import { hrefOf, navigate, route } from "../lib/route";
import { visibleName } from "../lib/text";
import { LeaveDialog } from "../settings/form/guard";
import { ListCard } from "../settings/team/list";
import { Button } from "../ui/button";
import { Failure } from "../ui/failure";
import { Loading } from "../ui/feedback";
import { type Column, Page, Table, Tabs } from "../ui/layout";
import { api, type Campaign, mayManage, REFRESH_MS } from "./api";
import { Detail } from "./detail";
import { DoNotCall } from "./do-not-call";
import { CampaignEditor } from "./editor";
import { t } from "./messages";
import { Done, kindOf, State } from "./progress";
import "./campaigns.css";

function List(): VNode {
  const { data, error } = useLoad(() => api.get<{ campaigns: Campaign[] }>("campaigns"), [], REFRESH_MS);
  const columns: Column<Campaign>[] = [
    { label: t("field-name"), cell: (one) => <a class="entry-name" data-edit={one.id} href={hrefOf(["campaigns", one.id])}><b><bdi>{visibleName(one.settings.name)}</bdi></b></a> },
    { label: t("kind"), cell: kindOf },
    { label: t("state"), cell: (one) => <State campaign={one} /> },
    { label: t("progress"), cell: (one) => <Done campaign={one} /> },
  ];
  return (
    <>
      <Failure error={error} />
      {data ? (
        <ListCard count={data.campaigns.length} icon={Megaphone} none={t("no-campaigns")} hint={t("no-campaigns-hint")}>
          <Table id="campaigns" caption={t("title")} columns={columns} rows={data.campaigns.toReversed()} attributes={({ id }) => ({ key: id })} />
        </ListCard>
      ) : !error && <Loading />}
    </>
  );
}

function View(): VNode {
  const [id = "", verb] = route.value.parts;
  if (id === "new") return <CampaignEditor key={id} />;
  if (/^\d+$/.test(id)) return verb ? <CampaignEditor key={id + verb} id={id} isCopy={verb === "copy"} /> : <Detail key={id} id={id} />;
  const current = id === "do-not-call" && mayManage() ? id : "list";
  const tabs = [
    { name: "list", label: t("title"), href: hrefOf(["campaigns"]) },
    { name: "do-not-call", label: t("do-not-call"), href: hrefOf(["campaigns", "do-not-call"]) },
  ];
  const add = <Button id="add" kind="primary" icon={Plus} onClick={() => navigate(hrefOf(["campaigns", "new"]))}>{t("new")}</Button>;
  return (
    <Page title={t("title")} actions={mayManage() && add}>
      {mayManage() && <Tabs label={t("title")} tabs={tabs} current={current} />}
      {current === "list" ? <List /> : <DoNotCall />}
    </Page>
  );
}

export default function Campaigns(): VNode {
  return <div class="campaigns"><View /><LeaveDialog /></div>;
}
