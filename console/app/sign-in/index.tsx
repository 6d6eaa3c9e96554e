// Signing in: with a password or single sign-on, by invitation, as the first administrator, or while changing or resetting a password.

import { ChevronRight, Eye, EyeOff, KeyRound, Languages, MailCheck } from "lucide-preact";
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { anonymous, base, ok, type Schemas } from "../api/client";
import { holderOf } from "../api/renewal";
import { savedSignIn } from "../api/saved";
import { submitted, useLoad } from "../lib/hooks";
import { toggleLanguage } from "../lib/language";
import { visibleName } from "../lib/text";
import { Avatar } from "../ui/avatar";
import { Button, IconButton } from "../ui/button";
import { choose, enter, readAddress, step, submit, type Totp, turnTo } from "./flow";
import { t } from "./messages";
import { type Choice, type FieldName, FIELDS, isAddress } from "./rules";
import "./sign-in.css";

const AUTOCOMPLETE = { login: "username", password: "current-password", new: "new-password", repeat: "new-password", code: "one-time-code", email: "email" };

const inputOf = (field: FieldName): HTMLInputElement | null => document.querySelector<HTMLInputElement>(`input#${field}`);

/** The browser keeps the value, so password managers can fill it in without any event. */
function Input({ field }: { field: FieldName }): VNode {
  const { mode, failure } = step.value;
  const [isRevealed, reveal] = useState(false);
  const isSecret = AUTOCOMPLETE[field].endsWith("password");
  const hasHint = field === "new" || field === "email" || (field === "login" && mode === "first");
  const isWrong = failure?.field === field;
  const described = [isWrong && "failure", hasHint && `${field}-hint`].filter(Boolean).join(" ");
  return (
    <div class="sign-in-field">
      <label for={field}>{t(mode === "forgot" ? "field-login-or-email" : `field-${field}`)}</label>
      <input
        id={field} name={field} type={(isSecret && !isRevealed ? "password" : "text") as "text"} autocomplete={AUTOCOMPLETE[field]} required={field !== "email"}
        inputmode={field === "code" ? "numeric" : undefined} autocapitalize="none" spellcheck={false}
        aria-invalid={isWrong} aria-describedby={described || undefined}
      />
      {isSecret && <IconButton small data-reveal={field} icon={isRevealed ? EyeOff : Eye} label={t(isRevealed ? "hide-password" : "show-password")} onClick={() => reveal(!isRevealed)} />}
      {hasHint && <small class="hint" id={`${field}-hint`}>{t(`hint-${field}`)}</small>}
    </div>
  );
}

function FailureNotice(): VNode {
  const { failure } = step.value;
  return <div id="failure" class="notice bad" role="alert">{failure && t(failure.id, failure.args)}</div>;
}

function Form(): VNode {
  const { mode, isBusy, failure } = step.value;
  const [needsEmail, setNeedsEmail] = useState(false);
  const fields: FieldName[] = needsEmail ? [...FIELDS[mode], "email"] : FIELDS[mode];
  const read = (field: FieldName): string => inputOf(field)?.value ?? "";
  useLayoutEffect(() => {
    const input = inputOf(failure?.field ?? FIELDS[mode][0]);
    input?.focus();
    input?.select();
  }, [failure?.field && failure]);
  function send(): void {
    submit(Object.fromEntries(fields.map((field) => [field, field === "login" || field === "email" ? read(field).trim() : read(field)])));
  }
  return (
    <form class="stack" novalidate aria-busy={Boolean(isBusy)} onSubmit={submitted(send)} onChange={() => setNeedsEmail(mode === "first" && !isAddress(read("login").trim()))}>
      {fields.map((field) => <Input key={field} field={field} />)}
      <FailureNotice />
      <Button id="submit" type="submit" kind="primary">{isBusy && mode !== "forgot" ? t("busy") : t(`submit-${mode}`)}</Button>
    </form>
  );
}

function Sent({ name }: { name: string }): VNode {
  useLayoutEffect(() => document.getElementById("sent")?.focus(), []);
  return (
    <div id="sent" class="sign-in-sent" role="status" tabindex={-1}>
      <MailCheck size={32} aria-hidden />
      <p>{t("sent", { name: visibleName(name) })}</p>
      <p class="hint">{t("sent-hint")}</p>
    </div>
  );
}

