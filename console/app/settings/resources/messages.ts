// Messages of the resource pages and the checklist.

import en from "../../../l10n/en/resources.ftl";
import zh from "../../../l10n/zh/resources.ftl";
import toolsEn from "../../../l10n/en/tools.ftl";
import toolsZh from "../../../l10n/zh/tools.ftl";
import { messages } from "../../lib/language";
import { t as form } from "../form/messages";

const tools = messages({ en: toolsEn, zh: toolsZh }, form);
export const t = messages({ en, zh }, tools);

export const optional = (id: string): string | undefined => (t.has(id) ? t(id) : undefined);
