// Pages, cards, tabs, fields, tables and headline figures.

import type { ComponentChildren, VNode } from "preact";
import { common } from "../lib/common";
import { Button } from "./button";
import type { Tone } from "./feedback";
import "./layout.css";

interface Titled {
  title: string;
  /** One sentence below the title. */
  lead?: ComponentChildren;
  actions?: ComponentChildren;
  id?: string;
  children?: ComponentChildren;
}

export function Page({ title, lead, actions, id, children }: Titled): VNode {
  return (
    <div class="page stack" id={id}>
      <header class="row"><div class="grow heading"><h1>{title}</h1>{lead && <p class="hint">{lead}</p>}</div>{actions}</header>
      {children}
    </div>
  );
}

export function Card({ title, lead, actions, id, children }: Partial<Titled>): VNode {
  return (
    <section class="card stack" id={id}>
      {title && <header class="row"><div class="grow heading"><h2>{title}</h2>{lead && <p class="hint">{lead}</p>}</div>{actions}</header>}
      {children}
    </section>
  );
}

export interface Tab {
  name: string;
  label: ComponentChildren;
  href: string;
}

export function Tabs({ label, tabs, current }: { label: string; tabs: Tab[]; current: string }): VNode {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => <a key={tab.name} href={tab.href} data-tab={tab.name} aria-current={tab.name === current ? "page" : undefined}>{tab.label}</a>)}
    </nav>
  );
}

/** A label around one control. */
export function Field({ label, hint, error, children }: { label: string; hint?: string; error?: string; children: ComponentChildren }): VNode {
  return (
    <label class="field">
      <span>{label}</span>
      {children}
      {error ? <small class="field-error" role="alert">{error}</small> : hint && <small class="hint">{hint}</small>}
    </label>
  );
}

export interface Column<Row> {
  label: string;
  cell(row: Row): ComponentChildren;
  number?: boolean;
}

interface TableProps<Row> {
  /** For screen readers; a card's title shows it. */
  caption: string;
  columns: Column<Row>[];
  /** Undefined while they load. */
  rows?: Row[];
  id?: string;
  /** Each row's key and data attributes. */
  attributes?(row: Row): object;
  empty?: ComponentChildren;
  footer?: ComponentChildren;
}

export function Table<Row>({ caption, columns, rows, id, attributes, empty, footer }: TableProps<Row>): VNode {
  const kind = (column: Column<Row>): string | undefined => (column.number ? "number" : undefined);
  return (
    <div class="table" tabindex={0} role="group" aria-label={caption}>
      <table id={id}>
        <caption class="unseen">{caption}</caption>
        <thead><tr>{columns.map((one) => <th scope="col" class={kind(one)}>{one.label}</th>)}</tr></thead>
        <tbody>
          {rows?.map((row) => <tr {...attributes?.(row)}>{columns.map((one) => <td class={kind(one)}>{one.cell(row)}</td>)}</tr>)}
          {!rows?.length && <tr><td class="hint" colspan={columns.length}>{rows ? (empty ?? common("none")) : common("loading")}</td></tr>}
        </tbody>
        {footer}
      </table>
    </div>
  );
}

type Turn = (() => void) | false;

export function Pager({ previous, next, children }: { previous?: Turn; next?: Turn; children?: ComponentChildren }): VNode | null {
  if (!previous && !next) return null;
  return (
    <div class="row pager">
      <span class="hint grow">{children}</span>
      <Button small data-page="previous" disabled={!previous} onClick={previous || undefined}>{common("previous")}</Button>
      <Button small data-page="next" disabled={!next} onClick={next || undefined}>{common("next")}</Button>
    </div>
  );
}

export const Tiles = ({ id, children }: { id?: string; children: ComponentChildren }): VNode => <dl class="tiles" id={id}>{children}</dl>;

/** A headline figure inside `Tiles`. Its children, such as a comparison or a trend, stand below the value. */
export function Tile({ label, value, tone, name, children }: { label: string; value: string; tone?: Tone; name?: string; children?: ComponentChildren }): VNode {
  return (
    <div class="card tile" data-figure={name}>
      <dt>{label}</dt>
      <dd class={`tile-value ${tone ?? ""}`}>{value}</dd>
      {children && <dd class="hint">{children}</dd>}
    </div>
  );
}