function SetUp({ totp: { secret, qr } }: { totp: Totp }): VNode {
  const side = qr.size + 8;
  return (
    <>
      <svg id="qr" role="img" aria-label={t("qr")} viewBox={`-4 -4 ${side} ${side}`} shape-rendering="crispEdges"><path d={qr.path} /></svg>
      <p class="hint">{t("secret")} <code id="secret">{secret.replace(/.{4}(?=.)/g, "$& ")}</code></p>
    </>
  );
}

const teamOf = ({ tenant, tenant_name }: Schemas["Membership"]): string =>
  visibleName(tenant_name) || (tenant ? t("team", { id: String(tenant) }) : t("all-teams"));

function Choices({ choices }: { choices: Choice[] }): VNode {
  useLayoutEffect(() => document.querySelector<HTMLElement>("#memberships button")?.focus(), []);
  return (
    <>
      <div id="memberships">
        {choices.map((choice) => (
          <button type="button" data-tenant={choice.main.tenant} data-role={choice.main.role} onClick={() => choose(choice)}>
            <Avatar name={teamOf(choice.main)} size={36} />
            <span class="grow">
              <bdi>{teamOf(choice.main)}</bdi>
              <small class="hint">{[...new Set([choice.main, choice.inbox ?? choice.main])].map(({ role }) => t(`role-${role}`)).join(" · ")}</small>
            </span>
            <ChevronRight size={16} aria-hidden />
          </button>
        ))}
      </div>
      <FailureNotice />
    </>
  );
}

/** Offers the sign-in that this browser already has, for example from another tab. */
function Continue(): VNode | null {
  const { data, reload } = useLoad(async () => {
    const saved = savedSignIn();
    const token = saved?.staff ?? saved?.desk;
    return saved && token && (await holderOf(token)) ? saved : null;
  }, []);
  useLayoutEffect(() => {
    addEventListener("storage", reload);
    return () => removeEventListener("storage", reload);
  }, []);
  if (!data) return null;
  return (
    <div class="notice accent row">
      <span class="grow">{t("signed-in")}</span>
      <Button id="continue" small onClick={() => enter(data)}>{t("continue")}</Button>
    </div>
  );
}

export default function SignIn(): VNode | null {
  const methods = useLoad(() => ok(anonymous.GET("/v1/auth/methods")), []);
  useLayoutEffect(() => {
    readAddress();
    addEventListener("hashchange", readAddress);
  }, []);
  const { mode, totp, choices, sentFor, isSwitching, isBusy } = step.value;
  const [title, isPlain, oidc] = [t(sentFor ? "title-sent" : `title-${mode}`), mode === "password", methods.data?.oidc];
  useLayoutEffect(() => void (document.title = `${title} · ${t("product")}`), [title]);
  if (!methods.data && !methods.error) return null;
  return (
    <main class="sign-in" data-mode={mode}>
      <header class="row">
        <img src={`${base}console/icon.svg`} alt="" width={32} height={32} />
        <b class="grow">{t("product")}</b>
        <Button id="language" kind="quiet" small icon={Languages} onClick={toggleLanguage}>{t("language")}</Button>
      </header>
      <div class="sign-in-card stack">
        <div>
          <h1>{title}</h1>
          {!sentFor && <p class="sign-in-lead">{t(totp ? "lead-set-up" : `lead-${mode}`)}</p>}
        </div>
        {totp && <SetUp totp={totp} />}
        {isPlain && oidc && (
          <>
            <a id="single-sign-on" class="button" href={`..${oidc.start}?${new URLSearchParams({ return: location.pathname })}`}>
              <KeyRound size={16} aria-hidden />{t("single-sign-on")}
            </a>
            <p class="sign-in-or hint">{t("or")}</p>
          </>
        )}
        {choices ? <Choices choices={choices} /> : sentFor ? <Sent name={sentFor} /> : <Form key={mode} />}
        <div class="sign-in-more">
          {isPlain && <Button id="forgot" kind="quiet" small onClick={() => turnTo("forgot")}>{t("title-forgot")}</Button>}
          <Button id="other" kind="quiet" small onClick={() => turnTo(isPlain ? "change" : "password")}>
            {t(isPlain ? "title-change" : isSwitching ? "cancel" : "back-to-sign-in")}
          </Button>
          {isPlain && methods.data?.totp === "optional" && <Button id="enrol" kind="quiet" small onClick={() => turnTo("enrol")}>{t("title-enrol")}</Button>}
        </div>
      </div>
      {mode === "code" && <p id="forgotten" class="hint">{t("lost-app")}</p>}
      {isPlain && !isBusy && <Continue />}
    </main>
  );
}
