// The form for one person: who they are, what they may do, and which conversations they take.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may, staffGrant, tenant } from "../../api/session";
import { visibleName } from "../../lib/text";
import { Advanced, binder, CheckField, Editor, NumberField, Section, SelectField, TextField } from "../form";
import { same } from "../routing/policy";
import { MailLanguage } from "./invitation";
import { LevelsField } from "./levels";
import { FormPage, type Place } from "./list";
import { t } from "./messages";
import { draftOf, type Invitation, isAi, isSelf, type Person, type Role, ROLES, savePerson, type Stored, takesByRole, takesConversations, tenantFor } from "./roster";

const LOGIN = /^[a-z0-9][a-z0-9._@+-]{0,57}$/i;

interface PersonProps {
  person?: Person;
  skills: string[];
  place: Place;
  saved(invitation?: Invitation): Promise<unknown>;
}

export function PersonForm({ person, skills, place, saved }: PersonProps): VNode {
  const [{ before, stored }] = useState(() => ({ before: draftOf(person), stored: { agent: person?.agent, user: person?.user } as Stored }));
  const [draft, setDraft] = useState(before);
  const bind = binder(draft, setDraft);
  const hasAccess = may("manage_tokens") && !isAi(person?.agent);
  const isOwn = !!person && isSelf(person);
  const takes = takesConversations(draft);
  const login = draft.login?.trim();
  const hasEmail = !!login && (!login.includes("@") || !!before.email);
  const title = person ? visibleName(person.name) : t("add-person");
  const isNarrowed = draft.role === "admin" && takes && !staffGrant.value?.me.tenant && tenantFor(draft, stored.user, tenant.value, null) !== null;
  const loginHint = stored.user ? undefined : t(draft.role === "agent" ? "login-hint-optional" : "login-hint");
  return (
    <FormPage title={title} back={t("tab-people")} place={place}>
      <Editor
        title={title} dirty={!same(before, draft)} close={place.close} save={async () => saved(await savePerson(hasEmail ? draft : { ...draft, email: undefined }, stored))}
        saveLabel={login && !person?.user ? t("save-and-invite") : undefined}
      >
        <Section title={t("profile")} lead={isOwn && t("own-user")}>
          <div class="fields">
            {(takes || stored.agent) && (
              <TextField label={t("person-name")} hint={t("person-name-hint")} required bytes={64} {...bind("name")} />
            )}
            {hasAccess && (
              <TextField
                label={t("login")} hint={loginHint} required={draft.role !== "agent"} disabled={!!stored.user} placeholder={person?.agent?.login ?? undefined}
                error={login && !stored.user && !LOGIN.test(login) ? t("login-wrong") : undefined} {...bind("login")}
              />
            )}
          </div>
          {hasAccess && login && (hasEmail || !person?.user) && (
            <div class="fields">
              {!person?.user && <MailLanguage />}
              {hasEmail && <TextField label={t("email")} hint={t("email-hint")} type="email" bytes={254} disabled={isOwn} {...bind("email")} pointer="/email" />}
            </div>
          )}
          {hasAccess && (
            <div class="fields">
              <SelectField
                label={t("role")} hint={t(isNarrowed ? "may-admin-here" : `may-${draft.role}`)} name="role" disabled={isOwn} options={ROLES.map((role) => [role, t(`role-${role}`)])}
                value={draft.role} set={(role) => setDraft({ ...draft, role: role as Role })}
              />
              {!takesByRole(draft) && <CheckField wide label={t("takes")} hint={t("takes-hint")} disabled={isOwn} {...bind("takes")} />}
            </div>
          )}
        </Section>
        {takes && (
          <Section title={t("work")} lead={t("work-lead")}>
            <LevelsField label={t("tab-skills")} skills={skills} {...bind("skills")} />
            <div class="fields"><NumberField label={t("capacity")} hint={t("capacity-hint")} required min={1} max={64} {...bind("units")} /></div>
          </Section>
        )}
        {person?.agent && (takes || before.disabled) && (
          <Section title={t("access")}><CheckField label={t("disable")} hint={t("disable-hint")} {...bind("disabled")} /></Section>
        )}
        {person?.agent && <Advanced><p id="seat">{t("seat-number", { seat: person.agent.seat })}</p></Advanced>}
      </Editor>
    </FormPage>
  );
}
