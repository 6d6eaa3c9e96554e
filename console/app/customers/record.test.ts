import { bodyOf, type Customer, draftOf, faultsOf, lookUpOf, withLastingId } from "./record";

test("only a whole address, an international number or a conversation is looked up exactly", () => {
  expect(lookUpOf("wei@example.com")).toEqual({ email: "wei@example.com" });
  expect(lookUpOf("+44 20 7946 0123")).toEqual({ phone: "+44 20 7946 0123" });
  expect(lookUpOf("a".repeat(32))).toEqual({ conversation: "a".repeat(32) });
  expect(["Wei", "020 7946", "wei@"].map(lookUpOf)).toEqual([undefined, undefined, undefined]);
});

test("lists are split and repeated entries dropped, but an id may hold a comma", () => {
  const body = bodyOf({ ...draftOf(), emails: "a@x.org，b@x.org\n a@x.org\n", external_ids: "shop,7", country: "GB" }, [[" plan ", "gold"], ["", ""]]);
  expect(body).toEqual({ name: "", note: "", emails: ["a@x.org", "b@x.org"], phones: [], external_ids: ["shop,7"], attributes: { plan: "gold" } });
});

test("a national number needs a country", () => {
  const draft = { ...draftOf(), phones: "020 7946 0123" };
  expect(faultsOf(draft, [])).toEqual({ country: "fault-country" });
  expect(faultsOf({ ...draft, country: "GB" }, [])).toEqual({});
  expect(bodyOf({ ...draft, country: "GB" }, []).country).toBe("GB");
});

test("no attribute is lost silently", () => {
  expect(faultsOf(draftOf(), [["plan", "a"], ["plan", "b"]])).toEqual({ attributes: "fault-attributes" });
  expect(faultsOf(draftOf(), [["", "a"]])).toEqual({ attributes: "fault-attributes" });
});

test("an unsaved customer goes by their address or number", () => {
  const idOf = (fields: Partial<Customer>): string => withLastingId({ id: "1f", state: "unsaved", emails: [], phones: [], ...fields } as Customer).id;
  expect([idOf({ emails: ["a@x.org"] }), idOf({ phones: ["+4420"] }), idOf({}), idOf({ state: "saved", emails: ["a@x.org"] })]).toEqual(["a@x.org", "tel:+4420", "1f", "1f"]);
});

test("limits count bytes", () => {
  expect(faultsOf({ ...draftOf(), name: "张".repeat(86) }, [])).toEqual({ name: "fault-long" });
  expect(faultsOf({ ...draftOf(), name: "张".repeat(85) }, [])).toEqual({});
});
