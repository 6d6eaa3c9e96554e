import { cleanup, render } from "@testing-library/preact";
import { afterEach, expect, test } from "vitest";
import type { Schemas } from "../../api/client";
import { Health, RecordingRoom } from "./status";

afterEach(cleanup);

function shown(message: string): string {
  const channel = { state: "ok", last_error: { message, at_s: 1, at_ms: 1_000 } } as Schemas["ChannelRow"];
  const { container } = render(<><Health channel={channel} /><RecordingRoom channel={channel} /></>);
  return `${container.querySelectorAll(".warn").length} ${container.textContent?.replace(/[\u2068\u2069]/g, "")}`;
}

test("a line warns with the days that are left for recordings", () => {
  expect(shown("a trunk failed. Also, the room for recordings lasts about 3 more days (3 MiB free)")).toMatch(/^2 .*lasts about 3 more days\. Raise/);
  expect(shown("the room for recordings lasts about 0 more days")).toMatch(/^1 .*is used up/);
  expect(shown("a trunk failed")).toMatch(/^0 /);
});
