import { assertEquals } from "@std/assert";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, client, type Jsonified, validate } from "../mod.ts";

/** Compiles only if each type can be assigned to the other. */
function same<Left, Right>(isSame: [Left, Right] extends [Right, Left] ? true : false): boolean {
  return isSame;
}

const users = [{ id: 7, at: new Date(0) }];
const Upload = JsonSchema.strict({
  type: "object",
  properties: { photo: { type: "string", format: "binary" } },
  required: ["photo"],
});
const app = new App()
  .get("/:id", (c) => {
    if (c.param("id") === "gone") return c.json({ error: "Gone" }, 410);
    return c.json({ found: users.find(({ id }) => id === 8), scores: [1, undefined] });
  })
  .post("/", validate({ form: Upload }, (c, { form }) => c.json(form.photo.size)));

Deno.test("`client()` types a response as JSON delivers it", async () => {
  type Body = { found?: { id: number; at: string }; scores: (number | null)[] };
  const plain = client<typeof app>("http://localhost", { fetch: app.request });
  const shared = client<typeof app, { default: unknown }>("http://localhost", {
    fetch: app.request,
  });

  const response = await plain.get("/:id", { params: { id: 1 } });
  const body = response.ok ? await response.json() : undefined;
  same<NonNullable<typeof body>, Body>(true);
  assertEquals(body, { scores: [1, null] });

  const gone = await shared.get("/:id", { params: { id: "gone" } });
  assertEquals(gone.status === 410 && (await gone.json()).error, "Gone");
  const size = await (await plain.post("/", { form: { photo: new File(["abc"], "a") } })).json();
  same<typeof size, number>(true);
  assertEquals(size, 3);
});

Deno.test("`Jsonified` follows each rule of `JSON.stringify()`", async () => {
  const maybe = <Value>(value: Value): Value | undefined => value;
  const value = {
    gone: undefined,
    call: () => 1,
    pair: [1n, () => 1] as [bigint, () => number],
    nested: [{ name: maybe("a") }],
    hidden: { toJSON: (): string | undefined => undefined },
    pattern: /a/,
    anything: 1 as unknown,
  };
  const expected = {
    pair: ["1", null] as [string, null],
    nested: [{ name: "a" }],
    pattern: {},
    anything: 1,
  };
  type Expected = {
    pair: [string, null];
    nested: { name?: string }[];
    hidden?: string;
    pattern: Record<never, never>;
    anything: unknown;
  };

  same<Jsonified<typeof value>, Expected>(true);
  const response = await new App().get("/", (c) => c.json(value)).request("/");
  assertEquals(await response.json(), expected satisfies Expected);
});

Deno.test("`client()` types an absent item as `null` at any depth", async () => {
  type Tree = { name: string; children: (Tree | undefined)[] };
  type Sent = { name: string; children: (Sent | null)[] };
  const tree: Tree = { name: "a", children: [{ name: "b", children: [undefined] }] };
  const byName: Record<string, [number, string | undefined][]> = { a: [[1, undefined]] };
  const deep = new App().get("/", (c) => c.json({ tree, byName, rows: [[[1, undefined]]] }));

  const api = client<typeof deep>("http://localhost", { fetch: deep.request });
  const body = await (await api.get("/")).json();
  same<typeof body.tree, Sent>(true);
  same<typeof body.byName, Record<string, [number, string | null][]>>(true);
  same<typeof body.rows, (number | null)[][][]>(true);
  assertEquals(body, {
    tree: { name: "a", children: [{ name: "b", children: [null] }] },
    byName: { a: [[1, null]] },
    rows: [[[1, null]]],
  });
});
