// The servers of well-known mail providers.

import { plain } from "../../form/parse";
import { getAt, type Table, textOf } from "../json";

const signIn = (provider: string): Table => ({ provider, refresh_token_file: "refresh" });
const servers = (imap: string, send: string, limits: Table = {}): Table => ({ imap: { server: `imaps://${imap}` }, send: { server: send, ...limits } });
const GMAIL = { ...servers("imap.gmail.com", "smtps://smtp.gmail.com", { per_day: 2000 }), verify: { trusted_header: "mx.google.com" } };

export const PRESETS: Record<string, Table> = {
  google: { ...GMAIL, oauth: signIn("google") },
  microsoft: { ...servers("outlook.office365.com", "smtp://smtp.office365.com", { per_day: 10000 }), oauth: signIn("microsoft") },
  gmail: GMAIL,
  netease: servers("imap.163.com", "smtps://smtp.163.com"),
  qq: servers("imap.qq.com", "smtps://smtp.qq.com"),
  imap: {},
};

export function presetOf(settings: Table): string {
  const key = (table: Table): string => `${getAt(table, "/imap/server")} ${textOf(getAt(table, "/oauth/provider"))}`;
  return Object.keys(PRESETS).find((name) => key(PRESETS[name]) === key(settings)) ?? "imap";
}

/** A host, with or without a port, as a server's address. Ports that begin in plain text use STARTTLS, and all others TLS. */
export const serverOf = (protocol: "imap" | "smtp") => (typed: string): string => {
  const text = plain(typed);
  return text.includes("://") ? text : `${protocol}${/:(143|587|25)$/.test(text) ? "" : "s"}://${text}`;
};
