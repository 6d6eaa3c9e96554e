// The transcript's words that customers see too. Those for staff are in `sentences.ts`, which the customer's chat must not import.

import en from "../../l10n/en/transcript.ftl";
import zh from "../../l10n/zh/transcript.ftl";
import { messages } from "../lib/language";

export const shared = messages({ en, zh });
