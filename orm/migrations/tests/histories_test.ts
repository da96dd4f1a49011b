/** Random histories of one table: each step rewrites only what it must, and all of them replay. */
import { assertEquals } from "@std/assert";
import "../../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import * as orm from "../../mod.ts";
import { checkSchema, generateMigration, migrateUp, type Migration } from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";

interface Design {
  /** The numbers of the plain columns. */
  readonly extras: readonly number[];
  readonly codeLength: number;
  readonly totalDigits: number;
  readonly factor: number;
  readonly isIndexed: boolean;
}

interface Edit {
  readonly name: string;
  /** Whether PostgreSQL must write every row again to make it. */
  readonly rewrites?: boolean;
  change(design: Design, step: number): Partial<Design>;
}

const START: Design = {
  extras: [100],
  codeLength: 20,
  totalDigits: 12,
  factor: 2,
  isIndexed: false,
};
const EDITS: readonly Edit[] = [
  { name: "drop a column", change: ({ extras }) => ({ extras: extras.slice(1) }) },
  { name: "add a column", change: ({ extras }, step) => ({ extras: [...extras, step] }) },
  { name: "widen a varchar", change: ({ codeLength }) => ({ codeLength: codeLength + 5 }) },
  {
    name: "widen a generated column",
    change: ({ totalDigits }) => ({ totalDigits: totalDigits + 1 }),
  },
  { name: "switch an index", change: ({ isIndexed }) => ({ isIndexed: !isIndexed }) },
  {
    name: "narrow a varchar",
    rewrites: true,
    change: ({ codeLength }) => ({ codeLength: codeLength - 1 }),
  },
  {
    name: "change an expression",
    rewrites: true,
    change: ({ factor }) => ({ factor: factor + 1 }),
  },
];

function buildModel(design: Design): orm.TableBase {
  const total = orm.numeric(design.totalDigits, 2)
    .generatedAs(orm.sql`net * ${design.factor}`, { stored: true });
  const extras = Object.fromEntries(design.extras.map((number) => [`x${number}`, orm.text()]));
  const columns = {
    net: orm.numeric(10, 2),
    code: orm.varchar(design.codeLength).default("a"),
    total,
  };
  return orm.table("invoices", { ...columns, ...extras }, (t) => ({
    indexes: design.isIndexed ? [{ columns: [t.code] }] : [],
  }));
}

/** Makes every edit in a random order, and returns the faults. */
async function runHistory(seed: number): Promise<string[]> {
  const pick = randomIntegers(seed);
  await using db = orm.open(await cluster.createDatabase());
  const readFile = () => db.query(orm.sql`SELECT pg_relation_filenode('invoices')::text AS file`);
  const history: Migration[] = [];
  const advance = async (design: Design) => {
    history.push((await generateMigration(history, [buildModel(design)], "step", {}, db))!);
    await migrateUp(db, history, { allowLoss: true });
  };

  let design = START;
  await advance(design);
  await db.script("INSERT INTO invoices (net) VALUES (1.5)");

  const faults: string[] = [];
  for (const left = [...EDITS]; left.length > 0;) {
    const edit = left.splice(pick(left.length), 1)[0]!;
    design = { ...design, ...edit.change(design, history.length) };
    const [before] = await readFile();
    await advance(design);
    const [after] = await readFile();
    if (!edit.rewrites && before!.file !== after!.file) faults.push(`rewrote to ${edit.name}`);
  }
  faults.push(...(await checkSchema(db, [buildModel(design)])).statements);

  await using empty = orm.open(await cluster.createDatabase());
  await migrateUp(empty, history).catch(({ message }) => faults.push(message));
  return faults;
}

postgresTest(
  "A history rewrites no table needlessly, and replays without options (seeded)",
  async () => {
    for (const seed of drawSeeds([1])) assertEquals(await runHistory(seed), [], `Seed ${seed}`);
  },
);
