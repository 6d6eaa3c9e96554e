// The practice frame: a second copy of the inbox beside the coach's notes. It has no token, no storage and no network.

import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { chooseLanguage } from "../../lib/language";
import { visible } from "../../lib/text";
import { chooseTheme } from "../../lib/theme";
import { findingText } from "../../transcript/sentences";
import { Button } from "../../ui/button";
import { Toasts } from "../../ui/feedback";
import { insertApart } from "../compose/field";
import Inbox from "../index";
import { selected } from "../state/screen";
import { isPanelFolded } from "../thread/header";
import type { Host } from "./host";
import { t } from "./messages";
import { Simulator } from "./simulator";
import "./practice.css";

function Better({ text }: { text: string }): VNode {
  return (
    <>
      <q dir="auto">{visible(text)}</q>
      <Button small data-use disabled={!selected.value?.isServed.value} onClick={() => insertApart(text)}>{t("use-sentence")}</Button>
    </>
  );
}

function Coach({ brief, simulator }: { brief: string; simulator: Simulator }): VNode {
  const state = simulator.state.value;
  const newestFirst = state?.checks.toSorted((a, b) => Math.max(...b.evidence) - Math.max(...a.evidence));
  return (
    <section class="practice-coach stack" aria-label={t("coach")} aria-live="polite" tabindex={0}>
      {!state && <p class="notice accent">{t("accept-first")}</p>}
      {state?.left && <p class="notice warn" id="coach-left">{t("customer-left")}</p>}
      {state?.solved && !state.left && <p class="notice good" id="coach-solved">{t("customer-satisfied")}</p>}
      {state?.hint && <div class="notice accent" id="coach-hint"><b>{t("hint")}</b><Better text={state.hint} /></div>}
      {newestFirst?.map(({ kind, name, severity, about, better }) => (
        <div key={`${kind} ${name}`} class="notice warn" data-correction={name}>
          <b>{findingText({ rule: name, severity: severity ?? undefined })}</b>
          {about && <p dir="auto">{visible(about)}</p>}
          {better && <Better text={better} />}
        </div>
      ))}
      <div><h2>{t("field-brief")}</h2><p dir="auto">{visible(brief)}</p></div>
    </section>
  );
}

function prepare(host: Host): Simulator {
  const simulator = new Simulator(host);
  window.fetch = (input, init) => simulator.answer(new Request(input, init));
  isPanelFolded.value = true;
  for (const event of ["keydown", "pointerdown"]) addEventListener(event, () => host.onActivity(), true);
  return simulator;
}

function Practice({ host }: { host: Host }): VNode {
  const [simulator] = useState(() => prepare(host));
  useLayoutEffect(() => {
    host.followLook((language, theme) => {
      chooseLanguage(language);
      chooseTheme(theme);
    });
    simulator.start();
  }, []);
  return <div class="practice"><Inbox isActive /><Coach brief={host.brief} simulator={simulator} /><Toasts /></div>;
}

export default function PracticeFrame(): VNode | null {
  const host = (window.frameElement as (Element & { practiceHost?: Host }) | null)?.practiceHost;
  if (!host) location.replace("../desk/#/training");
  return host ? <Practice host={host} /> : null;
}
