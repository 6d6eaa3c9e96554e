// Training: agents practise exercises, and supervisors edit them and read the results.

import type { ComponentChildren, VNode } from "preact";
import { ok, type Schemas, unchanged } from "../api/client";
import { desk, deskGrant, inTenant, may, staff } from "../api/session";
import { isDeskTenantShown } from "../inbox/list/access";
import { t } from "../inbox/practice/messages";
import { dateTime } from "../lib/dates";
import { useLoad } from "../lib/hooks";
import { language } from "../lib/language";
import { hrefOf, navigate, route } from "../lib/route";
import { visibleName } from "../lib/text";
import { actionColumn, EditButton, Named, Pending, usePages, useRowActions } from "../settings/team/list";
import { Badge, Notice } from "../ui/feedback";
import { Card, type Column, Page, Table, Tabs } from "../ui/layout";
import { ExerciseForm } from "./editor";
import { prose, Score, Verdict } from "./score";
import { Session } from "./session";
import "./training.css";

const href = (...parts: string[]): string => hrefOf(["training", ...parts]);
const allowedTabs = (): string[] => [...(deskGrant.value && isDeskTenantShown() ? ["practice"] : []), ...(may("act_at_any_seat") ? ["exercises", "results"] : [])];
/** Those in the reader's language come first. */
const byLanguage = (a: { language: string }, b: { language: string }): number => Number(b.language === language.value) - Number(a.language === language.value);

