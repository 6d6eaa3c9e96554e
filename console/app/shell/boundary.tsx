// Keeps a section that fails from taking the navigation and the inbox with it.

import { TriangleAlert } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { visible } from "../lib/text";
import { Button } from "../ui/button";
import { Empty } from "../ui/feedback";
import { t } from "./messages";

export function Boundary({ isShown = true, children }: { isShown?: boolean; children: ComponentChildren }): VNode {
  const [error, retry] = useErrorBoundary((thrown) => console.error(thrown));
  if (!error) return <>{children}</>;
  return (
    <div class="shell-middle" id="crashed" role="alert" hidden={!isShown}>
      <Empty icon={TriangleAlert} title={t("crashed")}>
        <p>{t("crashed-lead")}</p>
        <code lang="en">{visible(error)}</code>
        <div class="row">
          <Button kind="primary" onClick={retry}>{t("retry")}</Button>
          <Button onClick={() => location.reload()}>{t("reload")}</Button>
        </div>
      </Empty>
    </div>
  );
}
