// Which agents fit a queue's step, so that a form can show them before it is saved. The server's routing does not depend on this.

import type { Step } from "./policy";

type Levels = Record<string, number>;
type Test = (skills: Levels) => boolean;

const tokensOf = (who: string): string[] => who.match(/'[^']*'|>=|[()<]|[^\s()<>=']+|\S/g) ?? [];
const unquoted = (token: string): string => token.replace(/^'(.*)'$/s, "$1");
const levelOf = (skills: Levels, skill: string): number => (Object.hasOwn(skills, skill) ? skills[skill] : 0);

/** A skill expression as a test. Null if it cannot be read. */
export function parseWho(who: string): Test | null {
  const tokens = tokensOf(who);
  let isWrong = false;
  const take = (token: string): boolean => tokens[0] === token && !!tokens.shift();
  function joined(word: string, part: () => Test): Test[] {
    const parts = [part()];
    while (take(word)) parts.push(part());
    return parts;
  }
  function any(): Test {
    const parts = joined("or", all);
    return (skills) => parts.some((test) => test(skills));
  }
  function all(): Test {
    const parts = joined("and", one);
    return (skills) => parts.every((test) => test(skills));
  }
  function one(): Test {
    if (take("not")) {
      const test = one();
      return (skills) => !test(skills);
    }
    if (take("(")) {
      const test = any();
      if (!take(")")) isWrong = true;
      return test;
    }
    const token = tokens.shift() ?? "";
    const isBelow = take("<");
    const level = isBelow || take(">=") ? Number(tokens.shift()) : 1;
    if (/^(|and|or|>=|[()<>='])$/.test(token) || !Number.isInteger(level)) isWrong = true;
    return (skills) => levelOf(skills, unquoted(token)) >= level !== isBelow;
  }
  const test = any();
  return isWrong || tokens.length > 0 ? null : test;
}

/** The enabled agents who fit any of the steps; all of them without steps. Null while an expression cannot be read. */
export function eligible<Agent extends { skills: Levels; disabled: boolean }>(agents: Agent[], steps: Step[] = []): Agent[] | null {
  const tests: Test[] = [];
  for (const { who, requires = {} } of steps) {
    const test = who?.trim() ? parseWho(who) : () => true;
    if (!test) return null;
    tests.push((skills) => test(skills) && Object.entries(requires).every(([skill, level]) => levelOf(skills, skill) >= level));
  }
  return agents.filter((agent) => !agent.disabled && (tests.length === 0 || tests.some((test) => test(agent.skills))));
}

/** The skills that a step requires, and the words of its expression. */
export const skillsNamed = (step: Step): string[] => [...Object.keys(step.requires ?? {}), ...tokensOf(step.who ?? "").map(unquoted)];
