import { assertEquals, assertRejects } from "@std/assert";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";
import { numbers } from "../../testdata/sample_data.ts";
import { openEngine } from "../conformance/targets.ts";
import { Engine, SqlError } from "../mod.ts";

const CASES = Deno.env.get("GROUNDWORK_SOAK") ? 5_000 : 200;
const below = numbers(1);
const pick = (choices: string[]) => choices[below(choices.length)]!;
const many = (length: number, make: () => string) => Array.from({ length }, make);

/** Evaluates an expression over `a` and `b` on both servers. */
async function assertAgreement(expression: string, a: string[], b = a) {
  await using engine = await openEngine(import.meta.dirname!);
  const [actual, expected] = await Promise.all(
    [engine.url, await cluster.createDatabase()].map(async (url) => {
      await using connection = await PostgresConnection.connect(url);
      const sql =
        `SELECT a, b, (${expression})::text AS value FROM unnest($1::text[], $2::text[]) t(a, b)`;
      return (await connection.query<{ value: string }>(sql, [a, b])).rows;
    }),
  );
  assertEquals(actual!.length, a.length);
  const differences = actual!.map((row, i) => ({ ...row, expected: expected![i]!.value }))
    .filter(({ value, expected }) => value !== expected);
  assertEquals(differences.slice(0, 5), [], `${differences.length} differ, seed 1`);
}

function query(depth: number): string {
  if (depth === 0) return pick(["cat", "dog", "fox", "the", "ca:*", "dog:A", "!fox", "!cat"]);
  const operator = pick(["&", "|", "<->", "<2>"]);
  return `${pick(["", "", "", "!"])}(${query(below(depth))} ${operator} ${query(below(depth))})`;
}

const document = (length: number) =>
  many(length, () => pick("cats dog fox the cart over jumping 12 quickly, river".split(" "))).join(
    " ",
  );

postgresTest("English stems are PostgreSQL's", () => {
  const roots = "hop hopp gener commun ski cr play agre rel condit luxur anal sens y us fall".split(
    " ",
  );
  const endings =
    `e ed eed ing ly s ies y ation al ize er ness ful ous ive ity ment ence able ic ate
    ogy less ism ion bil`.split(/\s+/);
  const words = many(CASES * 10, () => pick(roots) + many(below(4), () => pick(endings)).join(""));
  return assertAgreement("to_tsvector('english', a)", words);
});

postgresTest("random queries match and rank as in PostgreSQL", () => {
  const args = "to_tsvector(a) || setweight(to_tsvector(left(a, 9)), 'A'), to_tsquery(b)";
  return assertAgreement(
    `to_tsquery(b), ts_match_vq(${args}), ts_rank(${args}, length(a)), ts_rank_cd(${args}, length(a))`,
    many(CASES, () => document(below(12))),
    many(CASES, () => query(below(4))),
  );
});

postgresTest("headlines are PostgreSQL's", () =>
  assertAgreement(
    `ts_headline(a, b::tsquery), rtrim(ts_headline(a, b::tsquery, 'MaxWords=6, MinWords=3, StartSel="["')),
     ts_headline(a, b::tsquery, 'MaxFragments=2, MaxWords=5, MinWords=2')`,
    many(CASES, () => document(below(40))),
    many(CASES, () => pick(["cat", "cat & dog", "fox | jump", "cat <-> dog", "none"])),
  ));

Deno.test("a generated tsvector column with a GIN index is searched", async () => {
  await using db = await Engine.open();
  await db.query(`CREATE TABLE posts (body text,
    search tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED)`);
  await db.query("CREATE INDEX ON posts USING gin (search)");
  await db.query("INSERT INTO posts VALUES ('Running dogs'), ('The dog runs'), ('Cats run')");
  const sql = "SELECT body FROM posts WHERE search @@ websearch_to_tsquery($1)";
  assertEquals((await db.query(sql, ['dog -"run dog"'])).rows, [{ body: "The dog runs" }]);
  await assertRejects(
    () => db.query("SELECT to_tsvector('german', '')"),
    SqlError,
    "not supported",
  );
  await assertRejects(() => db.query(sql, ["-".repeat(5_000)]), SqlError, "stack depth");
});
