// The STUN and TURN servers of a line's calls or an inbox's video.

import type { VNode } from "preact";
import { plain } from "../../form";
import { useForm } from "../context";
import { Switched } from "../groups";
import { textsOf } from "../json";
import { Setting } from "../setting";

export function IceFields({ at }: { at: string }): VNode {
  const hasTurn = textsOf(useForm().get(`${at}/urls`)).some((url) => url.startsWith("turn"));
  return (
    <Switched at={at} label="ice">
      <Setting at={`${at}/urls`} label="ice-urls" required placeholder="turns:turn.example.com:443" tidy={plain} />
      <Setting at={`${at}/secret_file`} label="ice-secret" required={hasTurn} />
      <Setting at={`${at}/relay_only`} label="ice-relay" wide />
    </Switched>
  );
}
