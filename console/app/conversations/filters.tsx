// The search field, the filters, and a chip for each filter that applies.

import { ListFilter, Search, X } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { dateTime } from "../lib/dates";
import { submitted, useFields, useLoad } from "../lib/hooks";
import { visibleName } from "../lib/text";
import { Button } from "../ui/button";
import { Field } from "../ui/layout";
import { AgentField, agentName, type Catalog, ChannelField, channelName, QueueField, queueName, term } from "../ui/names";
import { changed, DIRECTIONS, type Filter, filterIn, type FilterName, FILTERS, OUTCOMES } from "./history";
import { named, t } from "./messages";
import { holderAt, readTenures } from "./tenures";

interface Props {
  filter: Filter;
  catalog?: Catalog;
  onSearch(filter: Filter): void;
}

const TYPED = ["customer", "reference", "conversation"];
const isDay = (value: string): boolean => /^\d{4}-\d\d-\d\d$/.test(value);
const labelOf = (name: FilterName): string => t(TYPED.includes(name) ? `search-${name}` : name);

function Chips({ filter, catalog, onSearch }: Props): VNode | null {
  const { data: tenures } = useLoad(() => (filter.agent ? readTenures(filter.agent) : []), [filter.agent]);
  function valueOf(name: FilterName, value: string): string {
    if (name === "queue") return queueName(catalog, value);
    if (name === "channel") return /^\d+$/.test(value) ? channelName(catalog, value) : term("kind", value);
    if (name === "agent") return agentName(holderAt(tenures, filter.agent_at ? Date.parse(filter.agent_at) : undefined), value);
    if (["outcome", "direction", "no_queue", "counted"].includes(name)) return named(name, value);
    const isTime = (name === "from" || name === "to") && !isDay(value) && !Number.isNaN(Date.parse(value));
    return isTime ? dateTime(Date.parse(value)) : visibleName(value);
  }
  const applied = FILTERS.filter((name) => filter[name] && name !== "q" && name !== "agent_at");
  if (applied.length === 0) return null;
  return (
    <div class="row archive-chips">
      {applied.map((name) => {
        const text = t("filter-value", { name: labelOf(name), value: valueOf(name, filter[name]) });
        return (
          <button type="button" key={name} class="badge accent" data-filter={name} aria-label={t("remove-filter", { filter: text })} onClick={() => onSearch(changed(filter, { [name]: "" }))}>
            <span class="ellipsis">{text}</span><X size={13} aria-hidden />
          </button>
        );
      })}
      <Button id="clear-filters" small kind="quiet" onClick={() => onSearch(filterIn(new URLSearchParams()))}>{t("clear-filters")}</Button>
    </div>
  );
}

/** Searches are audited, so typed words are sent on Enter and not on every key. */
export function Filters({ filter, catalog, onSearch }: Props): VNode {
  const [fields, bind, set] = useFields(filter);
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => set(filter), [JSON.stringify(filter)]);
  const send = (change?: Partial<Filter>): void => onSearch(changed(filter, { ...fields, ...change }));
  function choice(name: FilterName): { name: string; value: string; onInput(event: Event): void; onChange(event: Event): void } {
    function take(event: Event): void {
      const { value } = event.currentTarget as HTMLSelectElement;
      if (value !== filter[name]) send({ [name]: value });
    }
    return { name, value: fields[name], onInput: take, onChange: take };
  }
  function day(name: "from" | "to"): VNode {
    // While a year is being typed, the field holds years such as 0002.
    const take = ({ currentTarget: { value, validity } }: { currentTarget: HTMLInputElement }): void => (validity.valid ? send({ [name]: value }) : set({ [name]: value }));
    return <Field label={t(name)}><input type="date" name={name} min="1970-01-02" max="9999-12-31" value={isDay(fields[name]) ? fields[name] : ""} onInput={take} /></Field>;
  }
  const select = (name: FilterName, options: string[]): VNode => (
    <Field label={t(name)}>
      <select {...choice(name)}><option value="">{t("all")}</option>{options.map((one) => <option key={one} value={one}>{named(name, one)}</option>)}</select>
    </Field>
  );
  return (
    <form class="archive-search" role="search" onSubmit={submitted(send)}>
      <div class="row">
        <label class="archive-words grow">
          <Search size={16} aria-hidden />
          <input id="search" type="search" aria-label={t("search-words")} placeholder={t("search-words")} {...bind("q")} />
        </label>
        <Button id="more-filters" icon={ListFilter} aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>{t("filters")}</Button>
        <Button type="submit" kind="primary">{t("search")}</Button>
      </div>
      {isOpen && (
        <div class="card archive-fields">
          {day("from")}
          {day("to")}
          <QueueField catalog={catalog} field={choice("queue")} empty={t("all")} />
          <ChannelField catalog={catalog} field={choice("channel")} empty={t("all")} />
          <AgentField field={choice("agent")} empty={t("all")} />
          {select("outcome", OUTCOMES)}
          {select("direction", DIRECTIONS)}
          <Field label={t("search-customer")}><input type="search" {...bind("customer")} /></Field>
          <Field label={t("search-reference")}><input type="search" {...bind("reference")} /></Field>
        </div>
      )}
      <Chips filter={filter} catalog={catalog} onSearch={onSearch} />
    </form>
  );
}
