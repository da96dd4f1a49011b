// @ts-nocheck: tests need no type annotations
/**
 * Random searches against fingerprints of OpenSearch's responses. `testdata/random.txt` has a line for
 * each seed: its number, a hash of the hits and buckets without their fractions, and a weighted sum of
 * those. A line that starts with `!` is a known difference. To see a difference in full, give its seed to
 * `differential_e2e_test.ts`.
 *
 * `GROUNDWORK_RECORD_OPENSEARCH` takes the URL of an OpenSearch whose data may be deleted, and writes the
 * file anew. That is needed after each change to `_test_random.ts`.
 */
import { assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { IS_SOAK, setting } from "../../../_internal/testing/settings.ts";
import { Client, open } from "./_test_client.ts";
import { Generator, makeDocuments, MAPPINGS, OPENSEARCH_INDEX } from "./_test_random.ts";

const RECORDER = setting("GROUNDWORK_RECORD_OPENSEARCH");
const FILE = new URL("testdata/random.txt", import.meta.url);
const DOCUMENTS = makeDocuments(90);
const SEEDS = RECORDER || IS_SOAK ? 400 : 150;

/** Hits of about the same score may come in either order, so only their scores count. */
function fingerprintOf({ hits: { total, hits }, aggregations }): [hash: string, sum: number] {
  let sum = 0, count = 0;
  const essence = {
    total,
    hits: hits.map(({ _id, _score, sort }) => sort ? { _id, sort } : _score),
    aggregations,
  };
  const text = JSON.stringify(essence, (key, value) => {
    if (key === "meta") return undefined;
    if (typeof value === "number" && Math.abs(value) < 1e9) {
      sum += Math.asinh(value) * (1 + count++ % 7);
      return 0;
    }
    return value?.constructor === Object
      ? Object.fromEntries(Object.keys(value).sort().map((it) => [it, value[it]]))
      : value;
  });
  return [createHash("sha1").update(text).digest("hex").slice(0, 6), Number(sum.toFixed(4))];
}

async function fingerprintsOf(client: Client): Promise<[string, number][]> {
  const lines = Array.from({ length: SEEDS }, (_, seed) => [{}, new Generator(seed).search()])
    .flat();
  return (await client.ok("POST /random/_msearch", lines)).responses.map(fingerprintOf);
}

Deno.test("random searches have the hits, scores and buckets that OpenSearch gave", async () => {
  await using ours = await open();
  await ours.ok("PUT /random", { mappings: MAPPINGS });
  await ours.load("random", DOCUMENTS);
  const actual = await fingerprintsOf(ours);
  const lineOf = ([hash, sum]: [string, number], seed: number) => {
    const isSame = actual[seed][0] === hash && Math.abs(actual[seed][1] - sum) < 1e-3;
    return `${isSame ? "=" : "!"} ${seed} ${hash} ${sum}`;
  };
  if (RECORDER) {
    const theirs = new Client(RECORDER);
    await theirs.ok("DELETE /*");
    await theirs.ok("PUT /random", OPENSEARCH_INDEX);
    await theirs.load("random", DOCUMENTS);
    Deno.writeTextFileSync(FILE, `${(await fingerprintsOf(theirs)).map(lineOf).join("\n")}\n`);
  }
  const lines = Deno.readTextFileSync(FILE).split("\n", SEEDS);
  const wrong = lines.filter((line, seed) => {
    const [, , hash, sum] = line.split(" ");
    return lineOf([hash, Number(sum)], seed) !== line;
  });
  assertEquals([wrong, lines.length], [[], SEEDS]);
});
