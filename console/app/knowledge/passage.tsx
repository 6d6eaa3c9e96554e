// A passage of a document, with its title, page and link. An internal one is marked, and cannot be inserted into a reply.

import { Lock } from "lucide-preact";
import type { VNode } from "preact";
import type { Schemas } from "../api/client";
import { visible, visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Badge } from "../ui/feedback";
import { t } from "./messages";
import "./knowledge.css";

export function Passage({ passage, insert }: { passage: Schemas["KnowledgePassage"]; insert?: (text: string) => void }): VNode {
  const { title, heading, page, link, text, internal } = passage;
  const name = <bdi>{visibleName(title)}</bdi>;
  const place = [heading !== title && visibleName(heading), page && t("passage-page", { page })].filter(Boolean).join(" · ");
  return (
    <div class="passage" data-internal={String(internal)}>
      {internal && <Badge tone="warn"><Lock size={12} aria-hidden />{t("passage-internal")}</Badge>}
      <strong>{link ? <a href={link} target="_blank" rel="noopener noreferrer">{name}</a> : name}</strong>
      {place && <small>{place}</small>}
      <p dir="auto" tabindex={0}>{visible(text)}</p>
      {insert && !internal && <Button small data-insert onClick={() => insert(link ? `${text}\n${link}` : text)}>{t("passage-insert")}</Button>}
    </div>
  );
}
