// A person's initials on a colour that their name decides, or an icon.

import { type LucideIcon, User } from "lucide-preact";
import type { VNode } from "preact";
import "./avatar.css";

function initials(name: string): string {
  const letters = name.split(/\s+/).flatMap((word) => /\p{L}/u.exec(word) ?? []);
  return letters.slice(0, 2).join("").toUpperCase();
}

export function Avatar({ name = "", icon, size = 32 }: { name?: string; icon?: LucideIcon; size?: number }): VNode {
  const hue = [...name].reduce((sum, letter) => (sum * 31 + (letter.codePointAt(0) ?? 0)) % 360, 200);
  const text = icon ? "" : initials(name);
  const Icon = icon ?? User;
  return <span class="avatar" aria-hidden data-text={text} style={{ "--hue": hue, "--size": `${size}px` }}>{!text && <Icon size={size * 0.55} />}</span>;
}
