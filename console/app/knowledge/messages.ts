// The messages about passages of documents, and about trying a question.

import en from "../../l10n/en/knowledge.ftl";
import zh from "../../l10n/zh/knowledge.ftl";
import { common } from "../lib/common";
import { messages } from "../lib/language";

export const t = messages({ en, zh }, common);
