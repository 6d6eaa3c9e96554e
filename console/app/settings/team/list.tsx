// What the lists of Settings share: the address of an entry's form, row buttons, questions, search and paging.

import { ArrowLeft, Eye, type LucideIcon, Pencil, Plus, SearchX, Trash2 } from "lucide-preact";
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../../lib/hooks";
import { hrefOf, navigate } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Button, IconButton } from "../../ui/button";
import { Empty, Loading, Problem } from "../../ui/feedback";
import { type Column, Page } from "../../ui/layout";
import { Dialog } from "../../ui/overlay";
import { Failure } from "../form";
import { t } from "./messages";
import "./list.css";

const PAGE_ROWS = 25;
/** A shorter list needs no search field. */
const SEARCHED_FROM = 8;

export interface Place {
  /** The entry whose form is open: null for a new one, undefined in the list. */
  open: string | null | undefined;
  href: string;
  add(): void;
  edit(id: string): void;
  close(): void;
}

/** A list is at `#/settings/PAGE`, its forms at `new` and `edit/ID` below it. */
export function placeOf(page: string[], [verb, id]: string[]): Place {
  const href = (...more: string[]): string => hrefOf(["settings", ...page, ...more]);
  return {
    open: verb === "new" ? null : verb === "edit" ? id : undefined,
    href: href(),
    add: () => navigate(href("new")),
    edit: (entry) => navigate(href("edit", entry)),
    close: () => navigate(href()),
  };
}

/** A page until its data has arrived. */
export const Pending = ({ title, error }: { title: string; error?: unknown }): VNode =>
  <Page title={title}>{error ? <Problem error={error} /> : <Loading />}</Page>;

/** The page around an entry's form. Without children it says that the entry is gone. */
export function FormPage({ title, back, place, children }: { title: string; back: string; place: Pick<Place, "href">; children?: ComponentChildren }): VNode {
  return (
    <div class="page stack entry-page">
      <header class="heading">
        <a class="entry-back" href={place.href}><ArrowLeft size={14} aria-hidden />{back}</a>
        <h1>{title}</h1>
      </header>
      {children || <div class="card"><Empty icon={SearchX} title={t("failure-404")} /></div>}
    </div>
  );
}

export const AddButton = ({ label, place }: { label: string; place: Place }): VNode =>
  <Button id="add" kind="primary" icon={Plus} onClick={place.add}>{label}</Button>;

export function EditButton({ id, name, writable = true, open }: { id: string; name: string; writable?: boolean; open(): void }): VNode {
  const verb = writable ? "edit" : "view";
  return <IconButton small icon={writable ? Pencil : Eye} data-edit={id} title={t(verb)} label={t(`${verb}-named`, { name: visibleName(name) })} onClick={open} />;
}

export const actionColumn = <Row,>(buttons: (row: Row) => ComponentChildren): Column<Row> =>
  ({ label: t("actions"), number: true, cell: (row) => <div class="actions entry-actions">{buttons(row)}</div> });

/** A row's name, with a second line. */
export function Named({ name, badges, children }: { name: string; badges?: ComponentChildren; children?: ComponentChildren }): VNode {
  return <div class="entry-name"><div class="entry-chips"><b><bdi>{visibleName(name)}</bdi></b>{badges}</div>{children && <div class="hint">{children}</div>}</div>;
}

export interface Question {
  fields?: VNode;
  title: string;
  text?: string;
  /** The label of the button that confirms. */
  action: string;
  act(): Promise<unknown>;
}

export interface RowActions {
  busy: boolean;
  run(act: () => Promise<unknown>): Promise<void>;
  ask(question: Question): void;
  removeButton(id: string, name: string, act: () => Promise<unknown>, text?: string): VNode;
  /** The open question and the last failure. It belongs above the list. */
  view: VNode;
}

