// The dialog that runs a tool, starts a form or confirms a transfer. It acts only on the claim that it was opened for.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, ok, type Schemas } from "../../api/client";
import { desk, deskGrant } from "../../api/session";
import { submitted, useAction, useFields, useLoad } from "../../lib/hooks";
import { language } from "../../lib/language";
import { visible, visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Problem } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { insertApart } from "../compose/field";
import { transfer, writeTo } from "../state/actions";
import type { Chat } from "../state/chat";
import { afterDraw, closeDialog, selected } from "../state/screen";
import { nameOf, queueName } from "../state/store";
import { t } from "./messages";

export type Offered = Pick<Schemas["ActionCardList"], "in_use" | "forms" | "tools">;
type Action = Schemas["CardAction"];

export const ownTenant = (): string => String(deskGrant.peek()?.me.tenant);
const local = (text?: Schemas["ToolText"]): string => visibleName(text?.[language.value]);

/** Puts a text into this chat's reply, unsent. */
export function draftReply(chat: Chat, text: string, onInserted?: () => void): void {
  closeDialog();
  if (chat.internal.peek()) writeTo(chat, false);
  afterDraw(() => {
    if (selected.peek() !== chat) return;
    insertApart(text);
    onInserted?.();
  });
}

function Refusal({ error }: { error: unknown }): VNode {
  const problem = error instanceof ApiError ? error.problem : undefined;
  const id = `refusal-${String(problem?.reason)}`;
  const text = t.has(id) ? t(id) : local(problem?.text as Schemas["ToolText"] | undefined);
  return text ? <p class="notice bad" role="alert">{text}</p> : <Problem error={error} />;
}

export function ActionDialog({ chat, offered, first, onDone }: { chat: Chat; offered: Offered; first?: Action; onDone?(): void }): VNode {
  // Fixed when it opens, so that nothing moves under a click.
  const [{ claim, forms, tools }] = useState({ ...offered, claim: chat.claim.peek() });
  const [action, pick] = useState(first);
  const [values, bind] = useFields<Record<string, string>>({});
  const [result, setResult] = useState<Schemas["ToolResult"]>();
  const { busy, error, run } = useAction();
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);
  const path = { tenant: ownTenant(), conversation: chat.conversation };
  const { data: tool, error: unlisted } = useLoad(async () => {
    if (action?.kind !== "tool") return undefined;
    return (await ok(desk.GET("/v1/tenants/{tenant}/tools", { params: { path } }))).tools.find(({ name }) => name === action.tool);
  }, [action]);
  const isGone = !chat.isServed.value || chat.claim.value !== claim;

  async function act(): Promise<void> {
    if (action?.kind === "transfer") transfer(chat, { queue: action.queue });
    if (action?.kind === "form") {
      await ok(desk.POST("/v1/tenants/{tenant}/conversations/{conversation}/forms/{form}", { params: { path: { ...path, form: action.form } } }));
      if (isOpen.current) closeDialog();
    }
    if (action?.kind === "tool") {
      setResult(await ok(desk.POST("/v1/tenants/{tenant}/conversations/{conversation}/tools/{tool}", { params: { path: { ...path, tool: action.tool } }, body: { arguments: values as Schemas["ToolUse"]["arguments"] } })));
    }
    onDone?.();
  }
  function titleOf(one: Action): string {
    const title = one.kind === "tool" ? local(tools[one.tool]) : one.kind === "form" ? local(forms[one.form]) : one.kind === "transfer" ? queueName(one.queue) : "";
    return t(`do-${one.kind}`, { title });
  }
  function field({ name, type, question, option = [] }: Schemas["ToolArgument"]): VNode {
    const options = type === "boolean" ? ["yes", "no"].map((one) => [one, t(`answer-${one}`)]) : option.map(({ value, label }) => [value, local(label)]);
    return (
      <Field key={name} label={local(question)}>
        {options.length > 0
          ? <select required {...bind(name)}><option value="" />{options.map(([value, label]) => <option key={value} value={value}>{label}</option>)}</select>
          : <input required autocomplete="off" {...(type === "date" ? { type: "date" } : { type: "text" })} {...bind(name)} />}
      </Field>
    );
  }
  const all = [...Object.keys(tools).map((name): Action => ({ kind: "tool", tool: name })), ...Object.keys(forms).map((form): Action => ({ kind: "form", form }))];
  const step = tool?.write ? "write" : action?.kind;
  return (
    <Dialog id="action" title={action ? titleOf(action) : t("actions")} onClose={closeDialog}>
      <form class="stack" onSubmit={submitted(() => run(act))}>
        {!action && all.map((one, at) => <Button key={at} data-pick={Object.values(one).join("-")} onClick={() => pick(one)}>{titleOf(one)}</Button>)}
        {action && !result && (
          <>
            <p class="hint">{t(`lead-${step}`, { name: nameOf(chat) })}</p>
            {tool?.arguments.map(field)}
            {isGone && !busy ? <p class="notice bad" role="alert">{t("refusal-not_held")}</p> : <Refusal error={error ?? unlisted} />}
            <Button id="action-run" type="submit" kind="primary" disabled={busy || isGone || (action.kind === "tool" && !tool)}>{t(`run-${step}`)}</Button>
          </>
        )}
        {result && (
          <>
            <p class="next-result" role="status" dir="auto">{visible(result.text)}</p>
            <p class="next-result hint">{result.write ? t("result-asked") : visible(Object.entries(result.fields).map((pair) => pair.join(": ")).join("\n"))}</p>
            <Button id="action-done" kind="primary" onClick={() => (result.write ? closeDialog() : draftReply(chat, result.text))}>{t(result.write ? "close" : "result-insert")}</Button>
          </>
        )}
      </form>
    </Dialog>
  );
}
