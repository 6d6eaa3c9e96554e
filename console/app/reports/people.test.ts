import { expect, test } from "vitest";
import { overallLevel, type QueueRow, shareOf } from "../ui/service-level";
import { withFigures, withPeople } from "./people";
import type { Report, Row } from "./timeline";

const report = (total: Row, ...rows: Row[]): Report => ({ from: "", to: "", current: true, rows, total });
const late = { human_offered: 4, human_answered: 4, human_answered_within: 1, human_service_level: 0.25, human_asa_s: 72 };
const entries = report({ ...late, ai_accepted: 4 }, { queue: "ai", ai_accepted: 4, human_offered: 0 }, { queue: "support", ...late });
const instant = { service_level: 1, asa_s: 0 };
const contacts = report(instant, { queue: "support", answered: 4, ...instant });
const live = (name: string): QueueRow =>
  ({ name, waiting: 0, served: 900, service_level: { within_ms: 20_000, target_percent: 80, offered: 4, served: 4, served_within: 4 } });

test("a report shows the wait for a person beside the AI agent's instant answer", () => {
  const { rows, total } = withPeople(contacts, entries, true);
  expect(total).toMatchObject({ human_service_level: 0.25, human_asa_s: 72, first_service_level: 1, first_asa_s: 0 });
  expect(rows).toMatchObject([{ queue: "support", human_asa_s: 72 }, { queue: "ai", ai_accepted: 4 }]);
  expect(withPeople(contacts, report({ ai_accepted: 0 }), true)).toBe(contacts);
});

test("the live service level leaves out what an AI agent answered", () => {
  const queues = ["ai", "support"].map((name) => withFigures(live(name), { hour: entries }));
  expect([shareOf(queues[0]?.service_level), shareOf(overallLevel(queues))]).toEqual([null, 0.25]);
  expect(queues.map(({ people }) => people)).toEqual([{ wait_ms: null, ai_accepted: 4 }, { wait_ms: 72_000, ai_accepted: 0 }]);
  expect(shareOf(withFigures(live("support"), { hour: report({ ai_accepted: 0 }) }).service_level)).toBe(1);
});

test("today's counts come from the report, not from the running totals", () => {
  expect(withFigures(live("support"), { today: contacts }).today).toEqual({ answered: 4, abandoned: 0 });
});
