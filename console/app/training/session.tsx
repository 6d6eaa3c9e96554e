// One exercise in progress: the practice frame, what waits at the real desk meanwhile, and then the score.

import { effect } from "@preact/signals";
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { base, ok, type Schemas } from "../api/client";
import { desk, deskGrant, deskStatus, inTenant, staff } from "../api/session";
import { allReplies } from "../inbox/compose/replies";
import type { Attempt, Host, PracticeState } from "../inbox/practice/host";
import { t } from "../inbox/practice/messages";
import { dropIntent, isPractising } from "../inbox/state/screen";
import { catalogue, PLAIN_WRAP_UP } from "../inbox/state/store";
import type { Choice } from "../inbox/state/types";
import { language } from "../lib/language";
import { hrefOf } from "../lib/route";
import { tabStore } from "../lib/storage";
import { freshId, visibleName } from "../lib/text";
import { theme } from "../lib/theme";
import { Button } from "../ui/button";
import { Problem } from "../ui/feedback";
import { Page } from "../ui/layout";
import { Score } from "./score";

/** The interrupted attempt. Signing out removes it, like all keys of the desk. */
const KEPT = "desk.practice";

interface Props {
  exercise: Schemas["DeskExercise"];
  /** A supervisor tries it, and no result is stored. */
  isPreview?: boolean;
  back: string;
  reload(): Promise<void>;
}

/** Those of a real queue, if one has the exercise's. */
function dispositionsWith(code: string): Choice[] {
  const lists = [...catalogue.peek().queues.map((queue) => queue.wrap_up ?? []), PLAIN_WRAP_UP];
  return lists.find((list) => list.some((one) => !code || one.code === code)) ?? [...PLAIN_WRAP_UP, { code }];
}

function RealWork(): VNode {
  const { link, waiting, chats, presence } = deskStatus.value;
  const isCut = link !== "live" && link !== "connecting";
  const state = isCut ? "cut" : waiting ? "waiting" : chats ? "open" : presence === "ready" ? "ready" : "paused";
  return (
    <div id="real-work" class={`notice row ${isCut || waiting ? "bad" : "plain"}`} data-state={state}>
      <span class="grow" role="alert">{t(`real-${state}`)}</span>
      <a class="button small" href={hrefOf(["inbox"])}>{t("open-inbox")}</a>
    </div>
  );
}

function Frame({ exercise, isPreview, onScore }: Props & { onScore(state: PracticeState): void }): VNode {
  const [error, setError] = useState<unknown>();
  const frame = useRef<HTMLIFrameElement>(null);
  useLayoutEffect(() => {
    const { id: item, revision, brief, customer, disposition } = exercise;
    const kept = isPreview ? null : (JSON.parse(tabStore.get(KEPT) ?? "null") as Attempt | null);
    let isMounted = true;
    let stopLook: (() => void) | undefined;
    const host: Host = {
      brief,
      customer,
      agent: catalogue.peek().agent,
      dispositions: dispositionsWith(disposition),
      attempt: kept?.revision === revision ? kept : { id: freshId(), revision, now_ms: 0 },
      async replies() {
        if (!isPreview) return allReplies().map((reply) => ({ ...reply, isOwn: false }));
        return (await ok(staff.GET("/v1/tenants/{tenant}/replies", { params: { path: inTenant() } }))).replies;
      },
      async play(body) {
        try {
          const state = isPreview
            ? await ok(staff.POST("/v1/tenants/{tenant}/exercises/{item}/attempt", { params: { path: inTenant({ item }) }, body }))
            : await ok(desk.POST("/v1/desk/exercises/{item}/attempt", { params: { path: { item } }, body }));
          if (!isMounted) return undefined;
          setError(undefined);
          if (!isPreview) tabStore.set(KEPT, state.score ? null : JSON.stringify(body));
          if (state.score) onScore(state);
          return state;
        } catch (failure) {
          setError(failure);
          return undefined;
        }
      },
      followLook(apply) {
        stopLook?.();
        stopLook = effect(() => apply(language.value, theme.value));
      },
      // A real chat that was accepted a moment ago must not take the keys from a trainee who has gone on practising.
      onActivity: dropIntent,
    };
    if (frame.current) Object.assign(frame.current, { practiceHost: host, src: `${base}practice/?lang=${language.peek()}` }).focus();
    return () => {
      isMounted = false;
      stopLook?.();
    };
  }, []);
  return <><iframe ref={frame} id="practice" title={t("practice")} /><Problem error={error} /></>;
}

export function Session(props: Props): VNode {
  const [{ round, scored }, set] = useState<{ round: number; scored?: PracticeState }>({ round: 0 });
  useLayoutEffect(() => {
    dropIntent();
    isPractising.value = true;
    return () => void (isPractising.value = false);
  }, []);
  async function restart(): Promise<void> {
    // The exercise may have been edited.
    await props.reload();
    tabStore.set(KEPT, null);
    set({ round: round + 1 });
  }
  const title = visibleName(props.exercise.title);
  return (
    <div class="training-session">
      {deskGrant.value && <RealWork />}
      <div class="notice warn row">
        <b class="grow">{t("practising", { title })}</b>
        <Button small id="restart" onClick={restart}>{t("restart")}</Button>
        <a class="button small" id="leave-practice" href={props.back}>{t("back")}</a>
      </div>
      {scored
        ? <div><Page title={title}><Score state={scored} /></Page></div>
        : <Frame key={`${round} ${props.exercise.revision}`} {...props} onScore={(state) => set({ round, scored: state })} />}
    </div>
  );
}
