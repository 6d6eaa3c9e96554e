// Skills with their levels: a field that edits them, and badges that show them.

import { Plus, X } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { may } from "../../api/session";
import { fitting, isComposing, visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Badge } from "../../ui/feedback";
import { t } from "./messages";
import "./list.css";

export type Levels = Record<string, number>;

const LEVELS = Array.from({ length: 10 }, (_, at) => at + 1);
const NAME_BYTES_MAX = 64;

interface LevelsProps {
  label: string;
  name: string;
  /** The skills that the policy has. Whoever may change it can also name a new one. */
  skills: string[];
  value?: Levels;
  set(value: Levels | undefined): void;
}

export function LevelsField({ label, name, skills, value = {}, set }: LevelsProps): VNode {
  const [typed, setTyped] = useState<string | null>(null);
  const others = skills.filter((skill) => !Object.hasOwn(value, skill));
  function change(skill: string, level: number): void {
    const kept = Object.entries({ ...value, [skill]: level }).filter(([, one]) => one > 0);
    set(kept.length > 0 ? Object.fromEntries(kept) : undefined);
  }
  function addTyped(text: string): void {
    const skill = fitting(text.trim(), NAME_BYTES_MAX).text;
    if (skill && !Object.hasOwn(value, skill)) change(skill, 1);
    setTyped(null);
  }
  function key(event: KeyboardEvent): void {
    if (event.key !== "Enter" || isComposing(event)) return;
    event.preventDefault();
    addTyped(typed ?? "");
  }
  return (
    <fieldset class="entry-group form-wide" data-levels={name}>
      <legend>{label}</legend>
      <div class="row">
        {Object.entries(value).map(([skill, level]) => (
          <span class="entry-level" key={skill}>
            <bdi>{visibleName(skill)}</bdi>
            <select data-skill={skill} aria-label={visibleName(skill)} value={level} onChange={(event) => change(skill, Number(event.currentTarget.value))}>
              {LEVELS.map((one) => <option value={one}>{t("level", { level: one })}</option>)}
            </select>
            <IconButton small icon={X} label={t("remove-named", { name: visibleName(skill) })} onClick={() => change(skill, 0)} />
          </span>
        ))}
        {others.length > 0 && (
          <select name={name} aria-label={t("add-skill")} value="" onChange={({ currentTarget: { value: skill } }) => skill && change(skill, 1)}>
            <option value="">{t("add-skill")}</option>
            {others.map((skill) => <option value={skill}>{visibleName(skill)}</option>)}
          </select>
        )}
        {may("write_policy") && (typed === null
          ? <Button kind="quiet" icon={Plus} data-new-skill onClick={() => setTyped("")}>{t("new-skill")}</Button>
          : (
            <input
              name={`${name}-new`} aria-label={t("new-skill")} placeholder={t("new-skill")} autocomplete="off" value={typed} ref={focus}
              onInput={(event) => setTyped(event.currentTarget.value)} onKeyDown={key} onBlur={(event) => addTyped(event.currentTarget.value)}
            />
          ))}
      </div>
    </fieldset>
  );
}

const focus = (field: HTMLInputElement | null): void => field?.focus();

export function LevelBadges({ levels = {} }: { levels?: Levels }): VNode | null {
  const all = Object.entries(levels);
  return all.length > 0 ? <div class="entry-chips">{all.map(([skill, level]) => <Badge><bdi>{visibleName(skill)}</bdi> {level}</Badge>)}</div> : null;
}
