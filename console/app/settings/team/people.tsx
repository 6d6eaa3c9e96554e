// Everybody in the team, with their roles, skills and whether they can sign in.

import { Bot, Headset, KeyRound, Users } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may, now } from "../../api/session";
import { date } from "../../lib/dates";
import { useLoad } from "../../lib/hooks";
import { hrefOf } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { IconButton } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import { type Column, Page, Table } from "../../ui/layout";
import type { PageProps } from "../form";
import { listAiAgents } from "../resources/api";
import type { Resource } from "../resources/draft";
import { readPolicy } from "../routing/policy";
import { InvitationCard, MailLanguage } from "./invitation";
import { LevelBadges } from "./levels";
import { actionColumn, AddButton, EditButton, FormPage, ListCard, Pending, placeOf, usePages, useRowActions } from "./list";
import { t } from "./messages";
import { PersonForm } from "./person";
import {
  AI_SKILL, draftOf, type Invitation, invite, isAi, isSelf, peopleOf, type Person, readAgents, readUsers, removePerson, rolesOf, takesConversations, type User,
} from "./roster";

async function read(): Promise<{ people: Person[]; skills: string[]; aiAgents?: Resource[] }> {
  const [agents, users, policy, aiAgents] = await Promise.all([readAgents(), readUsers(), readPolicy().catch(() => null), listAiAgents().catch(() => undefined)]);
  return { people: peopleOf(agents, users), skills: policy?.document.skills?.filter((skill) => skill !== AI_SKILL) ?? [], aiAgents };
}

/** The page on which an AI agent is changed and deleted. None for a person, and for a program that only has a seat. */
function aiPageOf({ agent }: Person, aiAgents?: Resource[]): string | undefined {
  if (!isAi(agent)) return undefined;
  if (!aiAgents) return hrefOf(["settings", "ai"]);
  const own = aiAgents.find(({ settings }) => String(settings.seat) === agent?.seat);
  return own && hrefOf(["settings", "ai", "ai", own.name]);
}

const loginOf = ({ user, agent }: Person): string | undefined => user?.login ?? agent?.login ?? undefined;
const takes = (person: Person): boolean => !!person.agent && takesConversations(draftOf(person));

function rolesText(person: Person): string {
  if (isAi(person.agent)) return t("ai-agent");
  return rolesOf(person).map((role) => t(`role-${role}`)).join(" · ");
}

function Identity({ person }: { person: Person }): VNode {
  return (
    <div class="entry-person">
      <Avatar name={person.name} icon={isAi(person.agent) ? Bot : undefined} size={36} />
      <div class="entry-name">
        <div class="entry-chips"><b><bdi data-agent={person.agent?.seat}>{visibleName(person.name)}</bdi></b>{isSelf(person) && <Badge tone="accent">{t("you")}</Badge>}</div>
        {person.agent && <div class="hint">{loginOf(person)}</div>}
      </div>
    </div>
  );
}

function statusOf({ agent, user }: Person): VNode | null {
  if (agent?.disabled) return <Badge tone="bad">{t("disabled")}</Badge>;
  if (!user) return agent?.login || isAi(agent) ? null : <Badge>{t("no-login")}</Badge>;
  if (user.has_password) return <Badge tone="good">{t(user.has_totp ? "has-totp" : "has-password")}</Badge>;
  const until = user.invited_until_ms ?? 0;
  return until > now() ? <Badge tone="accent">{t("invited", { until: date(until) })}</Badge> : <Badge tone="warn">{t("not-invited")}</Badge>;
}

export function People({ writable, parts }: PageProps): VNode {
  const { data, error, reload } = useLoad(read, []);
  const [invitation, setInvitation] = useState<Invitation>();
  const actions = useRowActions(error);
  const pages = usePages("agents", data?.people ?? [], (one) => [one.name, loginOf(one), rolesText(one), ...Object.keys(one.agent?.skills ?? {})].join(" "));
  const place = placeOf(["people"], parts);
  if (!data) return <Pending title={t("tab-people")} error={error} />;
  function saved(made?: Invitation): Promise<void> {
    setInvitation(made);
    return reload();
  }
  if (writable && place.open !== undefined) {
    const person = data.people.find((one) => one.key === place.open && !aiPageOf(one, data.aiAgents));
    if (place.open && !person) return <FormPage title={t("tab-people")} back={t("tab-people")} place={place} />;
    return <PersonForm key={place.open} person={person} skills={data.skills} place={place} saved={saved} />;
  }

  function resetButton(user: User): VNode {
    const [action, text] = user.has_password ? [t("reset"), t("ask-reset", { login: user.login })] : [t("invite-again"), t("ask-invite")];
    const label = t("action-for", { action, name: user.login });
    const ask = (): void => actions.ask({ title: label, text, action, fields: <MailLanguage />, act: () => invite(user).then(saved) });
    return <IconButton small icon={KeyRound} data-reset={user.login} title={action} label={label} onClick={ask} />;
  }
  function buttons(person: Person): VNode {
    const { agent, user, name } = person;
    const id = user && (!agent || user.role !== "agent") ? user.login : (agent?.seat ?? "");
    const [isOther, aiPage] = [!isSelf(person), aiPageOf(person, data?.aiAgents)];
    if (aiPage) return <a class="button small" data-manage={id} href={aiPage}>{t("manage-ai")}</a>;
    return (
      <>
        {!isOther && !agent && <a class="button small" id="take-myself" href={hrefOf(["inbox"])}><Headset size={14} aria-hidden />{t("take-myself")}</a>}
        {user && isOther && resetButton(user)}
        {(isOther || agent) && <EditButton id={id} name={name} open={() => place.edit(person.key)} />}
        {isOther && actions.removeButton(id, name, () => removePerson(person).finally(saved), t(agent ? "remove-agent-text" : "remove-user-text"))}
      </>
    );
  }
  const columns: Column<Person>[] = [
    { label: t("person-name"), cell: (person) => <Identity person={person} /> },
    { label: t("role"), cell: (person) => <>{rolesText(person)}{takes(person) && <div class="hint">{t("at-once", { count: person.agent?.units ?? 0 })}</div>}</> },
    { label: t("tab-skills"), cell: (person) => <LevelBadges levels={person.agent?.skills} /> },
    { label: t("status"), cell: statusOf },
    ...(writable ? [actionColumn(buttons)] : []),
  ];
  return (
    <Page title={t("tab-people")} lead={t(may("manage_tokens") ? "people-lead" : "people-lead-agents")} actions={writable && <AddButton label={t("add-person")} place={place} />}>
      {invitation && <InvitationCard invitation={invitation} dismiss={() => setInvitation(undefined)} />}
      {actions.view}
      <ListCard count={data.people.length} icon={Users} none={t("no-people")} hint={t("no-people-hint")}>
        {pages.search}
        <Table caption={t("tab-people")} columns={columns} rows={pages.rows} attributes={({ key }) => ({ key })} empty={t("no-match")} />
        {pages.pager}
      </ListCard>
    </Page>
  );
}
