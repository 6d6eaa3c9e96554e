// Loads and saves the settings that schedules are built from.

import type { VNode } from "preact";
import { ApiError } from "../../api/client";
import { useLoad } from "../../lib/hooks";
import { Refusal } from "../../settings/form";
import { Loading } from "../../ui/feedback";
import { api } from "../api";
import { Failure } from "../../ui/failure";
import { t } from "./messages";
import type { Settings, SettingsView } from "./model";

const PATH = "schedule-settings";

export const readSettings = (): Promise<SettingsView> => api.get(PATH);

export interface SettingsProps extends SettingsView {
  save(settings: Settings): Promise<void>;
}

export function WithSettings({ view: Form }: { view(props: SettingsProps): VNode }): VNode {
  const { data, error, reload } = useLoad(readSettings, []);
  if (!data) return error ? <Failure error={error} /> : <Loading />;
  const { revision } = data;
  async function save(settings: Settings): Promise<void> {
    try {
      await api.put(PATH, { revision, settings });
    } catch (refused) {
      throw refused instanceof ApiError && refused.slug === "stale-revision" ? new Refusal(() => t("settings-stale")) : refused;
    }
    await reload();
  }
  return <Form {...data} save={save} />;
}
