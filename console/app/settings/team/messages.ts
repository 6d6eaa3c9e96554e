// Messages of the team's pages, and of the list parts that the routing and system pages share with them.

import en from "../../../l10n/en/team.ftl";
import zh from "../../../l10n/zh/team.ftl";
import { messages } from "../../lib/language";
import { t as form } from "../form/messages";

export const t = messages({ en, zh }, form);
