// The dialog that calls a number.

import { Delete, Phone } from "lucide-preact";
import type { VNode } from "preact";
import { type StateUpdater, useMemo, useState } from "preact/hooks";
import { ApiError, ok } from "../../api/client";
import { desk } from "../../api/session";
import { submitted, useAction } from "../../lib/hooks";
import { freshId, visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Field } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { current as video } from "../../video/session";
import { expectConversation } from "../state/actions";
import { closeDialog, dialog } from "../state/screen";
import { dialReason } from "./control";
import { Keypad } from "./keypad";
import { lines } from "./lines";
import { t } from "./messages";
import "./phone.css";

export const DIAL = "dial";
const NUMBER_MAX = 40;

export function NumberField({ number, setNumber }: { number: string; setNumber(to: StateUpdater<string>): void }): VNode {
  return (
    <>
      <div class="phone-number">
        <input name="number" type="tel" required autofocus autocomplete="off" maxlength={NUMBER_MAX} aria-label={t("dial-number")} placeholder={t("dial-number")}
          value={number} onInput={(event) => setNumber(event.currentTarget.value)} />
        <IconButton id="dial-erase" icon={Delete} label={t("dial-erase")} disabled={!number} onClick={() => setNumber(number.slice(0, -1))} />
        <small class="hint">{t("dial-hint")}</small>
      </div>
      <Keypad keys={[..."123456789+0#"]} onKey={(key) => setNumber((before) => (before + key).slice(0, NUMBER_MAX))} />
    </>
  );
}

export function DialProblem({ error }: { error: unknown }): VNode | null {
  return error ? <p class="notice bad" role="alert">{dialReason(error)}</p> : null;
}

export function DialDialog(): VNode {
  const choices = lines.value.filter((one) => one.dials);
  const [line, setLine] = useState(choices[0]?.name ?? "");
  const [number, setNumber] = useState("");
  // Trying the same number again after a lost answer does not ring twice.
  const id = useMemo(freshId, [line, number]);
  const { busy, error, run } = useAction();
  const [tried, setTried] = useState("");
  const isVideoInTheWay = !!video.value && error instanceof ApiError && error.slug === "unfit";

  async function dial(): Promise<void> {
    setTried(id);
    const { conversation } = await ok(desk.POST("/v1/desk/lines/{line}/calls", { params: { path: { line } }, body: { id, number: number.normalize("NFKC").trim() } }));
    if (dialog.peek() !== DIAL) return;
    closeDialog();
    expectConversation(conversation);
  }

  return (
    <Dialog id="dial-dialog" title={t("dial-title")} onClose={closeDialog}>
      <form class="stack" onSubmit={submitted(() => busy || run(dial))}>
        {choices.length > 1 && (
          <Field label={t("dial-line")}>
            <select name="line" value={line} onChange={(event) => setLine(event.currentTarget.value)}>
              {choices.map(({ name }) => <option key={name} value={name}>{visibleName(name)}</option>)}
            </select>
          </Field>
        )}
        <NumberField number={number} setNumber={setNumber} />
        {tried === id && (isVideoInTheWay ? <p class="notice bad" role="alert">{t("dial-in-video")}</p> : <DialProblem error={error} />)}
        <Button type="submit" id="dial-call" class="phone-answer" icon={Phone} disabled={busy}>{t("dial")}</Button>
      </form>
    </Dialog>
  );
}
