// Why a contact went to its agent.

import { Route } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../api/client";
import { inTenant, staff } from "../api/session";
import { clock } from "../lib/dates";
import { durationWords } from "../lib/format";
import { useAction } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Problem } from "../ui/feedback";
import { agentName, type Catalog, queueName, useCatalog } from "../ui/names";
import { named, t } from "./messages";
import { decisionText, type Look, otherwiseText, seatText } from "./reasons";
import { holderAt, readTenures, type Tenure } from "./tenures";
import "./transcript.css";

type Story = Schemas["ContactExplanation"] & { tenures: Map<string, Tenure[]> };

const ROWS = 5;

async function readStory(contact: string): Promise<Story> {
  const found = await ok(staff.GET("/v1/tenants/{tenant}/contacts/{contact}/explanation", { params: { path: inTenant({ contact }), query: { rows: ROWS } } }));
  const seats = [...new Set(found.looks.flatMap((look) => look.chosen ?? []))];
  const tenures = await Promise.all(seats.map(async (seat): Promise<[string, Tenure[]]> => [seat, await readTenures(seat).catch(() => [])]));
  return { ...found, tenures: new Map(tenures) };
}

function Decision({ look, story, catalog }: { look: Look; story: Story; catalog?: Catalog }): VNode {
  const seats = [...look.candidates, ...look.refused];
  const chosen = seats.find((seat) => seat.agent === look.chosen);
  const name = look.chosen ? agentName(chosen?.name ?? holderAt(story.tenures.get(look.chosen), look.at_ms), look.chosen) : "";
  const unlisted = Object.values(look.refused_total).reduce((sum: number, n) => sum + Number(n), look.candidates_total) - seats.length;
  const where = { queue: queueName(catalog, look.queue), step: visibleName(look.step_name), class: visibleName(look.class), waited: durationWords(look.waited_ms) };
  return (
    <li>
      <p><b>{decisionText(look, name)}</b> {look.answer && named("offer", look.answer)}</p>
      <p class="hint">{clock(look.at_ms)} · {t("why-where", where)} {look.overdue && t("why-overdue")}</p>
      <ul>
        {seats.map((seat) => <li key={seat.agent}>{seatText(seat)} {typeof seat.level === "number" && t("why-level", { level: seat.level > 0 ? `+${seat.level}` : String(seat.level) })} <span class="hint">{otherwiseText(seat)}</span></li>)}
        {unlisted > 0 && <li>{t("why-others", { n: unlisted })}</li>}
      </ul>
    </li>
  );
}

function Decisions({ story }: { story: Story }): VNode {
  const catalog = useCatalog();
  const { whole, looks, looks_total, overtaken, overtaken_total } = story;
  return (
    <div id="explanation" class="routing-story">
      {!whole && <p class="hint">{t("why-partial")}</p>}
      {looks.length === 0 ? <p>{t("why-none")}</p> : <ol>{looks.map((look) => <Decision look={look} story={story} catalog={catalog} />)}</ol>}
      {looks_total > looks.length && <p>{t("why-more", { n: looks_total - looks.length })}</p>}
      {overtaken_total > 0 && (
        <>
          <p>{t("why-overtaken", { n: overtaken_total })}</p>
          <ul>{overtaken.map((one) => <li>{clock(one.at_ms)} · {t("why-overtaken-by", { id: one.contact, name: agentName(one.name, one.agent) })}</li>)}</ul>
        </>
      )}
      {looks.length > 0 && <p class="hint">{t("why-scores")}</p>}
    </div>
  );
}

/** Loaded on request, because the node replays its log for it. */
export function Explanation({ contact }: { contact: string }): VNode {
  const [story, setStory] = useState<Story>();
  const { busy, error, run } = useAction();
  return (
    <div class="stack">
      <div><Button id="explain" small icon={Route} disabled={busy} onClick={() => run(() => readStory(contact).then(setStory))}>{t("why")}</Button></div>
      <Problem error={error} />
      {story?.contact === contact && <Decisions story={story} />}
    </div>
  );
}
