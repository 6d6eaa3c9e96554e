// Whether a reply still reaches a web visitor who has left.

import { signal } from "@preact/signals";
import { anonymous, ok } from "../../api/client";

/** The conversation on screen, while its visitor is known not to be connected. */
export const absentIn = signal<string | null>(null);

/** True only if the inbox is known to send no replies by e-mail. */
export const sendsNoMail = (inbox: string): Promise<boolean> =>
  ok(anonymous.GET("/v1/web/inbox", { params: { query: { inbox } }, cache: "no-store" })).then((face) => !face.email_replies, () => false);
