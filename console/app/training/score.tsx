// A finished attempt: its score, the table behind it, and the conversation.

import type { VNode } from "preact";
import type { Schemas } from "../api/client";
import { t } from "../inbox/practice/messages";
import { duration } from "../lib/format";
import { visible } from "../lib/text";
import { Named } from "../settings/team/list";
import { Badge } from "../ui/feedback";
import { Card, type Column, Table, Tile, Tiles } from "../ui/layout";
import { dispositionLabel } from "./dispositions";

type Check = Schemas["PracticeCheck"];

export const Verdict = ({ score }: { score: Schemas["PracticeScore"] }): VNode =>
  <Badge tone={score.passed ? "good" : "bad"}>{score.points} · {t(score.passed ? "passed" : "not-passed")}</Badge>;

export const prose = (text: string): VNode => <bdi class="training-text">{visible(text)}</bdi>;

function checkName({ kind, name, about }: Check): VNode {
  const label = t(`check-${kind}`);
  if (!name) return <Named name={label} />;
  // `about` is the trainee's choice, and `name` the right one.
  if (kind === "disposition") return <Named name={about ? dispositionLabel(about) : label} badges={<Badge>{label}</Badge>} />;
  return <Named name={name} badges={<Badge>{label}</Badge>}>{about && prose(about)}</Named>;
}

export function Score({ state: { score, checks, lines } }: { state: Schemas["PracticeState"] }): VNode {
  const checkColumns: Column<Check>[] = [
    { label: t("check"), cell: checkName },
    { label: t("points"), cell: ({ penalty }) => <Badge tone={penalty ? "bad" : "good"}>{penalty ? `−${penalty}` : t("passed")}</Badge> },
    { label: t("message"), cell: ({ evidence }) => evidence.join(", ") },
    { label: t("better"), cell: ({ kind, name, penalty, better }) => penalty > 0 && prose(kind === "disposition" ? dispositionLabel(name) : better) },
  ];
  const lineColumns: Column<Schemas["PracticeLine"]>[] = [
    { label: "#", cell: (line) => lines.indexOf(line) + 1 },
    { label: t("time"), cell: (line) => duration(line.at_ms) },
    { label: t("sender"), cell: (line) => t(line.from_trainee ? "role-agent" : "customer") },
    { label: t("message"), cell: (line) => prose(line.text) },
  ];
  return (
    <>
      {score && (
        <Tiles id="score">
          <Tile label={t(score.passed ? "passed" : "not-passed")} value={`${score.points} / 100`} tone={score.passed ? "good" : "bad"}>
            {t("to-pass", { points: score.pass_mark })}
          </Tile>
        </Tiles>
      )}
      <Card title={t("checks")}><Table id="checks" caption={t("checks")} columns={checkColumns} rows={checks} /></Card>
      <Card title={t("conversation")}><Table id="lines" caption={t("conversation")} columns={lineColumns} rows={lines} /></Card>
    </>
  );
}
