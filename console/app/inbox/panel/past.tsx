// A past contact: its one-line descriptions and its transcript.

import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { visibleName } from "../../lib/text";
import type { FetchFile, Item } from "../../transcript/item";
import { fromRow } from "../../transcript/rows";
import { StaffTranscript } from "../../transcript/staff";
import { MailItem } from "../mail/item";
import { agentName, hexSeat, wasMe } from "../state/people";
import { placeFacts, queueName } from "../state/store";
import { t } from "./messages";

export type Past = Schemas["PastContact"];

export const customerOf = (past: Past): string => visibleName(past.customer_name) || t("customer-n", { contact: past.contact });

export const factsOf = ({ began_ms, queue, channel, agent_name }: Past): string =>
  [dateTime(began_ms), ...placeFacts(queue ?? undefined, visibleName(channel)), visibleName(agent_name)].filter(Boolean).join(" · ");

/** What the search found, or else what the customer wrote first. */
export const openingOf = (past: Past): string =>
  visibleName(past.snippet?.text ?? past.items?.find((row) => row.item === "from_customer" && row.text)?.text ?? past.reference) || t(past.call ? "phone-call" : "no-messages");

export const isMail = (past: Past): boolean => past.items?.some((row) => row.item === "mail") ?? false;

export const filesOf = (conversation: string): FetchFile => ({ file }) =>
  ok(desk.GET("/v1/desk/files/{file}", { params: { path: { file }, query: { conversation } }, parseAs: "blob" }));

export function PastTranscript({ past }: { past: Past }): VNode {
  const items = useMemo(() => (past.items ?? []).map((row) => ({ ...fromRow(row), seat: row.seat ? hexSeat(row.seat) : undefined })), [past]);
  const renderItem = (item: Item): VNode | undefined => (item.kind === "mail" ? <MailItem item={{ ...item, conversation: past.conversation }} /> : undefined);
  return (
    <StaffTranscript id="past-transcript" items={items} customer={customerOf(past)} agentName={agentName} isOwn={wasMe} queueName={queueName}
      fetchFile={filesOf(past.conversation)} filesOnRequest renderItem={renderItem} match={past.snippet?.n} opensAt="start" />
  );
}