interface ListProps<Row> {
  tab: string;
  rows: Row[];
  columns: Column<Row>[];
  textOf(row: Row): string;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

function List<Row extends { id: string }>({ tab, rows, columns, textOf, actions, children }: ListProps<Row>): VNode {
  const pages = usePages(tab, rows, textOf);
  const tabs = allowedTabs().map((name) => ({ name, label: t(name), href: href(name) }));
  return (
    <Page title={t("training")} lead={t(`${tab}-lead`)} actions={actions}>
      {tabs.length > 1 && <Tabs label={t("training")} tabs={tabs} current={tab} />}
      {children}
      <Card>
        {pages.search}
        <Table id={`${tab}-list`} caption={t(tab)} columns={columns} rows={pages.rows} attributes={({ id }) => ({ key: id })} />
        {pages.pager}
      </Card>
    </Page>
  );
}

function Practice({ id }: { id?: string }): VNode {
  const { data, error, reload } = useLoad(() => ok(desk.GET("/v1/desk/exercises")), [id]);
  if (!data) return <Pending title={t("training")} error={error} />;
  const exercise = data.exercises.find((one) => one.id === id);
  if (exercise) return <Session exercise={exercise} back={href("practice")} reload={reload} />;
  const columns: Column<Schemas["DeskExercise"]>[] = [
    { label: t("exercise"), cell: (row) => <Named name={row.title}>{prose(row.brief)}</Named> },
    { label: t("latest"), cell: ({ result }) => result && <Verdict score={result.latest} /> },
    { label: t("best"), number: true, cell: ({ result }) => result?.best_points },
    actionColumn((row) => <a class="button primary small" data-start={row.id} href={href("practice", row.id)}>{t("start")}</a>),
  ];
  return <List tab="practice" rows={data.exercises.toSorted(byLanguage)} columns={columns} textOf={(row) => row.title} />;
}

function Exercises({ verb, id }: { verb?: string; id?: string }): VNode {
  const { data, error, reload } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/exercises", { params: { path: inTenant() } })), [verb, id]);
  const actions = useRowActions(error);
  if (!data) return <Pending title={t("training")} error={error} />;
  const listed = data.exercises.find((one) => one.id === id);
  if (listed && verb === "try") return <Session isPreview exercise={{ ...listed.exercise, id: listed.id, revision: listed.revision }} back={href("exercises")} reload={reload} />;
  if (listed || verb === "new") return <ExerciseForm listed={listed} isCopy={verb === "new"} close={() => navigate(href("exercises"))} />;
  function buttons({ id: item, etag, built_in, exercise: { title } }: Schemas["ListedExercise"]): VNode {
    const remove = (): Promise<void> =>
      ok(staff.DELETE("/v1/tenants/{tenant}/exercises/{item}", { params: { path: inTenant({ item }) }, headers: unchanged(etag) })).then(reload);
    return (
      <>
        <a class="button small" data-try={item} href={href("exercises", "try", item)}>{t("try")}</a>
        <a class="button small" data-copy={item} href={href("exercises", "new", item)}>{t("copy")}</a>
        <EditButton id={item} name={title} open={() => navigate(href("exercises", "edit", item))} />
        {etag && actions.removeButton(item, title, remove, built_in ? t("built-in-returns") : undefined)}
      </>
    );
  }
  const badges = ({ etag, exercise }: Schemas["ListedExercise"]): VNode =>
    <>{!etag && <Badge>{t("built-in")}</Badge>}{exercise.hidden && <Badge tone="warn">{t("hidden")}</Badge>}</>;
  const columns: Column<Schemas["ListedExercise"]>[] = [
    { label: t("exercise"), cell: (row) => <Named name={row.exercise.title} badges={badges(row)}>{prose(row.exercise.brief)}</Named> },
    actionColumn(buttons),
  ];
  const add = <a id="add" class="button primary" href={href("exercises", "new")}>{t("add-exercise")}</a>;
  const rows = data.exercises.toSorted((a, b) => byLanguage(a.exercise, b.exercise));
  return <List tab="exercises" rows={rows} columns={columns} textOf={(row) => row.exercise.title} actions={add}>{actions.view}</List>;
}

function Result({ item }: { item: string }): VNode {
  const { data, error } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/practice-results/{item}", { params: { path: inTenant({ item }) } })), [item]);
  if (!data) return <Pending title={t("results")} error={error} />;
  const { agent, title, finished_ms } = data.summary;
  return (
    <Page title={visibleName(title)} lead={`${visibleName(agent)} · ${dateTime(finished_ms)}`} actions={<a id="to-results" class="button" href={href("results")}>{t("back")}</a>}>
      {data.truncated && <Notice>{t("truncated")}</Notice>}
      <Score state={data.state} />
    </Page>
  );
}

function Results(): VNode {
  const { data, error, reload } = useLoad(() => ok(staff.GET("/v1/tenants/{tenant}/practice-results", { params: { path: inTenant() } })), []);
  const actions = useRowActions(error);
  if (!data) return <Pending title={t("training")} error={error} />;
  const remove = (item: string): Promise<void> => ok(staff.DELETE("/v1/tenants/{tenant}/practice-results/{item}", { params: { path: inTenant({ item }) } })).then(reload);
  const textOf = (row: Schemas["PracticeSummary"]): string => `${row.agent} · ${row.title}`;
  const columns: Column<Schemas["PracticeSummary"]>[] = [
    { label: t("role-agent"), cell: (row) => <Named name={row.agent} /> },
    { label: t("exercise"), cell: (row) => <a data-result={row.exercise} href={href("results", row.id)}>{prose(row.title)}</a> },
    { label: t("latest"), cell: (row) => <Verdict score={row.latest} /> },
    { label: t("best"), number: true, cell: (row) => row.best_points },
    { label: t("attempts"), number: true, cell: (row) => row.attempts },
    { label: t("time"), cell: (row) => dateTime(row.finished_ms) },
    actionColumn((row) => actions.removeButton(row.id, textOf(row), () => remove(row.id))),
  ];
  return <List tab="results" rows={data.results} columns={columns} textOf={textOf}>{actions.view}</List>;
}

export default function Training(): VNode {
  const [tabs, { parts }] = [allowedTabs(), route.value];
  const [tab, first, second] = tabs.includes(parts[0]) ? parts : tabs.slice(0, 1);
  if (tab === "practice") return <Practice id={first} />;
  if (tab === "exercises") return <Exercises verb={first} id={second} />;
  if (tab === "results") return first ? <Result item={first} /> : <Results />;
  return <Page title={t("training")} lead={t("needs-inbox")} actions={<a class="button primary" href={hrefOf(["inbox"])}>{t("open-inbox")}</a>} />;
}
