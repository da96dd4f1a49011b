// @ts-nocheck: tests need no type annotations
/** Subclasses, generic functions and reads of relations, as the compiler sees them. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import * as orm from "../mod.ts";
import { readsPrelude } from "../testdata/conditional_reads.ts";
import { refusedLines } from "../testdata/refused_lines.ts";

const FLAGS = ["--no-config", `--import-map=${import.meta.resolve("../../import_map.json")}`];

/** Returns the lines that do not compile with this entry of the ORM. */
function refusedWith(entry, ...lines) {
  return refusedLines(FLAGS, readsPrelude(import.meta.resolve(entry)), lines);
}

const user = (options) => `(await schema.firstOrThrow(db, "users", ${options}))`;
const POST_OPTIONS = 'orm.FindOptions<typeof tables, typeof relations, "posts">';
const INCLUDE = 'orm.Include<typeof tables, typeof relations, "users">';

const SURE_READS = [
  `${user('{ with: { posts: JSON.parse("true") } }')}.posts.map((post) => post);`,
  `${user("{ count: { posts: {} as any } }")}._count.posts.toFixed();`,
  `${user("{ count: {} as any }")}._count.posts.toFixed();`,
  `${user("{ computed: {} as any }")}.loud;`,
  `${user("{ with: { posts: full ? { limit: 1 } : true } }")}.posts.length;`,
  `${user("{ with: { posts: true, ...full && { drafts: true } } }")}.posts.length;`,
  ...[
    [POST_OPTIONS, "{ with: { posts: given } }", "posts.length"],
    ["true | { limit: number }", "{ with: { posts: given } }", "posts[0].id"],
    ["{ limit: number }", "{ with: { posts: given, drafts: true } }", "drafts[0].id"],
    ["orm.Sql", "{ count: { posts: given } }", "_count.posts.toFixed()"],
    ["{ posts: true }", "{ with: given }", "posts.length"],
    ["{ drafts?: true }", "{ with: { ...given, posts: true as const } }", "posts.length"],
  ].map(([bound, options, path]) =>
    `async <G extends ${bound}>(given: G) => ${user(options)}.${path};`
  ),
  `async <G extends { posts: true }>(given: G) => ` +
  `(await schema.load(db, "users", [], given))[0].posts.length;`,
  `async <G extends ${INCLUDE}>(given: G): ` +
  `Promise<orm.LoadedRelations<typeof tables, typeof relations, "users", G>> => ` +
  `${user("{ with: given }")};`,
];

ifAllowed.test("a relation or a count that cannot be missing keeps its type", async () => {
  assertEquals(await refusedWith("../models/mod.ts", ...SURE_READS), []);
});

ifAllowed.test("subclasses, drivers, wrappers, doubles and variables of columns keep their types", async () => {
  assertEquals(
    await refusedWith(
      "../mod.ts",
      "{ class Own extends orm.Database { override hook(moment: orm.HookMoment, " +
        'operation: orm.HookEvent["operation"], table: orm.TableBase, run: orm.Hook) ' +
        "{ return super.hook(moment, operation, table, run); } } }",
      '(run: Parameters<orm.Database["hook"]>[3]): orm.Hook => run;',
      "{ class Own extends orm.Database { combining = 1; } }",
      "{ interface Own extends orm.DriverConnection { transact: number } }",
      "(driver: orm.Driver) => class extends orm.Database " +
        "{ override reserve() { return driver.acquire(); } };",
      '(driver: orm.Driver): Pick<orm.Database, "reserve"> => ({ reserve: () => driver.acquire() });',
      "async (driver: orm.Driver) => " +
        "{ let held = await orm.memory().reserve(); held = await driver.acquire(); };",
      '{ const t = table("t", { on: orm.date(), at: orm.instant() }); let by = t.on; by = t.at; }',
    ),
    [],
  );
});

ifAllowed.test("a generic function passes its list of columns on", async () => {
  assertEquals(
    await refusedWith(
      "../models/mod.ts",
      ...[
        ["K[]", "{ columns: given }", "Pick"],
        ["readonly K[]", "{ columns: given, with: { posts: true } }", "Pick"],
        ["K", "{ columns: [given] }", "Pick"],
        ["K[]", "{ omit: given }", "Omit"],
      ].map(([type, options, part]) =>
        `{ type User = orm.InferSelect<typeof users>; <K extends keyof User>(given: ${type}): ` +
        `Promise<${part}<User, K>[]> => schema.find(db, "users", ${options}); }`
      ),
    ),
    [],
  );
});

ifAllowed.test("the type of a selected condition has the `null` that a nullable column gives it", async () => {
  const big = (column) =>
    `(await orm.memory().select({ big: orm.gt(${column}, 1) }).from(t).find())[0].big`;

  const declared = 'const t = table("t", { a: integer(), b: integer().notNull() });';

  const [nullable, required] = ["t.a", "t.b"].map((column) =>
    `{ ${declared} const _: boolean = ${big(column)}; }`
  );
  assertEquals(await refusedWith("../mod.ts", nullable, required), [nullable]);

  await using db = orm.memory();

  const t = orm.table("t", { a: orm.integer() });
  await db.createTables(t);
  await db.insert(t).values({ a: null }).run();
  assertEquals(await db.select({ big: orm.gt(t.a, 1) }).from(t).find(), [{ big: null }]);
});