/** Runs what a list's buttons do. A failure appears on the page, next to the rows that it is about. */
export function useRowActions(loadError?: unknown): RowActions {
  const { busy, error, run } = useAction();
  const [question, ask] = useState<Question | null>(null);
  const failure = useRef<HTMLDivElement>(null);
  useEffect(() => void (error && failure.current?.scrollIntoView({ block: "nearest" })), [error]);
  function confirm({ act }: Question): void {
    ask(null);
    run(act);
  }
  function removeButton(id: string, name: string, act: () => Promise<unknown>, text = t("cannot-undo")): VNode {
    const args = { name: visibleName(name) };
    const open = (): void => ask({ title: t("ask-remove", args), text, action: t("remove"), act });
    return <IconButton small icon={Trash2} data-remove={id} title={t("remove")} label={t("remove-named", args)} onClick={open} />;
  }
  const view = (
    <>
      {!!(error ?? loadError) && <div ref={failure}><Failure error={error ?? loadError} /></div>}
      {question && (
        <Dialog title={question.title} onClose={() => ask(null)}>
          {question.text && <p>{question.text}</p>}
          {question.fields}
          <div class="row actions">
            <Button autofocus onClick={() => ask(null)}>{t("cancel")}</Button>
            <Button kind="danger" data-confirm onClick={() => confirm(question)}>{question.action}</Button>
          </div>
        </Dialog>
      )}
    </>
  );
  return { busy, run, ask, removeButton, view };
}

/** Search and paging over a list. */
export function usePages<Row>(id: string, all: Row[], textOf: (row: Row) => string): { rows: Row[]; search: VNode | false; pager: VNode | false } {
  const [{ query, wanted }, set] = useState({ query: "", wanted: 0 });
  const found = all.filter((row) => textOf(row).toLowerCase().includes(query.trim().toLowerCase()));
  const last = Math.max(0, Math.ceil(found.length / PAGE_ROWS) - 1);
  const page = Math.min(wanted, last);
  return {
    rows: found.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS),
    search: (all.length >= SEARCHED_FROM || !!query) && (
      <input
        type="search" class="entry-search" id={`${id}-search`} aria-label={t("search")} placeholder={t("search")} value={query}
        onInput={(event) => set({ query: event.currentTarget.value, wanted: 0 })}
      />
    ),
    pager: last > 0 && (
      <div class="row">
        <span class="hint grow">{t("page", { page: page + 1, pages: last + 1, count: found.length })}</span>
        <Button small id={`${id}-previous`} disabled={page === 0} onClick={() => set({ query, wanted: page - 1 })}>{t("previous")}</Button>
        <Button small id={`${id}-next`} disabled={page === last} onClick={() => set({ query, wanted: page + 1 })}>{t("next")}</Button>
      </div>
    ),
  };
}

/** A click anywhere in a row does what its Edit button does, unless it selects text. */
function openRow({ target }: MouseEvent): void {
  if (!(target instanceof Element) || target.closest("button, a, .entry-actions") || getSelection()?.toString()) return;
  target.closest("tr")?.querySelector<HTMLElement>("[data-edit]")?.click();
}

/** The card of a list, or what to do while it has no entries. */
export function ListCard({ count, icon, none, hint, children }: { count: number; icon: LucideIcon; none: string; hint?: string; children: ComponentChildren }): VNode {
  return <section class="card stack entry-list" onClick={openRow}>{count > 0 ? children : <Empty icon={icon} title={none}>{hint && <p>{hint}</p>}</Empty>}</section>;
}

/** One of several like parts of a form, such as a step or a condition. */
export function Part({ label, remove, children, ...data }: { label: string; remove?(): void; children: ComponentChildren; [data: `data-${string}`]: number }): VNode {
  return (
    <div class="entry-part" role="group" aria-label={label} {...data}>
      <div class="fields grow">{children}</div>
      {remove && <IconButton icon={Trash2} data-remove-part title={t("remove")} label={t("remove-named", { name: label })} onClick={remove} />}
    </div>
  );
}

export const AddPart = ({ id, label, add }: { id: string; label: string; add(): void }): VNode =>
  <div><Button small id={id} icon={Plus} onClick={add}>{label}</Button></div>;
