// A list inside one of a resource's TOML files, edited as a form.

import { Pencil } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { useAction, useLoad } from "../../lib/hooks";
import { Button } from "../../ui/button";
import { Loading, Problem } from "../../ui/feedback";
import { readDocument } from "./api";
import { useForm } from "./context";
import { AddButton, Box } from "./groups";
import { listOf, type Table, tableOf } from "./json";
import { t } from "./messages";

interface DocumentProps {
  file: string;
  /** The list's key in the file. */
  list: string;
  title(row: Table, number: number): string;
  addLabel: string;
  first(rows: Table[]): Table;
  /** Told how many rows a change has left, so that the settings can name the file or drop it. */
  changed(rows: number): void;
  /** Whether the settings name the file. */
  isUsed: boolean;
  children(row: Table, set: (row: Table) => void, index: number): ComponentChildren;
}

/** More rows than this are shown by their titles until they are opened. */
const OPEN_MAX = 4;

export function DocumentRows({ file, list, title, addLabel, first, changed, isUsed, children }: DocumentProps): VNode {
  const form = useForm();
  const { saved } = form;
  const isStored = saved?.files[file] !== undefined && !form.disabled;
  const { data, error, reload } = useLoad(async () => (isStored ? ((await readDocument(saved, file)) ?? null) : {}), [saved?.etag, file]);
  const retrying = useAction();
  const [opened, setOpened] = useState<{ index?: number; removals: number }>({ removals: 0 });
  const document = form.draft.documents[file] ?? data;
  if (error && !document) return <div class="form-wide stack"><Problem error={error} /><div><Button small disabled={retrying.busy} onClick={() => retrying.run(reload)}>{t("retry")}</Button></div></div>;
  if (document === null) return <p class="hint form-wide">{t("document-unreadable")}</p>;
  if (!document) return <Loading />;
  const rows = isUsed ? listOf(document[list]).map(tableOf) : [];
  function put(next: Table[]): void {
    form.change((draft) => ({ ...draft, documents: { ...draft.documents, [file]: { ...document, [list]: next } } }));
    changed(next.length);
  }
  function remove(index: number): void {
    setOpened({ removals: opened.removals + 1 });
    put(rows.toSpliced(index, 1));
  }
  function add(): void {
    setOpened({ ...opened, index: rows.length });
    put([...rows, first(rows)]);
  }
  return (
    <>
      {rows.map((row, index) => {
        const isOpen = rows.length <= OPEN_MAX || opened.index === index;
        const open = !isOpen && <Button small kind="quiet" icon={Pencil} data-open={index} onClick={() => setOpened({ ...opened, index })}>{t("edit")}</Button>;
        return (
          <Box key={`${opened.removals}/${index}`} title={title(row, index + 1)} actions={open} remove={() => remove(index)}>
            {isOpen && children(row, (to) => put(rows.with(index, to)), index)}
          </Box>
        );
      })}
      <AddButton id={list} label={addLabel} add={add} />
    </>
  );
}
