/**
 * Programs that the libraries' types must accept or refuse. Nothing here runs. Tests run without a
 * type check, so these cases are in a file that `deno task ok` checks.
 */
import { JsonSchema } from "../../parser/json/mod.ts";
import type { WorkerPool } from "../../rpc/concurrency/mod.ts";
import type { Remote } from "../../rpc/mod.ts";
import { App, client, logger, type Middleware, validate } from "../../web/mod.ts";

declare class Price {
  #currency: string;
  cents: number;
  format(): string;
}

type Json = string | Json[] | { [key: string]: Json };

interface Tree {
  at: Date;
  bytes: Uint8Array;
  notes: Map<string, Json>;
  pair: [number, unknown];
  children?: Tree[];
}

interface Shop {
  price(): Price;
  link(): URL;
  order(): { prices: Price[]; byName: Map<string, Price | undefined> };
  prices(): AsyncIterable<Price>;
  tree(tree?: Tree): Tree;
  charge(price: Price, note: unknown): void;
  sum(first: string, ...others: number[]): number;
  watch(listener?: () => void): void;
}

export async function instancesLoseTheirMethods(shop: Remote<Shop>): Promise<void> {
  // @ts-expect-error: only the fields arrive
  (await shop.price()).format();
  // @ts-expect-error: a URL arrives as a string
  (await shop.link()).hostname.length;
  // @ts-expect-error: in a list
  (await shop.order()).prices.map((price) => price.format());
  // @ts-expect-error: in a map
  (await shop.order()).byName.get("tea")!.format();
  // @ts-expect-error: in a stream
  for await (const price of shop.prices()) price.format();
  // @ts-expect-error: a function cannot be sent
  await shop.watch(() => {});
  (await shop.link()).startsWith("https:");
}

export async function workersReturnClones(pool: WorkerPool<Shop>): Promise<Tree> {
  const shop = pool.service();
  // @ts-expect-error: only the fields arrive
  (await shop.price()).format();
  // @ts-expect-error: a function cannot be sent
  await shop.watch(() => {});
  return await shop.tree();
}

export async function dataKeepsItsType(shop: Remote<Shop>, tree: Tree): Promise<Price[]> {
  [await shop.tree(tree)].push(tree);
  (await shop.price()).cents.toFixed();
  await shop.charge(shop.price(), null);
  await shop.charge(await shop.price(), 1);
  await shop.watch();
  await shop.sum("a", 1, shop.sum("b"));
  return (await shop.order()).prices;
}

export async function servicesMayBeGeneric<Item>(
  store: Remote<{ add(item: Item, more: Item[], patch?: Partial<Item>): Item[] }>,
  item: Item,
): Promise<Item[]> {
  return await store.add(item, [item], item);
}

declare const auth: Middleware<{ user: { name: string } }>;
declare const tenant: Middleware<{ team: number }>;

export async function middlewareAddsVariables(): Promise<string> {
  const app = new App().get("/open", (c) => c.json(1)).use(auth).use(logger(), tenant)
    .use((c, next) => c.get("team") > 0 ? next() : c.text("No team"))
    .get("/me", (c) => c.json(c.get("user").name + c.get("team").toFixed()));
  // @ts-expect-error: the variables are not `any`
  app.get("/age", (c) => c.json(c.get("user").age));
  new App().use("/me", auth).get("/me", (c) => c.text(c.get("user").name));
  new App().group("/:id").use(auth).get("/", (c) => c.text(c.get("user").name + c.param("id")));
  new App().route("/api", app);

  const api = client<typeof app>("");
  await api.get("/open");
  return await (await api.get("/me")).json();
}

export async function rowsArriveAsJson(): Promise<{ id: string; bytes: string }> {
  const app = new App().get("/", (c) => c.json({ id: 1n, bytes: Uint8Array.of(1) }));
  return await (await client<typeof app>("").get("/")).json();
}

export async function onlyHandlersCanRelyOnDefaults(): Promise<void> {
  const page = JsonSchema.typed({
    type: "object",
    properties: { size: { type: "integer", default: 20 }, id: { type: "string" } },
  });
  const app = new App().post(
    "/",
    validate(
      { json: page, responses: { 200: page } },
      (c, { json }) => c.json({ id: BigInt(json.size) }),
    ),
  );
  await client<typeof app>("").post("/", { json: {} });
}

export function parsedValuesHaveTheirDefaults(): { host: string; port: number } {
  const schema = JsonSchema.strict({
    type: "object",
    properties: { host: { type: "string" }, port: { type: "integer", default: 80 } },
    required: ["host"],
  });
  return schema.parse({ host: "a", admin: true });
}
