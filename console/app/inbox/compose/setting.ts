// Keeps something that administrators can change, such as the mailboxes, up to date without polling.

import { useEffect } from "preact/hooks";
import { ApiError } from "../../api/client";
import { isConnected } from "../state/connection";
import { isInboxShown } from "../state/screen";
import { catalogue } from "../state/store";

const RETRY_MS = 5_000;

/** Loads when the desk connects, when its catalogue changes and when the agent returns to the inbox. */
export function useDeskSetting(load: () => Promise<void>): void {
  const isLive = isConnected.value;
  useEffect(() => {
    let timer: number | undefined;
    let isWanted = isLive;
    function run(): void {
      if (!isWanted) return;
      load().catch((error: unknown) => {
        if (!(error instanceof ApiError && error.problem.status === 404)) timer = setTimeout(run, RETRY_MS);
      });
    }
    run();
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [isLive, isInboxShown.value, catalogue.value]);
}
