import { expect, test } from "vitest";
import { type FileColumn, roleOf, withRole } from "./roles";

const column = (header: string, role: string | null = null, name = header): FileColumn => ({ header, name, role, examples: [] });
const reading = { zone: "UTC" };

test("a column is mapped by its name, and takes the role from another", () => {
  const found = { is_call_log: false, columns: [column("Start"), column("Calls, all"), column("Mean")] };
  const first = withRole(reading, found, 2, "offered");
  expect(roleOf(first, found.columns[2])).toBe("offered");
  expect(withRole(first, found, 1, "offered")).toMatchObject({ map: ["offered=Calls  all"], columns: [] });
});

test("a column is ignored, and used again", () => {
  const ignored = withRole(reading, { is_call_log: false, columns: [column("Start"), column("Queue", "queue")] }, 1, "");
  expect(ignored).toMatchObject({ map: [], columns: ["Start", "-"] });
  const found = { is_call_log: false, columns: [column("Start"), column("Queue", null, "-")] };
  expect(withRole(ignored, found, 1, "channel")).toMatchObject({ map: ["channel=Queue"], columns: [] });
});

test("a vendor's other columns keep their roles", () => {
  const found = { is_call_log: false, format: "genesys", columns: [column("Offered", "offered"), column("Total Handle Time", "handle_s")] };
  expect(withRole(reading, found, 1, "aht")).toMatchObject({ format: "generic", map: ["offered=Offered", "aht=Total Handle Time"] });
});

test("a file without a header gets a name for every column", () => {
  const found = { is_call_log: false, columns: [column("", null, "date"), column(""), column("")] };
  expect(withRole(reading, found, 2, "offered").columns).toEqual(["date", "-", "offered"]);
});
