// A line at work: which trunks answer, which phones are registered, and why calls were refused.

import type { VNode } from "preact";
import type { Schemas } from "../../../api/client";
import { dateTime } from "../../../lib/dates";
import { visibleName } from "../../../lib/text";
import { Badge } from "../../../ui/feedback";
import { Section } from "../../form";
import { reasonText } from "../../form/faults";
import { optional, t } from "../messages";
import { RecordingRoom } from "../status";

export function LineStatus({ channel }: { channel: Schemas["ChannelRow"] }): VNode {
  const { peers = [], inbound = {}, state, last_error: last } = channel;
  const refused = Object.entries(inbound).filter(([what, count]) => what.startsWith("refused_") && count > 0);
  function list(kind: string): VNode | false {
    const own = peers.filter((peer) => peer.kind === kind).sort((a, b) => Number(a.up) - Number(b.up));
    return own.length > 0 && (
      <div class="row" data-peers={kind}>
        <strong>{t(`peers-${kind}`)}</strong>
        {own.map(({ name, up }) => <Badge key={name} tone={up ? "good" : "bad"}>{t(`peer-${kind}-${up ? "up" : "down"}`, { name: visibleName(name) })}</Badge>)}
      </div>
    );
  }
  return (
    <Section id="line-status" title={t("line-status")} lead={t("line-status-hint")}>
      <RecordingRoom channel={channel} />
      {inbound.recordings_lost > 0 && <div class="row"><Badge tone="bad">{t("recordings-lost")}: {inbound.recordings_lost}</Badge></div>}
      {list("trunk")}
      {list("phone")}
      <div class="row" id="refusals">
        <strong>{t("refusals")}</strong>
        {refused.map(([why, count]) => <Badge key={why} tone="warn">{optional(`refusal-${why.replace("refused_", "")}`) ?? why}: {count}</Badge>)}
        {refused.length === 0 && t("option-none")}
      </div>
      {last && state !== "failing" && <p class="hint">{t("last-error")} · {dateTime(last.at_s * 1000)} · <span lang="en">{reasonText(last.message)}</span></p>}
    </Section>
  );
}
