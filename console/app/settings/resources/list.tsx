// A page that lists resources and offers to add more. Its addresses are `new/VARIANT` and `KIND/NAME`.

import { ChevronRight, Lock, type LucideIcon, Plus } from "lucide-preact";
import type { ComponentType, VNode } from "preact";
import { may } from "../../api/session";
import { useLoad } from "../../lib/hooks";
import { hrefOf } from "../../lib/route";
import { visibleName } from "../../lib/text";
import { Avatar } from "../../ui/avatar";
import { Badge, Empty, Loading, Problem } from "../../ui/feedback";
import { Card, Page } from "../../ui/layout";
import type { PageProps } from "../form";
import { listChannels, listResources } from "./api";
import type { Kind, Variant } from "./context";
import type { Resource } from "./draft";
import { ResourcePage } from "./editor";
import { t } from "./messages";
import { Health } from "./status";
import "./resources.css";

export interface Listing {
  id: string;
  icon: LucideIcon;
  kinds: Record<string, Kind>;
  variants: Variant[];
  /** Shown below the list. */
  More?: ComponentType<{ resources: Resource[] }>;
}

const REFRESH_MS = 10_000;

function List({ listing: { id, icon, kinds, variants, More }, writable }: { listing: Listing; writable: boolean }): VNode {
  const isListed = may("read_webhooks");
  const { data, error } = useLoad(() => Promise.all([isListed ? listResources() : [], listChannels()]), [id], REFRESH_MS);
  const [all, channels] = data ?? [];
  const resources = all?.filter((one) => Object.hasOwn(kinds, one.kind));
  const newHref = (variant: Variant): string => hrefOf(["settings", id, "new", variant.id]);
  const add = writable && variants.length === 1 && <a class="button primary" id="add" href={newHref(variants[0])}><Plus size={16} aria-hidden />{t(`add-${id}`)}</a>;
  function row(resource: Resource): VNode {
    const { kind, name, settings, source } = resource;
    const own = variants.find((one) => one.id === (settings.profile ?? kind))?.icon;
    return (
      <li key={`${kind}/${name}`}>
        <a href={hrefOf(["settings", id, kind, name])} data-edit={name}>
          <Avatar icon={own ?? icon} size={38} />
          <span class="grow"><strong class="ellipsis">{visibleName(name)}</strong><span class="hint ellipsis">{visibleName(kinds[kind].summary?.(settings))}</span></span>
          {source === "file" && <Badge><Lock size={12} aria-hidden />{t("from-file")}</Badge>}
          <Health resource={resource} channel={channels?.find((one) => one.account === settings.account)} />
          <ChevronRight size={16} aria-hidden />
        </a>
      </li>
    );
  }
  return (
    <Page title={t(`page-${id}`)} lead={t(`page-${id}-hint`)} actions={add}>
      <Problem error={error} />
      {!data && !error && <Loading />}
      {!!resources?.length && <ul class="card resource-list" id="resources">{resources.map(row)}</ul>}
      {isListed && resources?.length === 0 && (add || !writable) && <Card><Empty icon={icon} title={t(`none-${id}`)}>{writable && <p>{t(`none-${id}-hint`)}</p>}</Empty></Card>}
      {data && writable && variants.length > 1 && (
        <Card title={t(`add-${id}`)} id="add">
          <div class="resource-gallery">
            {variants.map((variant) => (
              <a key={variant.id} href={newHref(variant)} data-new={variant.id}>
                <Avatar name={variant.id} icon={variant.icon} size={38} />
                <span class="grow"><strong>{t(`variant-${variant.id}`)}</strong><span class="hint">{t(`variant-${variant.id}-hint`)}</span></span>
              </a>
            ))}
          </div>
        </Card>
      )}
      {resources && More && <More resources={resources} />}
    </Page>
  );
}

export const listView = (listing: Listing) => function ListView({ writable, parts: [first = "", second] }: PageProps): VNode {
  const variant = first === "new" ? listing.variants.find((one) => one.id === second) : undefined;
  const kind = variant?.kind ?? first;
  if (!second || !Object.hasOwn(listing.kinds, kind)) return <List listing={listing} writable={writable} />;
  const chosen = variant ? { variant } : { name: second };
  return <ResourcePage key={`${first}/${second}`} page={listing.id} kind={kind} definition={listing.kinds[kind]} writable={writable} {...chosen} />;
};
