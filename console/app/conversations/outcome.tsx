// How a contact ended, as a badge.

import type { VNode } from "preact";
import { Badge, type Tone } from "../ui/feedback";
import { named, t } from "./messages";

const TONES: Record<string, Tone> = { served: "good", abandoned_waiting: "warn", timed_out: "warn", missed: "warn", refused: "bad", failed: "bad" };

export const Outcome = ({ outcome }: { outcome?: string | null }): VNode =>
  outcome ? <Badge tone={TONES[outcome]}>{named("outcome", outcome)}</Badge> : <Badge tone="accent">{t("metric-open")}</Badge>;
