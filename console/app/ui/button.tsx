// Buttons, with text or with an icon alone.

import type { LucideIcon } from "lucide-preact";
import type { ComponentProps, VNode } from "preact";
import "./button.css";

export interface ButtonProps extends Omit<ComponentProps<"button">, "icon" | "class"> {
  kind?: "plain" | "primary" | "quiet" | "danger";
  icon?: LucideIcon;
  small?: boolean;
  class?: string;
}

export function Button({ kind = "plain", icon: Icon, small, class: extra, children, ...rest }: ButtonProps): VNode {
  return (
    <button type="button" {...rest} class={["button", kind, small && "small", extra].filter(Boolean).join(" ")}>
      {Icon && <Icon size={small ? 14 : 16} aria-hidden />}
      {children}
    </button>
  );
}

/** `label` is its name for screen readers, and its tooltip unless there is a `title`. */
export function IconButton({ label, class: extra = "", ...rest }: ButtonProps & { icon: LucideIcon; label: string }): VNode {
  return <Button kind="quiet" title={label} aria-label={label} {...rest} class={`icon ${extra}`} />;
}
