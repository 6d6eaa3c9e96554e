// Messages that every area of the workplace uses.

import en from "../../l10n/en/common.ftl";
import zh from "../../l10n/zh/common.ftl";
import { messages } from "./language";

export const common = messages({ en, zh });
