/**
 * Draws histories that mix generated migrations with hand-written rules and changes of rows, and
 * applies them as an owner from whom forced row-level security hides every row. A twin of the table
 * gets the same changes by plain SQL from a superuser, and gives the right rules and rows.
 *
 * The rules are the table constraints, column constraints and index options of PostgreSQL's manual
 * (`ALTER TABLE` and `CREATE INDEX`).
 */
import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import * as orm from "../../mod.ts";
import { generateMigration, introspect, migrateUp, type Migration } from "../../migrations.ts";
import { postgresTest } from "../../postgres/_test_cluster.ts";
import { ownedDatabase } from "./_test_owner.ts";

/** The state of the models. */
interface Design {
  readonly stockName: string;
  readonly stockType: string;
  readonly notes: number;
  readonly hasOwnRules: boolean;
}

/** `STOCK` stands for the present name of that column. */
const RULES = [
  "ALTER TABLE items ADD CONSTRAINT no_oversell CHECK (STOCK >= 0) NOT VALID",
  "ALTER TABLE items ADD CHECK (STOCK < 1000000)",
  'ALTER TABLE "items" ADD CONSTRAINT "one_pair" UNIQUE (seller, sku)',
  "ALTER TABLE items ADD UNIQUE (sku, STOCK) DEFERRABLE",
  "ALTER TABLE items ADD FOREIGN KEY (parent) REFERENCES items (id) ON DELETE SET NULL",
  "ALTER TABLE items ADD CONSTRAINT apart EXCLUDE (id WITH =)",
  'ALTER TABLE "items" ALTER COLUMN "title" SET DEFAULT \'none\'',
  'ALTER TABLE "items" ALTER COLUMN "sku" SET NOT NULL',
  "-- no transaction\nCREATE UNIQUE INDEX CONCURRENTLY one_sku ON items (sku)",
  "CREATE INDEX by_stock ON items USING btree (STOCK)",
  "CREATE INDEX sold_out ON items (sku) WHERE STOCK IS NULL",
  "CREATE INDEX by_title ON items (lower(title) DESC) INCLUDE (STOCK)",
  "CREATE INDEX hashed ON items USING hash (title)",
];
const ROW_CHANGES = [
  "UPDATE items SET title = sku || STOCK",
  "-- no transaction\nUPDATE items SET STOCK = STOCK + 1",
  "DELETE FROM items WHERE id = (SELECT max(id) FROM items)",
  "DO $$ BEGIN UPDATE items SET parent = (SELECT min(id) FROM items); END $$",
  "INSERT INTO items (id, seller, sku, STOCK) " +
  "SELECT max(id) + 1, 'c', 'copy' || max(id), count(*) FROM items",
];
const ROWS = `INSERT INTO items (id, seller, sku, stock)
  SELECT n, 's' || n % 2, 'sku' || n, n FROM generate_series(1, 12) n`;
const STEPS = 10;

function modelOf({ stockName, stockType, notes, hasOwnRules }: Design): orm.TableBase {
  const { integer, text } = orm;
  return orm.table("items", {
    id: integer().primaryKey(),
    seller: text().notNull(),
    sku: text(),
    title: text(),
    parent: integer(),
    stock: integer().databaseType(stockType).named(stockName),
    size: hasOwnRules ? integer().default(1) : integer(),
    ...Object.fromEntries(Array.from({ length: notes }, (_, at) => [`note${at}`, text()])),
  }, (t) => ({
    forceRowSecurity: true,
    policies: [orm.policy("own", { using: orm.matchesSetting(t.seller, "app.seller") })],
    ...hasOwnRules && {
      checks: { sized: orm.sql`${t.size} > 0` },
      indexes: [{ name: "by_size", columns: [t.size] }],
    },
  }));
}

/** The changes of the models, each with the SQL that does the same to the twin. */
function changesOf(design: Design): [Partial<Design>, string][] {
  const { stockName, stockType, notes, hasOwnRules } = design;
  const otherType = stockType === "integer" ? "bigint" : "integer";
  const ownRules = hasOwnRules
    ? "ALTER TABLE items ALTER size DROP DEFAULT, DROP CONSTRAINT sized; DROP INDEX by_size"
    : "ALTER TABLE items ALTER size SET DEFAULT 1, ADD CONSTRAINT sized CHECK (size > 0);" +
      "CREATE INDEX by_size ON items (size)";
  return [
    [{ notes: notes + 1 }, `ALTER TABLE items ADD note${notes} text`],
    [{ stockName: `${stockName}s` }, `ALTER TABLE items RENAME ${stockName} TO ${stockName}s`],
    [{ stockType: otherType }, `ALTER TABLE items ALTER ${stockName} TYPE ${otherType}`],
    [{ hasOwnRules: !hasOwnRules }, ownRules],
  ];
}

async function stateOf(db: orm.Database): Promise<unknown> {
  const { columns, constraints, indexes } = (await introspect(db)).tables.get("items")!;
  return {
    columns: columns.map((
      { name, type, notNull, default: preset },
    ) => [name, type, notNull, preset]),
    constraints: Object.fromEntries([...constraints].map(([name, { sql }]) => [name, sql])),
    indexes: Object.fromEntries(indexes),
    rows: await db.query(orm.raw("SELECT * FROM items ORDER BY id")),
    isForced: await db.query(
      orm.raw("SELECT relforcerowsecurity FROM pg_class WHERE relname = 'items'"),
    ),
  };
}

postgresTest(
  "Hand-written rules and changes of rows outlast generated migrations (seeded)",
  async () => {
    await using tested = await ownedDatabase();
    await using twin = await ownedDatabase();
    for (const seed of drawSeeds(3)) {
      const pick = randomIntegers(seed);
      let design: Design = {
        stockName: "stock",
        stockType: "integer",
        notes: 0,
        hasOwnRules: true,
      };
      const history: Migration[] = [];
      const generate = async (renames = {}) =>
        history.push(
          (await generateMigration(history, [modelOf(design)], "step", renames, tested.db))!,
        );

      await generate();
      await migrateUp(tested.db, history);
      await twin.db.createTables(modelOf(design));
      for (const { admin } of [tested, twin]) await admin.script(ROWS);

      const rules = [...RULES];
      for (let step = 0; step < STEPS; step++) {
        const kind = pick(4);
        if (kind === 0 || step === STEPS - 1) {
          const [change, plain] = changesOf(design)[pick(4)]!;
          const columns = change.stockName
            ? { [`items.${design.stockName}`]: change.stockName }
            : {};
          design = { ...design, ...change };
          await generate({ columns });
          await twin.admin.script(plain);
        } else {
          const drawn = kind === 1
            ? ROW_CHANGES[pick(ROW_CHANGES.length)]
            : rules.splice(pick(rules.length), 1)[0];
          const up = drawn!.replaceAll("STOCK", design.stockName);
          history.push({ name: `${String(history.length + 1).padStart(4, "0")}_hand`, up });
          await twin.admin.script(up);
        }

        await migrateUp(tested.db, history, { allowLoss: true });
        const message = `seed ${seed}, step ${step}:\n${history.at(-1)!.up}`;
        assertEquals(await stateOf(tested.admin), await stateOf(twin.admin), message);
      }
      for (const { admin } of [tested, twin]) {
        await admin.script(
          "DROP TABLE IF EXISTS items, _migrations",
        );
      }
    }
  },
);
