/**
 * Searches a second over HTTP beside OpenSearch, on the descriptions of Debian's packages. It needs
 * `opensearch` and `wrk` in `PATH`. Each kind of search cycles through 2,000 pairs of words, and
 * returns the best ten with their documents. OpenSearch's cache of whole responses is turned off.
 */
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { Client } from "../../servers/elasticsearch/http/_test_client.ts";
import { startOpenSearch } from "../../servers/elasticsearch/http/_test_programs.ts";
import { type Description, readDescriptions, wordPairs } from "../_debian_descriptions.ts";
import { startSubject, type Subject } from "./_load.ts";
import { compare, OURS } from "./_rounds.ts";
import { isWanted } from "../_only.ts";

const PAIRS = 2_000, BATCH = 5_000;
/** Enough for the JIT compilers of both. */
const WARM_UP_SEARCHES = 20_000;
const MAPPINGS = {
  dynamic: false,
  properties: { section: { type: "keyword" }, summary: { type: "text" }, body: { type: "text" } },
};
const SEARCHES: Record<string, [areNeighbours: boolean, body: (text: string) => object]> = {
  "two words": [false, (text) => ({ query: { match: { body: text } } })],
  "phrase": [true, (text) => ({ query: { match_phrase: { body: text } } })],
  "two words and a facet": [false, (text) => ({
    query: { match: { body: text } },
    aggs: { sections: { terms: { field: "section" } } },
  })],
};

async function fill(port: number, documents: Description[]): Promise<void> {
  const client = new Client(`http://127.0.0.1:${port}`);
  const settings = { number_of_replicas: 0, refresh_interval: -1, "requests.cache.enable": false };
  await client.ok("PUT /packages", { mappings: MAPPINGS, settings });
  for (let start = 0; start < documents.length; start += BATCH) {
    const lines = documents.slice(start, start + BATCH).flatMap((
      one,
    ) => [{ index: { _id: one.id } }, one]);
    if ((await client.ok("POST /packages/_bulk", lines)).errors) {
      throw new Error("A write has failed");
    }
  }
  await client.ok("POST /packages/_forcemerge?max_num_segments=1");
  await client.ok("POST /packages/_refresh");
}

/** Makes a script for wrk that posts each body in turn. */
function scriptOf(bodies: object[]): string {
  return `local bodies, requests, at = {${
    bodies.map((body) => `[==[${JSON.stringify(body)}]==]`)
  }}, {}, 0
    init = function() for i, body in ipairs(bodies) do
      requests[i] = wrk.format("POST", nil, { ["Content-Type"] = "application/json" }, body) end end
    request = function() at = at % #requests + 1 return requests[at] end`;
}

async function load(port: number, script: string): Promise<number> {
  const args = [
    "-t1",
    "-c8",
    "-d1s",
    "--timeout=10s",
    "-s",
    script,
    `http://127.0.0.1:${port}/packages/_search`,
  ];
  const output = new TextDecoder().decode(
    (await new Deno.Command("wrk", { args }).output()).stdout,
  );
  if (/Non-2xx|Socket errors/.test(output)) throw new Error(`wrk met errors:\n${output}`);
  return Number(/(\d+) requests in/.exec(output)?.[1]);
}

async function run(documents: Description[]): Promise<void> {
  using folder = temporaryFolder();
  await using peer = await startOpenSearch();
  const ours = await startSubject("./_search_server.ts", `${folder.path}/data`);
  try {
    const theirs = { ...ours, port: Number(new URL(peer.url).port), pid: peer.pid };
    const subjects = new Map<string, Subject>([[OURS, ours], ["OpenSearch", theirs]]);
    for (const { port } of subjects.values()) await fill(port, documents);
    for (const [name, [areNeighbours, body]] of Object.entries(SEARCHES)) {
      if (!isWanted(`search over HTTP, ${name}`)) continue;
      const script = `${folder.path}/load.lua`, pairs = wordPairs(documents, PAIRS, areNeighbours);
      Deno.writeTextFileSync(script, scriptOf(pairs.map((pair) => body(pair.join(" ")))));
      for (const { port } of subjects.values()) {
        for (let count = 0; count < WARM_UP_SEARCHES;) count += await load(port, script);
      }
      await compare(
        `search over HTTP, ${name}`,
        "searches",
        subjects,
        (port) => load(port, script),
      );
    }
  } finally {
    await ours.stop();
  }
}

const documents = readDescriptions();
if (!findProgram("opensearch")) {
  console.error("The search load test is skipped: it needs opensearch");
} else if (documents) await run(documents);
