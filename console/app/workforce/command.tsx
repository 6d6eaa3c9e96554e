// The command line that gives the figures of a page, and the files that it reads.

import { Download } from "lucide-preact";
import type { VNode } from "preact";
import { useAction } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Copy } from "../settings/form";
import { Button } from "../ui/button";
import { api, type Schemas } from "./api";
import { Failure } from "../ui/failure";
import { shared } from "./messages";

export function EqualCommand({ command, title, label, id = "command" }: { command?: Schemas["WorkforceCommand"] | null; title?: string; label?: string; id?: string }): VNode | null {
  const { error, run } = useAction();
  if (!command) return null;
  return (
    <details class="card workforce-command">
      <summary>{title ?? shared("command")}</summary>
      <div class="stack">
        <Copy id={id} label={label ?? shared(command.files.length > 0 ? "command-with-files" : "command-alone")} text={command.line} rows={2} />
        <div class="row">
          {command.files.map(({ name, path }) => (
            <Button key={name} small icon={Download} data-file={name} onClick={() => run(() => api.download(path, name))}><bdi>{visibleName(name)}</bdi></Button>
          ))}
        </div>
        <Failure error={error} />
      </div>
    </details>
  );
}
