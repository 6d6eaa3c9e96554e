// All that passes between the workplace and its practice frame. None of it names a real conversation or holds a token.

import type { Schemas } from "../../api/client";
import type { Language } from "../../lib/language";
import type { Theme } from "../../lib/theme";
import type { Reply } from "../compose/text";
import type { Choice } from "../state/types";

export type Attempt = Schemas["PracticeAttempt"];
export type PracticeState = Schemas["PracticeState"];

export interface Host {
  brief: string;
  customer: string;
  agent: string;
  dispositions: Choice[];
  /** A new attempt, or one that was interrupted. */
  attempt: Attempt;
  replies(): Promise<Reply[]>;
  /** Undefined after a failure, which the workplace shows. */
  play(attempt: Attempt): Promise<PracticeState | undefined>;
  /** Calls `apply` now and at each change. */
  followLook(apply: (language: Language, theme: Theme) => void): void;
  /** The trainee has pressed something in the frame. */
  onActivity(): void;
}
