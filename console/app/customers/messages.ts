// The messages of the customer directory.

import en from "../../l10n/en/customers.ftl";
import zh from "../../l10n/zh/customers.ftl";
import { common } from "../lib/common";
import { messages } from "../lib/language";

export const t = messages({ en, zh }, common);
