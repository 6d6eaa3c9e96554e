// Messages of the resource pages and the checklist.

import en from "../../../l10n/en/resources.ftl";
import zh from "../../../l10n/zh/resources.ftl";
import toolsEn from "../../../l10n/en/tools.ftl";
import toolsZh from "../../../l10n/zh/tools.ftl";
import cardsEn from "../../../l10n/en/card-rules.ftl";
import cardsZh from "../../../l10n/zh/card-rules.ftl";
import { messages } from "../../lib/language";
import { t as form } from "../form/messages";

const tools = messages({ en: toolsEn, zh: toolsZh }, form);
const cards = messages({ en: cardsEn, zh: cardsZh }, tools);
export const t = messages({ en, zh }, cards);

export const optional = (id: string): string | undefined => (t.has(id) ? t(id) : undefined);
