// A node in the wrong region refuses a tenant's requests and names the right address. A page may talk only to its own origin, so
// the whole page goes there.

/** The address of the tenant's region, ending in a slash, if the problem names another than `own`. */
export function regionOf(problem: Record<string, unknown> | undefined, own: string): string | undefined {
  const { type, location: address } = problem ?? {};
  if (type !== "/problems/wrong-region" || typeof address !== "string" || !/^https?:\/\//i.test(address)) return undefined;
  const other = new URL(`${address}/`).href;
  return other === own ? undefined : other;
}

/** The page at `href`, which is below `own`, in the other region. Storage stays behind, so the tenant and a link's token go in the address. */
export function pageIn(region: string, own: string, href: string, tenant?: number | null, token?: string): string {
  const page = new URL(region + href.slice(own.length));
  if (tenant) page.searchParams.set("tenant", String(tenant));
  if (token) page.hash = `token=${encodeURIComponent(token)}`;
  return page.href;
}
