/**
 * The CPU time of the RealWorld example in this clone and in another, such as a release's.
 * Both run from their sources on Deno, against PostgreSQL. Needs Linux and wrk.
 *
 *     deno task script bench/web/realworld.ts OTHER_CLONE [--rounds=3]
 */
import { ROOT } from "../../.ci/_project.ts";
import { formatTable } from "../../_internal/cli/table.ts";
import { PostgresPool } from "../../orm/postgres/mod.ts";
import { inRounds, Program, readArguments, type Work } from "../service/_harness.ts";
import { startPostgres } from "../servers/postgres/servers.ts";

const WORKS = ["An article", "20 articles", "A new comment"];
const COSTS = [...WORKS.map((name) => `${name}, cold`), ...WORKS];
const ARTICLES = 20;
const REQUESTS = 1_000;

/** Registers a user with some articles, and returns the requests to measure. */
async function fill(program: Program): Promise<Work[]> {
  const headers: Record<string, string> = {};
  const post = async (path: string, value: unknown) =>
    await (await program.request({ path, headers, body: JSON.stringify(value) })).json();

  const user = { username: "ada", email: "ada@example.com", password: "a long password" };
  headers.authorization = `Token ${(await post("/api/users", { user })).user.token}`;

  let slug = "";
  for (let number = 1; number <= ARTICLES; number++) {
    const article = { title: `Tea ${number}`, description: "Green", body: "Hot", tagList: ["tea"] };
    slug = (await post("/api/articles", { article })).article.slug;
  }
  return [
    { path: `/api/articles/${slug}`, headers },
    { path: "/api/articles", headers },
    { path: `/api/articles/${slug}/comments`, headers, body: '{"comment":{"body":"Hi"}}' },
  ];
}

async function measure(clone: string): Promise<number[]> {
  await pool.script("DROP SCHEMA public CASCADE; CREATE SCHEMA public");
  const deno = [Deno.execPath(), "run", "-A", "--import-map=import_map.json"];
  await using program = new Program(clone, [...deno, "web/examples/realworld.ts", url]);

  const works = await fill(program);
  const costs: number[] = [];
  for (const work of [...works, ...works]) costs.push(await program.load(work, REQUESTS));
  return costs;
}

const { path, rounds } = readArguments("Name the folder of another clone");
await using database = await startPostgres();
const url = `postgres://postgres@127.0.0.1:${database.port}/postgres`;
await using pool = new PostgresPool(url);

const results = await inRounds(rounds, [ROOT, path], measure);
const rows = COSTS.map((name, at) => {
  const [here, there] = results.map((result) => result[at]) as [number, number];
  return [name, here.toFixed(0), there.toFixed(0), (there / here).toFixed(2)];
});
console.log(formatTable([["µs", "this clone", "the other", "other / this"], ...rows]));
