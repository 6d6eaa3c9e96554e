// The words of video and screen sharing, for customers and agents.

import en from "../../l10n/en/video.ftl";
import zh from "../../l10n/zh/video.ftl";
import { messages } from "../lib/language";

export const t = messages({ en, zh });
