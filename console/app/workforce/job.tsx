// Long work on the server: following it to its end, showing its progress, and cancelling it.

import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { tenant } from "../api/session";
import { tabStore } from "../lib/storage";
import { visible } from "../lib/text";
import { Button } from "../ui/button";
import { api, path, type Schemas } from "./api";
import { Failure } from "../ui/failure";
import { shared } from "./messages";

export type Job = Schemas["WorkforceJob"];

const POLL_MS_FIRST = 100;
const POLL_MS_MAX = 1_000;
const FAILED_POLLS_MAX = 30;

const isOver = (job: Job): boolean => job.state !== "queued" && job.state !== "running";
const cancel = (id: string): Promise<unknown> => api.delete(path`jobs/${id}`);

/** Resolves with the job once it is over, or with nothing once `signal` is aborted. */
async function follow(id: string, signal?: AbortSignal, onProgress?: (job: Job) => void): Promise<Job | undefined> {
  for (let [waitMs, failures] = [POLL_MS_FIRST, 0]; !signal?.aborted; waitMs = Math.min(POLL_MS_MAX, waitMs * 1.3)) {
    try {
      const job = await api.get<Job>(path`jobs/${id}`);
      if (signal?.aborted) break;
      if (isOver(job)) return job;
      failures = 0;
      onProgress?.(job);
    } catch (error) {
      const status = error instanceof ApiError ? error.problem.status : undefined;
      // Jobs live in the memory of one server.
      if (status === 404) throw new ApiError({ status, detail: shared("job-lost") });
      if ((status && status < 500 && status !== 429) || ++failures > FAILED_POLLS_MAX) throw error;
    }
    await new Promise((done) => setTimeout(done, waitMs));
  }
}

function resultOf<Result>(job?: Job): Result {
  if (job?.state === "done") return job.result as Result;
  throw new ApiError({ detail: shared("job-cancelled"), ...(job?.error as object) });
}

/** The result of a short job. Aborting `signal` cancels it. */
export async function finished<Result>(job: Job, signal?: AbortSignal): Promise<Result> {
  const over = isOver(job) ? job : await follow(job.id, signal);
  if (!over) cancel(job.id).catch(() => {});
  return resultOf(over);
}

interface State<Result> {
  isRunning: boolean;
  progress?: Job;
  result?: Result;
  error?: unknown;
}

export interface Running<Result> extends State<Result> {
  start(begin: () => Promise<Job>): Promise<void>;
  cancel(): Promise<void>;
}

/** The newest job of this `key` in this tab, also after a reload. `onDone` hears of each result once. */
export function useJob<Result>(key: string, onDone?: (result: Result) => unknown): Running<Result> {
  const [running, ended] = ["running", "ended"].map((kind) => `workforce.${tenant.value}.${kind}.${key}`);
  const [state, set] = useState<State<Result>>({ isRunning: !!tabStore.get(running) });
  const newest = useRef({ onDone, watch: new AbortController(), isCancelled: false }).current;
  newest.onDone = onDone;

  function replaceWatch(): AbortSignal {
    newest.watch.abort();
    newest.watch = new AbortController();
    return newest.watch.signal;
  }
  async function watch(id: string, signal: AbortSignal): Promise<void> {
    try {
      const job = await follow(id, signal, (progress) => set({ isRunning: true, progress }));
      if (!job) return;
      tabStore.set(running, null);
      if (job.state === "cancelled") return set({ isRunning: false });
      const result = resultOf<Result>(job);
      tabStore.set(ended, id);
      set({ isRunning: false, result });
      await newest.onDone?.(result);
    } catch (error) {
      if (signal.aborted) return;
      tabStore.set(running, null);
      set({ isRunning: false, error });
    }
  }
  useEffect(() => {
    const [id, last, { signal }] = [tabStore.get(running), tabStore.get(ended), newest.watch];
    if (id) watch(id, replaceWatch());
    else if (last) follow(last, signal).then((job) => job && set({ isRunning: false, result: resultOf<Result>(job) })).catch(() => tabStore.set(ended, null));
    return () => {
      replaceWatch();
      set({ isRunning: false });
    };
  }, [running]);

  return {
    ...state,
    async start(begin) {
      const signal = replaceWatch();
      newest.isCancelled = false;
      set({ isRunning: true });
      for (const name of [running, ended]) tabStore.set(name, null);
      try {
        const { id } = await begin();
        if (!signal.aborted || !tabStore.get(running)) tabStore.set(running, id);
        if (newest.isCancelled) await cancel(id);
        await watch(id, signal);
      } catch (error) {
        if (!signal.aborted) set({ isRunning: false, error });
      }
    },
    async cancel() {
      newest.isCancelled = true;
      const id = tabStore.get(running);
      if (id) await cancel(id).catch((error) => set((before) => ({ ...before, error })));
    },
  };
}

/** A bar with Cancel while the job runs, and then its failure, if any. */
export function JobProgress({ job, label }: { job: Running<unknown>; label: string }): VNode {
  const { state, stage, done = 0, total = 0 } = job.progress ?? {};
  return (
    <>
      {job.isRunning && (
        <div class="card row workforce-job">
          <div class="grow">
            <p role="status"><strong>{label}</strong> <span class="hint">{state === "queued" ? shared("job-queued") : visible(stage)}</span></p>
            {total > 0 ? <progress key="known" aria-label={label} value={done} max={total} /> : <progress key="unknown" aria-label={label} />}
          </div>
          <Button id="cancel-job" onClick={job.cancel}>{shared("cancel")}</Button>
        </div>
      )}
      <Failure error={job.error} />
    </>
  );
}
