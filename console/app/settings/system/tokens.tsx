// API tokens for programs: create, rotate and revoke.

import { Ban, KeySquare, RefreshCw } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { now, staff, staffGrant, tenant } from "../../api/session";
import { date, dateTime } from "../../lib/dates";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import { type Column, Page, Table } from "../../ui/layout";
import { binder, CheckField, Editor, type Option, type PageProps, SelectField, TextField } from "../form";
import { spoken } from "../routing/names";
import { actionColumn, AddButton, FormPage, ListCard, Named, Pending, type Place, placeOf, usePages, useRowActions } from "../team/list";
import { readAgents, type Role, ROLES } from "../team/roster";
import { Secret } from "../team/secret";
import { t } from "./messages";
import { Rotate } from "./rotate";

type Token = Schemas["ApiToken"];
type Minted = Schemas["ApiTokenWithSecret"];

const LIVES_DAYS = [1, 7, 30, 90, 365];
const isValid = (token: Token): boolean => !token.revoked_ms && token.expires_ms > now();

function TokenForm({ place, minted }: { place: Place; minted(token: Minted): Promise<void> }): VNode {
  const [draft, setDraft] = useState<{ name?: string; role: string; days: string; seat?: string; everywhere?: boolean }>({ role: "viewer", days: "90" });
  const bind = binder(draft, setDraft, "", "");
  const role = draft.role as Role;
  const agents = useLoad(() => (role === "agent" ? readAgents() : []), [role === "agent"]);
  async function save(): Promise<void> {
    const shared = { name: draft.name?.trim() ?? "", life_s: Number(draft.days) * 86_400, tenant: tenant.peek() ?? 0 };
    const body = role === "agent" ? { ...shared, role, seat: draft.seat ?? "" } : { ...shared, role, tenant: draft.everywhere ? undefined : shared.tenant };
    await minted(await ok(staff.POST("/v1/tokens", { body })));
  }
  const people = agents.data?.map(({ seat, name }): Option => [seat, visibleName(name)]) ?? [];
  return (
    <FormPage title={t("add-token")} back={t("tab-tokens")} place={place}>
      <Editor title={t("add-token")} save={save} close={place.close} saveLabel={t("create")} error={agents.error}>
        <section class="card fields">
          <TextField label={t("name")} hint={t("token-name-hint")} required bytes={64} {...bind("name")} />
          <SelectField label={t("role")} hint={t(`may-${role}`)} options={ROLES.map((one) => [one, t(`role-${one}`)])} {...bind("role")} />
          <SelectField label={t("expires-after")} options={LIVES_DAYS.map((days) => [String(days), spoken(`${days}d`)])} {...bind("days")} />
          {role === "agent"
            ? <SelectField label={t("role-agent")} required options={[["", t("choose")], ...people]} {...bind("seat")} />
            : !staffGrant.value?.me.tenant && <CheckField wide label={t("token-everywhere")} {...bind("everywhere")} />}
        </section>
      </Editor>
    </FormPage>
  );
}

function stateOf(token: Token): VNode {
  if (!isValid(token)) return <Badge>{t(token.revoked_ms ? "revoked" : "expired")}</Badge>;
  const overlap = token.rotating_until_ms ?? 0;
  return <><Badge tone="good">{t("valid-until", { until: date(token.expires_ms) })}</Badge>{overlap > now() && <div class="hint">{t("old-secret-until", { until: dateTime(overlap) })}</div>}</>;
}

export function Tokens({ parts }: PageProps): VNode {
  const { data, error, reload } = useLoad(async () => (await ok(staff.GET("/v1/tokens"))).tokens, []);
  const [fresh, setFresh] = useState<Minted>();
  const [rotating, setRotating] = useState<Token>();
  const actions = useRowActions(error);
  const here = data?.filter((token) => !token.tenant || token.tenant === tenant.value) ?? [];
  const pages = usePages("tokens", here.toSorted((one, other) => Number(isValid(other)) - Number(isValid(one)) || other.created_ms - one.created_ms), ({ name }) => name);
  const [place, title] = [placeOf(["tokens"], parts), t("tab-tokens")];
  function minted(token: Minted): Promise<void> {
    setFresh(token);
    return reload();
  }
  if (!data) return <Pending title={title} error={error} />;
  if (place.open === null) return <TokenForm place={place} minted={minted} />;

  function buttons(token: Token): VNode | false {
    const label = (action: string): string => t("action-for", { action: t(action), name: visibleName(token.name) });
    async function act(): Promise<void> {
      await ok(staff.DELETE("/v1/tokens/{id}", { params: { path: { id: token.id } } }));
      if (fresh?.id === token.id) setFresh(undefined);
      await reload();
    }
    const ask = (): void => actions.ask({ title: label("revoke"), text: t("revoke-text"), action: t("revoke"), act });
    return isValid(token) && (
      <>
        <IconButton small icon={RefreshCw} data-rotate={token.id} title={t("rotate")} label={label("rotate")} onClick={() => setRotating(token)} />
        <IconButton small icon={Ban} data-revoke={token.id} title={t("revoke")} label={label("revoke")} onClick={ask} />
      </>
    );
  }
  const columns: Column<Token>[] = [
    { label: t("name"), cell: (token) => <Named name={token.name} badges={!token.tenant && <Badge>{t("all-tenants")}</Badge>}>{t(`role-${token.role}`)}</Named> },
    { label: t("status"), cell: stateOf },
    { label: t("last-used"), cell: ({ last_used_ms: used }) => (used ? dateTime(used) : t("never-used")) },
    actionColumn(buttons),
  ];
  return (
    <Page title={title} lead={t("tokens-lead")} actions={<AddButton label={t("add-token")} place={place} />}>
      {fresh?.token && <Secret id="token" label={t("token-for", { name: visibleName(fresh.name) })} text={fresh.token} hint={t("shown-once")} dismiss={() => setFresh(undefined)} />}
      {actions.view}
      <ListCard count={here.length} icon={KeySquare} none={t("no-tokens")} hint={t("no-tokens-hint")}>
        {pages.search}
        <Table caption={title} columns={columns} rows={pages.rows} attributes={({ id }) => ({ key: id })} empty={t("no-match")} />
        {pages.pager}
      </ListCard>
      {rotating && (
        <Rotate
          title={t("action-for", { action: t("rotate"), name: visibleName(rotating.name) })} close={() => setRotating(undefined)}
          rotate={(seconds) => ok(staff.POST("/v1/tokens/{id}/rotate", { params: { path: { id: rotating.id } }, body: { grace_s: seconds } })).then(minted)}
        />
      )}
    </Page>
  );
}
