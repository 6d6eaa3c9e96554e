// The dialog that starts, shows, saves and discards a SIP trace.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ok, type Schemas } from "../../api/client";
import { inTenant, now, staff } from "../../api/session";
import { clock, hourMinute } from "../../lib/dates";
import { download } from "../../lib/download";
import { submitted, useAction, useFields, useLoad } from "../../lib/hooks";
import { visible } from "../../lib/text";
import { Button } from "../../ui/button";
import { Loading, Notice, Problem } from "../../ui/feedback";
import { Field } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { t } from "./messages";

type Message = Schemas["TracedMessage"];

const PATH = "/v1/tenants/{tenant}/sip-trace";

const peerOf = ({ sent, peer, transport }: Message): string => t(sent ? "sent" : "received", { peer: `${peer}/${transport}` });
const asText = ({ at_ms, sent, peer, transport, text }: Message): string => `${new Date(at_ms).toISOString()} ${sent ? "->" : "<-"} ${peer}/${transport}\r\n${text}\r\n`;

function stateOf({ line, trunk, number, ends_ms, expires_ms }: Schemas["TraceSettings"]): string {
  const what = visible([line, trunk, number].filter(Boolean).join(" · "));
  return ends_ms > now() ? t("trace-running", { what, time: hourMinute(ends_ms) }) : t("trace-ended", { what, time: hourMinute(expires_ms) });
}

/** With `call`, it shows only that call's messages, and offers to trace its number. */
export function Trace({ call, onClose }: { call?: Schemas["CallRow"]; onClose(): void }): VNode {
  const [params, action] = [{ path: inTenant() }, useAction()];
  const { data, error, reload } = useLoad(() => ok(staff.GET(PATH, { params })), []);
  const [callId, setCallId] = useState(call?.call_id);
  const [fields, bind] = useFields({ line: call?.channel ?? "", trunk: "", number: (call?.direction === "inbound" ? call.from : call?.to) ?? "" });
  const line = data?.lines.find(({ name }) => name === fields.line) ?? data?.lines[0];
  const trunk = line?.trunks.find((name) => name === fields.trunk);
  const messages = data?.messages.filter((message) => !callId || message.call_id === callId) ?? [];
  async function start(name: string): Promise<void> {
    await ok(staff.PUT(PATH, { params, body: { line: name, trunk, number: fields.number.normalize("NFKC").trim() || undefined } }));
    setCallId(undefined);
    reload();
  }
  return (
    <Dialog wide id="sip-trace" title={t("trace")} onClose={onClose}>
      {!data && !error && <Loading />}
      {data && <p class="hint">{t(line ? "trace-lead" : "trace-no-lines")}</p>}
      {line && (
        <form class="stack" onSubmit={submitted(() => action.run(() => start(line.name)))}>
          <div class="archive-fields">
            <Field label={t("line")}><select {...bind("line")} value={line.name}>{data?.lines.map(({ name }) => <option value={name}>{name}</option>)}</select></Field>
            <Field label={t("trunk")}>
              <select {...bind("trunk")} value={trunk ?? ""}><option value="">{t("all")}</option>{line.trunks.map((name) => <option value={name}>{name}</option>)}</select>
            </Field>
            <Field label={t("trace-number")}><input type="tel" maxlength={32} {...bind("number")} /></Field>
          </div>
          <div class="row"><Button id="trace-start" type="submit" kind="primary" disabled={action.busy}>{t("trace-start")}</Button></div>
        </form>
      )}
      <Problem error={error ?? action.error} />
      {data?.settings && (
        <div class="row">
          <span id="trace-state" class="grow" role="status">{stateOf(data.settings)}</span>
          <Button small id="trace-refresh" onClick={reload}>{t("trace-refresh")}</Button>
          <Button small id="trace-save" disabled={!messages.length} onClick={() => download(new Blob(messages.map(asText)), "sip-trace.txt")}>{t("trace-save")}</Button>
          <Button small id="trace-discard" disabled={action.busy} onClick={() => action.run(() => ok(staff.DELETE(PATH, { params })).then(reload))}>{t("trace-discard")}</Button>
        </div>
      )}
      {!!data?.dropped && <Notice>{t("trace-dropped", { count: data.dropped })}</Notice>}
      {!!data?.missing_nodes.length && <Notice>{t("trace-missing", { nodes: data.missing_nodes.join(", ") })}</Notice>}
      {data && (callId || data.settings) && !messages.length && <p class="hint">{t(callId ? "trace-untraced" : "trace-empty")}</p>}
      <div id="trace-messages">
        {messages.map((message) => (
          <details>
            <summary>{clock(message.at_ms)} <b>{visible(message.text.split("\r\n")[0])}</b> <span class="hint">{peerOf(message)}</span></summary>
            <pre>{visible(message.text.replaceAll("\r\n", "\n"))}</pre>
          </details>
        ))}
      </div>
    </Dialog>
  );
}
