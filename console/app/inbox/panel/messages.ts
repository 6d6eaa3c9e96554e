// The messages of the customer panel and the history.

import en from "../../../l10n/en/panel.ftl";
import zh from "../../../l10n/zh/panel.ftl";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
