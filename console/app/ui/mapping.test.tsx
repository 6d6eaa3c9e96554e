import { fireEvent, render } from "@testing-library/preact";
import { expect, test, vi } from "vitest";
import { Mapping } from "./mapping";

const choose = (select: Element | null, value: string): unknown => fireEvent(Object.assign(select!, { value }), new Event("change"));

test("a column keeps a role that is not offered, and reports a new one", () => {
  const onRole = vi.fn();
  const columns = [{ header: "Name", examples: [], role: "" }, { header: "", examples: ["1"], role: "rare" }];
  const { container } = render(<Mapping id="m" columns={columns} roles={[["phone", "Phone"]]} onRole={onRole} />);
  const select = container.querySelector<HTMLSelectElement>('[data-column="1"]');
  expect(select?.value).toBe("rare");
  choose(select, "phone");
  expect(onRole).toHaveBeenCalledWith(1, "phone");
});

test("no meaning is preselected, and every value needs one", () => {
  const onExplain = vi.fn();
  const page = (values: string[]) => (
    <Mapping id="m" columns={[]} roles={[]} onRole={() => {}} unknown={{ column: "Consent", values, meanings: [["yes", "Yes"], ["no", "No"]], onExplain }} />
  );
  const { container, rerender } = render(page(["J", "N"]));
  const chosen = (): string[] => [...container.querySelectorAll("select")].map((select) => select.value);
  expect(chosen()).toEqual(["", ""]);
  choose(container.querySelector("[data-value=J]"), "yes");
  expect(container.querySelector("button")?.disabled).toBe(true);
  choose(container.querySelector("[data-value=N]"), "no");
  container.querySelector("button")?.click();
  expect(onExplain).toHaveBeenCalledWith([["J", "yes"], ["N", "no"]]);
  rerender(page(["X", "Y"]));
  expect(chosen()).toEqual(["", ""]);
});
