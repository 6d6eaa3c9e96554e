// The messages of the inbox's list and of its notifications.

import en from "../../../l10n/en/list.ftl";
import zh from "../../../l10n/zh/list.ftl";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
