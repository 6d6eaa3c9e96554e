// A caller who has got through may still be waiting for a callback.

import { PhoneMissed } from "lucide-preact";
import type { VNode } from "preact";
import { ok } from "../../api/client";
import { desk } from "../../api/session";
import { useAction, useLoad } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Failure } from "../../ui/failure";
import type { Chat } from "../state/chat";
import { hasClaim } from "../state/store";
import { callOf, isOnTelephone } from "./lines";
import { t } from "./messages";

const PATH = "/v1/desk/calls/{conversation}/callback";

export function CallbackBar({ chat }: { chat: Chat }): VNode | null {
  const params = { path: { conversation: chat.conversation } };
  const isCaller = hasClaim(chat) && !chat.role.value && isOnTelephone(chat) && Boolean(callOf(chat));
  const { data, reload } = useLoad(() => (isCaller ? ok(desk.GET(PATH, { params })) : undefined), [chat, isCaller]);
  const { busy, error, run } = useAction();
  if (!data?.waiting) return null;
  return (
    <section class="phone-campaign" aria-label={t("callback-waiting")}>
      <div class="row">
        <PhoneMissed size={16} aria-hidden />
        <span class="grow">{t("callback-waiting")}</span>
        <Button small id="cancel-callback" disabled={busy} onClick={() => run(() => ok(desk.DELETE(PATH, { params })).then(reload))}>{t("callback-cancel")}</Button>
      </div>
      <Failure error={error} />
    </section>
  );
}
