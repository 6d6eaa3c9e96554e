// The icon of each kind of channel.

import { ClipboardList, type LucideIcon, Mail, MessageCircle, MessagesSquare, Phone } from "lucide-preact";

const ICONS = new Map([["web", MessageCircle], ["email", Mail], ["voice", Phone], ["api", ClipboardList]]);

/** Any other kind is a messaging provider. */
export const channelIcon = (kind: string): LucideIcon => ICONS.get(kind) ?? MessagesSquare;
