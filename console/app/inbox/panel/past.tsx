// A past contact: its one-line descriptions and its transcript.

import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { desk } from "../../api/session";
import { dateTime } from "../../lib/dates";
import { visibleName } from "../../lib/text";
import type { FetchFile } from "../../transcript/item";
import { fromRow } from "../../transcript/rows";
import { StaffTranscript } from "../../transcript/staff";
import { agentName, hexSeat, wasMe } from "../state/people";
import { queueName } from "../state/store";
import { t } from "./messages";

export type Past = Schemas["PastContact"];

export const customerOf = (past: Past): string => visibleName(past.customer_name) || t("customer-n", { contact: past.contact });

export const factsOf = ({ began_ms, queue, channel, agent_name }: Past): string =>
  [dateTime(began_ms), queue && queueName(queue), visibleName(channel), visibleName(agent_name)].filter(Boolean).join(" · ");

/** What the search found, or else what the customer wrote first. */
export const openingOf = (past: Past): string =>
  visibleName(past.snippet?.text ?? past.items?.find((row) => row.item === "from_customer" && row.text)?.text ?? past.reference) || t(past.call ? "phone-call" : "no-messages");

export const isMail = (past: Past): boolean => past.items?.some((row) => row.item === "mail") ?? false;

/** The node gives a file only while the agent serves or keeps its conversation. */
export const filesOf = (conversation: string): FetchFile => ({ file }) =>
  ok(desk.GET("/v1/desk/files/{file}", { params: { path: { file }, query: { conversation } }, parseAs: "blob" }));

export function PastTranscript({ past }: { past: Past }): VNode {
  // The text of an e-mail is a message of its own.
  const items = useMemo(
    () => (past.items ?? []).filter((row) => row.item !== "mail").map((row) => ({ ...fromRow(row), seat: row.seat ? hexSeat(row.seat) : undefined })),
    [past],
  );
  return (
    <StaffTranscript id="past-transcript" items={items} customer={customerOf(past)} agentName={agentName} isOwn={wasMe} queueName={queueName}
      fetchFile={filesOf(past.conversation)} filesOnRequest match={past.snippet?.n} opensAt="start" />
  );
}
