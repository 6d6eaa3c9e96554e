// The messages between the widget's loader, which runs on the site, and the chat in its frame.

export interface Visitor {
  name?: unknown;
  email?: unknown;
  identity?: string;
  attributes?: Record<string, unknown>;
}

export interface SiteState {
  open: boolean;
  visitor: Visitor;
  queue?: string;
}

/** From the script's attributes, which override the inbox's brand. */
export interface Settings {
  color?: string;
  theme?: string;
  position?: string;
  preChat?: string;
  sound?: string;
}

/** How the launcher looks. `ink` is the colour of text on `color`, and `scheme` a CSS `color-scheme`. */
export interface Look {
  color: string;
  ink: string;
  side: "left" | "right";
  scheme: string;
}

/** The newest unread message. */
export interface Preview {
  id: string;
  author: string;
  text: string;
  /** The name of the button that hides it. */
  dismiss: string;
}

type Store = { type: "store"; key: string; value: string | null };

export type SiteMessage =
  | ({ type: "init"; saved: Record<string, string> } & Settings & SiteState)
  | ({ type: "state" } & SiteState)
  | { type: "logo"; image: Blob }
  | { type: "focus" }
  | Store;

export type FrameMessage =
  | { type: "hello" | "ready" | "close" }
  | { type: "view"; label: string; look: Look; unread: number; status: string; preview?: Preview }
  | { type: "region"; address: string }
  | { type: "error"; detail: "session" | "profile" | "queue" }
  | Store;
