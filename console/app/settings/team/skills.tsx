// The policy's skills, with who has each and which queues ask for it.

import { Award, Plus } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { submitted, useLoad } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { type Column, Page, Table } from "../../ui/layout";
import { type PageProps, Refusal, TextField } from "../form";
import { skillsNamed } from "../routing/eligible";
import { changePolicy, difference, queueLabel, readPolicy } from "../routing/policy";
import { Faces } from "./faces";
import { actionColumn, ListCard, Named, Pending, useRowActions } from "./list";
import { t } from "./messages";
import { AI_SKILL, readAgents } from "./roster";

export function Skills({ writable }: PageProps): VNode {
  const { data, error, reload } = useLoad(() => Promise.all([readPolicy(), readAgents()]), []);
  const [typed, setTyped] = useState<string>();
  const actions = useRowActions(error);
  if (!data) return <Pending title={t("tab-skills")} error={error} />;
  const [{ document: policy }, agents] = data;
  // AI agents get their skill by themselves.
  const listed = policy.skills?.filter((skill) => skill !== AI_SKILL) ?? [];
  const save = (change: (skills: string[]) => string[]): Promise<void> => changePolicy(({ skills }) => difference("/skills", skills, change(skills ?? []))).then(reload);
  async function add(name: string): Promise<void> {
    await save((skills) => {
      if (skills.includes(name)) throw new Refusal(() => t("name-taken", { name }));
      return [...skills, name];
    });
    setTyped(undefined);
  }
  const queuesOf = (skill: string): string[] =>
    policy.queue.filter((queue) => queue.step?.some((step) => skillsNamed(step).includes(skill))).map((queue) => queueLabel(policy, queue.name));
  const columns: Column<string>[] = [
    { label: t("name"), cell: (skill) => <Named name={skill} /> },
    { label: t("tab-people"), cell: (skill) => <Faces agents={agents.filter((agent) => Object.hasOwn(agent.skills, skill))} none={t("nobody")} /> },
    { label: t("used-by"), cell: (skill) => queuesOf(skill).join(t("comma")) },
    ...(writable ? [actionColumn((skill: string) => actions.removeButton(skill, skill, () => save((skills) => skills.filter((one) => one !== skill))))] : []),
  ];
  return (
    <Page title={t("tab-skills")} lead={t("skills-lead")}>
      {writable && (
        <form class="row skills-add" onSubmit={submitted(() => actions.run(() => add(typed?.trim() ?? "")))}>
          <TextField label={t("new-skill")} name="skill" required pattern=".*\S.*" bytes={64} value={typed} set={setTyped} />
          <Button id="add" type="submit" kind="primary" icon={Plus} disabled={actions.busy}>{t("add-skill")}</Button>
        </form>
      )}
      {actions.view}
      <ListCard count={listed.length} icon={Award} none={t("no-skills")} hint={t("no-skills-hint")}>
        <Table caption={t("tab-skills")} columns={columns} rows={listed} attributes={(key) => ({ key })} />
      </ListCard>
    </Page>
  );
}
