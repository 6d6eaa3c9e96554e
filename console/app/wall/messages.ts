// The text of this area.

import en from "../../l10n/en/wall.ftl";
import zh from "../../l10n/zh/wall.ftl";
import { messages } from "../lib/language";
import { terms } from "../ui/names";

export const t = messages({ en, zh }, terms);
