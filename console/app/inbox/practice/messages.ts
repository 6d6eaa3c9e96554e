// The messages of trainee mode.

import en from "../../../l10n/en/training.ftl";
import zh from "../../../l10n/zh/training.ftl";
import { common } from "../../lib/common";
import { messages } from "../../lib/language";

export const t = messages({ en, zh }, common);
