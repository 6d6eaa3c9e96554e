// Messages of the resource pages and the checklist.

import en from "../../../l10n/en/resources.ftl";
import zh from "../../../l10n/zh/resources.ftl";
import { messages } from "../../lib/language";
import { t as form } from "../form/messages";

export const t = messages({ en, zh }, form);

export const optional = (id: string): string | undefined => (t.has(id) ? t(id) : undefined);
