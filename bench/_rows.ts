/** Registers the rows of a table of everyday calls, after checking that all sides agree. */
import { deepStrictEqual } from "node:assert";
import "./_only.ts";

/** The same work by the name of who does it, beginning with groundwork. */
export type Contestants = Record<string, () => unknown>;

/** Adds a group of `deno bench`. The results are compared as JSON. */
export async function addRow(group: string, contestants: Contestants): Promise<void> {
  const resultOf = async (work: () => unknown) => JSON.parse(JSON.stringify(await work()));
  const expected = await resultOf(contestants.groundwork!);
  for (const [name, work] of Object.entries(contestants)) {
    deepStrictEqual(await resultOf(work), expected, `${name} has another result for "${group}"`);
    Deno.bench({ name, group, baseline: name === "groundwork", fn: work as () => void });
  }
}

/** Imports a peer without its types. */
// deno-lint-ignore no-explicit-any
export function peer(name: string): Promise<any> {
  return import(`npm:${name}`);
}

/** Orders as a shop's API has them, read from JSON as a server's are. */
export function orders(count: number): Record<string, unknown>[] {
  const order = (id: number) => ({
    id,
    status: ["open", "paid", "sent"][id % 3],
    placed: `2026-03-${10 + id % 20}T08:15:00Z`,
    customer: { name: `Customer ${id}`, email: `c${id}@shop.example`, tags: ["new", "eu"] },
    payment: id % 2 === 0 ? { kind: "cash" } : { kind: "card", last4: "4242" },
    lines: [1, 2, 3].map((qty) => ({ sku: `A-${id}-${qty}`, qty, price: 2.25 * qty })),
  });
  return JSON.parse(JSON.stringify(Array.from({ length: count }, (_, id) => order(id))));
}
