import { assertEquals, assertRejects } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { openEngine } from "../conformance/targets.ts";
import { Engine, SqlError } from "../mod.ts";
import { VIEW_OIDS } from "../system/view_oids.ts";
import { BUILTIN_SEARCH_OBJECTS } from "../types/regconfig.ts";

const CASES = IS_SOAK ? 1_000 : 200;
/** The random numbers of the running case. */
let below: (limit: number) => number;
const pick = (choices: string[]) => choices[below(choices.length)]!;
const many = (length: number, make: () => string) => Array.from({ length }, make);

/** Evaluates an expression over `a` and `b` on both servers. */
async function assertAgreement(urls: string[], expression: string, a: string[], b = a) {
  const [actual, expected] = await Promise.all(
    urls.map(async (url) => {
      await using connection = await PostgresConnection.connect(url);
      const sql =
        `SELECT a, b, (${expression})::text AS value FROM unnest($1::text[], $2::text[]) t(a, b)`;
      return (await connection.query<{ value: string }>(sql, [a, b])).rows;
    }),
  );
  assertEquals(actual!.length, a.length);
  const differences = actual!.map((row, i) => ({ ...row, expected: expected![i]!.value }))
    .filter(({ value, expected }) => value !== expected);
  assertEquals(differences.slice(0, 5), [], `${differences.length} differ: ${expression}`);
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

function compareEnglishStems(urls: string[]): Promise<void> {
  const roots = "hop hopp gener commun ski cr play agre rel condit luxur anal sens y us fall".split(
    " ",
  );
  const endings =
    `e ed eed ing ly s ies y ation al ize er ness ful ous ive ity ment ence able ic ate
    ogy less ism ion bil`.split(/\s+/);
  const words = many(CASES * 10, () => pick(roots) + many(below(4), () => pick(endings)).join(""));
  return assertAgreement(urls, "to_tsvector('english', a)", words);
}

const LANGUAGES = {
  french: [
    "contin aim jou naï chev pay aigu l'éco le",
    "e s ement ation ité if euse aient iss ant ère ë aux",
  ],
  german: ["haus schön bau groß kenntnis der für", "e en er ung keit heit lich ig st s isch em"],
  portuguese: ["bo químic naç pragu cri não que", "a ão ões mente idade iva eira ar ia s ê logia"],
  russian: ["важн чита ёлк пол running the и на", "ая вши сь ость ейш ий ть ем ами ь н ю"],
  spanish: ["chic hac constru lleg tor de más", "a iéndo la mente idad ación yendo ues os ar é ía"],
  swedish: ["klok jakt hop frisk löst och på", "a are het en erna s lig t fullt ande dd"],
};

function compareOtherLanguages(urls: string[]): Promise<void> {
  const cases = Object.entries(LANGUAGES).flatMap(([language, [roots, endings]]) => {
    const word = () =>
      pick(roots!.split(" ")) + many(below(4), () => pick(endings!.split(" "))).join("");
    return Array.from({ length: CASES / 4 }, () => [language, many(8, word).join(" ")] as const);
  });
  return assertAgreement(
    urls,
    "to_tsvector(a::regconfig, b), ts_lexize((a || '_stem')::regdictionary, 'Häuser'), (a || '_stem')::regdictionary",
    cases.map(([language]) => language),
    cases.map(([, text]) => text),
  );
}

function compareMatchesAndRanks(urls: string[]): Promise<void> {
  const args = "to_tsvector(a) || setweight(to_tsvector(left(a, 9)), 'A'), to_tsquery(b)";
  return assertAgreement(
    urls,
    `to_tsquery(b), ts_match_vq(${args}), ts_rank(${args}, length(a)), ts_rank_cd(${args}, length(a))`,
    many(CASES, () => document(below(12))),
    many(CASES, () => query(below(4))),
  );
}

function compareHeadlines(urls: string[]): Promise<void> {
  return assertAgreement(
    urls,
    `ts_headline(a, b::tsquery), rtrim(ts_headline(a, b::tsquery, 'MaxWords=6, MinWords=3, StartSel="["')),
     ts_headline(a, b::tsquery, 'MaxFragments=2, MaxWords=5, MinWords=2')`,
    many(CASES, () => document(below(40))),
    many(CASES, () => pick(["cat", "cat & dog", "fox | jump", "cat <-> dog", "none"])),
  );
}

async function majorVersionOf(url: string): Promise<number> {
  await using connection = await PostgresConnection.connect(url);
  const { rows } = await connection.query<{ server_version: string }>("SHOW server_version");
  return parseInt(rows[0]!.server_version);
}

postgresTest(
  "stems, stop words, matches, ranks and headlines are PostgreSQL's (seeded)",
  async () => {
    const url = await cluster.createDatabase();
    await using engine = await openEngine(import.meta.dirname!, await majorVersionOf(url));
    const urls = [engine.url, url];

    for (const seed of drawSeeds(1)) {
      below = randomIntegers(seed);
      await compareEnglishStems(urls);
      await compareOtherLanguages(urls);
      await compareMatchesAndRanks(urls);
      await compareHeadlines(urls);
    }
  },
);

Deno.test("no configuration or dictionary has the OID of a system view or of its types", () => {
  const first = Math.min(...Object.values(VIEW_OIDS).filter((oid) => oid > 13_163));
  assertEquals([...BUILTIN_SEARCH_OBJECTS.keys()].filter((oid) => oid >= first), []);
});

Deno.test("a generated tsvector column with a GIN index is searched", async () => {
  await using db = await Engine.open();
  await db.query(`CREATE TABLE posts (body text,
    search tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED)`);
  await db.query("CREATE INDEX ON posts USING gin (search)");
  await db.query("INSERT INTO posts VALUES ('Running dogs'), ('The dog runs'), ('Cats run')");
  const sql = "SELECT body FROM posts WHERE search @@ websearch_to_tsquery($1)";
  assertEquals((await db.query(sql, ['dog -"run dog"'])).rows, [{ body: "The dog runs" }]);
  await assertRejects(
    () => db.query("SELECT to_tsvector('tamil', 'word')"),
    SqlError,
    "not supported",
  );
  await assertRejects(() => db.query(sql, ["-".repeat(5_000)]), SqlError, "stack depth");
});
