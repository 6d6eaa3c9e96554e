// The health of every channel account.

import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { dateTime } from "../../lib/dates";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { Problem } from "../../ui/feedback";
import { Card, type Column, Page, Table } from "../../ui/layout";
import { reasonText } from "../form/faults";
import { listChannels } from "./api";
import { optional, t } from "./messages";
import { Health, recordingDays, RecordingRoom } from "./status";

const REFRESH_MS = 5_000;

export function ChannelHealth(): VNode {
  const { data, error } = useLoad(listChannels, [], REFRESH_MS);
  const short = data?.find((row) => recordingDays(row) !== undefined);
  const columns: Column<Schemas["ChannelRow"]>[] = [
    { label: t("name"), cell: (row) => <strong>{visibleName(row.name)}</strong> },
    { label: t("channel"), cell: (row) => optional(`kind-${row.kind}`) ?? optional(`variant-${row.kind}`) ?? visibleName(row.kind) },
    { label: t("state"), cell: (row) => <Health channel={row} /> },
    { label: t("last-error"), cell: ({ last_error: last }) => last && <><span lang="en">{reasonText(last.message)}</span><div class="hint">{dateTime(last.at_s * 1000)}</div></> },
  ];
  return (
    <Page title={t("page-channels")} lead={t("page-channels-hint")}>
      <Problem error={error} />
      {short && <RecordingRoom channel={short} />}
      <Card><Table caption={t("page-channels")} columns={columns} rows={data} /></Card>
    </Page>
  );
}
