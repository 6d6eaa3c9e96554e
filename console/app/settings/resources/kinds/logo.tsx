// An inbox's logo: choosing it, and its address for a preview.

import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { anonymous, base, ok } from "../../../api/client";
import { useLoad } from "../../../lib/hooks";
import { useBlobAddress } from "../../../transcript/file";
import type { Form } from "../context";
import { FileField } from "../files";
import { getAt, type Table, tableOf, textOf } from "../json";
import { t } from "../messages";

const AT = "/face/logo_file";
const LOGO_BYTES_MAX = 256 << 10;

export const LogoField = (): VNode => <FileField at={AT} label={t("logo")} hint={t("logo-hint")} accept=".png,.jpg,.jpeg,.gif,.webp" bytesMax={LOGO_BYTES_MAX} />;

/** What a visitor's browser is told about a saved inbox. */
export const readFace = async (inbox: string): Promise<Table> => tableOf(await ok(anonymous.GET("/v1/web/inbox", { params: { query: { inbox } } })));

export const logoOf = (face?: Table): string | undefined => textOf(face?.logo) && `${base}${String(face?.logo)}`;

/** The logo that was just chosen, or else the saved one. */
export function useLogo({ draft, saved, get }: Form): string | undefined {
  const name = textOf(get(AT));
  const body = name ? draft.files[name] : undefined;
  const blob = useMemo(() => (body && "base64" in body ? new Blob([Uint8Array.from(atob(body.base64), (letter) => letter.charCodeAt(0))]) : undefined), [body]);
  const chosen = useBlobAddress(blob);
  const { data } = useLoad(() => (saved && getAt(saved.settings, AT) ? readFace(saved.name) : undefined), [saved?.etag]);
  return name && (chosen ?? logoOf(data));
}
