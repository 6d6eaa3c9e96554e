// The buttons that save a report as a file.

import { Download } from "lucide-preact";
import type { VNode } from "preact";
import { useAction } from "../lib/hooks";
import { Button } from "../ui/button";
import { Problem } from "../ui/feedback";
import { MenuButton } from "../ui/overlay";
import { t } from "./messages";
import { type Format, type Query, type Route, saveReport } from "./requests";

const FORMATS: Format[] = ["csv", "xlsx"];

/** With `contacts`, it also offers the single contacts that this filter selects. */
export function Export({ route, query, contacts }: { route: Route; query: Query; contacts?: Query }): VNode {
  const { busy, error, run } = useAction();
  const label = (format: Format): string => t("export", { format: format.toUpperCase() });
  return (
    <>
      {FORMATS.map((format) => (
        <Button small icon={Download} data-export={format} disabled={busy} onClick={() => run(() => saveReport(route, query, format))}>{label(format)}</Button>
      ))}
      {contacts && (
        <MenuButton small id="export-contacts" icon={Download} disabled={busy} placement="bottom-end"
          items={FORMATS.map((format) => ({ id: `export-contacts-${format}`, label: label(format), run: () => run(() => saveReport("contacts", contacts, format)) }))}>
          {t("export-contacts")}
        </MenuButton>
      )}
      <Problem error={error} />
    </>
  );
}
