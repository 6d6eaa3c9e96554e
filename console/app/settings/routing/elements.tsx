// A list of the policy that the server offers as a JSON resource, as a table with a form for each element.

import { ArrowDown, ArrowUp, type LucideIcon } from "lucide-preact";
import type { ComponentChildren, ComponentType, VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, ok, type Schemas, unchanged } from "../../api/client";
import { inTenant, staff } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { visibleName } from "../../lib/text";
import { IconButton } from "../../ui/button";
import { type Column, Page, Table } from "../../ui/layout";
import { Editor, type PageProps, Refusal } from "../form";
import { actionColumn, AddButton, EditButton, FormPage, ListCard, Pending, type Place, placeOf, useRowActions } from "../team/list";
import { t } from "./messages";
import { type Policy, readPolicy, same } from "./policy";

export type ListName = "surveys" | "dispositions" | "pause-reasons" | "decline-reasons" | "ticket-kinds" | "peak-plans" | "routing-rules";

export interface FieldsProps<Draft> {
  draft: Draft;
  set(draft: Draft): void;
  policy: Policy;
  isNew: boolean;
}

/** Its messages are `add-LIST`, `about-LIST` and `no-LIST`. */
export interface ListKind<Item, Draft = Item> {
  list: ListName;
  icon: LucideIcon;
  /** Whether the order matters, so that elements can be moved. */
  ordered?: boolean;
  idOf(item: Item): string;
  nameOf(item: Item, policy: Policy): string;
  columns(policy: Policy): Column<Item>[];
  /** Of a new element without `item`. */
  draftOf(item: Item | undefined, policy: Policy): Draft;
  itemOf(draft: Draft): Item;
  Fields: ComponentType<FieldsProps<Draft>>;
}

// The lists differ only in their elements, so one list's types stand for all.
type Element = Schemas["DispositionDefinition"];
const listPath = (list: ListName) => `/v1/tenants/{tenant}/policy/${list}` as "/v1/tenants/{tenant}/policy/dispositions";
const elementPath = (list: ListName) => `${listPath(list)}/{name}` as const;

async function readElement<Item>(list: ListName, name: string): Promise<{ item: Item; etag: string | null }> {
  const pending = staff.GET(elementPath(list), { params: { path: inTenant({ name }) } });
  return { item: (await ok(pending)) as Item, etag: (await pending).response.headers.get("ETag") };
}

const writeElement = (list: ListName, name: string, body: unknown, etag?: string | null): Promise<unknown> =>
  ok(staff.PUT(elementPath(list), { params: { path: inTenant({ name }) }, headers: unchanged(etag), body: body as Element }));

/** An element's tag, if it still is what the page shows. Lists come without tags. */
async function tagOf<Item>(list: ListName, name: string, shown: Item): Promise<string | null> {
  const { item, etag } = await readElement<Item>(list, name);
  if (!same(item, shown)) throw new Refusal(() => t("failure-412"));
  return etag;
}

interface FormProps<Item, Draft> {
  kind: ListKind<Item, Draft>;
  item?: Item;
  policy: Policy;
  back: string;
  writable: boolean;
  place: Place;
  saved(): Promise<void>;
}

function ElementForm<Item, Draft>({ kind, item, policy, back, writable, place, saved }: FormProps<Item, Draft>): VNode {
  const [{ before, first }] = useState(() => ({ before: item, first: kind.draftOf(item, policy) }));
  const [draft, setDraft] = useState(first);
  const title = before ? kind.nameOf(before, policy) : t(`add-${kind.list}`);
  async function save(): Promise<void> {
    const after = kind.itemOf(draft);
    const name = kind.idOf(before ?? after);
    try {
      await writeElement(kind.list, name, after, before && (await tagOf(kind.list, name, before)));
    } catch (error) {
      const isTaken = !before && error instanceof ApiError && error.problem.status === 412;
      throw isTaken ? new Refusal(() => t(kind.list === "surveys" ? "survey-taken" : "name-taken", { name: visibleName(name) })) : error;
    }
    await saved();
  }
  return (
    <FormPage title={title} back={back} place={place}>
      <Editor title={title} writable={writable} dirty={!same(first, draft)} save={save} close={place.close}>
        <kind.Fields draft={draft} set={setDraft} policy={policy} isNew={!before} />
      </Editor>
    </FormPage>
  );
}

interface ElementsProps<Item, Draft> extends PageProps {
  kind: ListKind<Item, Draft>;
  /** The list's address below Settings. */
  at: string[];
  tabs?: ComponentChildren;
}

export function Elements<Item, Draft>({ kind, at, tabs, writable, parts }: ElementsProps<Item, Draft>): VNode {
  const { list } = kind;
  const { data, error, reload } = useLoad(async () => {
    const [{ document: policy }, { items }] = await Promise.all([readPolicy(), ok(staff.GET(listPath(list), { params: { path: inTenant() } }))]);
    return { policy, items: items as Item[] };
  }, [list]);
  const actions = useRowActions(error);
  const [place, title] = [placeOf(at, parts), t(`tab-${at[0]}`)];
  if (!data) return <Pending title={title} error={error} />;
  const { policy, items } = data;
  if (place.open !== undefined) {
    const item = items.find((one) => kind.idOf(one) === place.open);
    if (!item && (place.open || !writable)) return <FormPage title={title} back={title} place={place} />;
    return <ElementForm key={place.open} kind={kind} item={item} policy={policy} back={title} writable={writable} place={place} saved={reload} />;
  }

  function buttons(item: Item): VNode {
    const [id, name, index] = [kind.idOf(item), kind.nameOf(item, policy), items.indexOf(item)];
    const move = async (by: number): Promise<unknown> => writeElement(list, id, { ...item, position: index + by + 1 }, await tagOf(list, id, item));
    const remove = async (): Promise<unknown> =>
      ok(staff.DELETE(elementPath(list), { params: { path: inTenant({ name: id }) }, headers: unchanged(await tagOf(list, id, item)) }));
    const mover = (by: number, way: "up" | "down"): VNode => (
      <IconButton
        small icon={way === "up" ? ArrowUp : ArrowDown} data-move={`${way}/${id}`} title={t(`move-${way}`)} label={t("action-for", { action: t(`move-${way}`), name })}
        disabled={!items[index + by]} onClick={() => actions.busy || actions.run(() => move(by).finally(reload))}
      />
    );
    return (
      <>
        {writable && kind.ordered && items.length > 1 && <>{mover(-1, "up")}{mover(1, "down")}</>}
        <EditButton id={id} name={name} writable={writable} open={() => place.edit(id)} />
        {writable && actions.removeButton(id, name, () => remove().finally(reload))}
      </>
    );
  }
  const lead = t(`about-${list}`);
  return (
    <Page title={title} lead={!tabs && lead} actions={writable && <AddButton label={t(`add-${list}`)} place={place} />}>
      {tabs && <>{tabs}<p class="hint">{lead}</p></>}
      {actions.view}
      <ListCard count={items.length} icon={kind.icon} none={t(`no-${list}`)} hint={t.has(`no-${list}-hint`) ? t(`no-${list}-hint`) : undefined}>
        <Table caption={title} columns={[...kind.columns(policy), actionColumn(buttons)]} rows={items} attributes={(item) => ({ key: kind.idOf(item) })} />
      </ListCard>
    </Page>
  );
}
