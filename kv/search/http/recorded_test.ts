// @ts-nocheck: tests need no type annotations
/**
 * The scripts in `testdata/recorded/`. A line `METHOD /path body` is a request, in whose body " ⏎ " is a
 * line break. After `~ METHOD /path body`, a line `- text` is that request with the text in place of `…`.
 * Each is followed by `= response`, as OpenSearch gave it, or by `! response` where ours is known to differ.
 *
 * `GROUNDWORK_RECORD_OPENSEARCH` takes the URL of an OpenSearch whose data may be deleted, and writes
 * the responses anew.
 */
import { assertEquals } from "@std/assert";
import { setting } from "../../../_internal/testing/settings.ts";
import { Client, open } from "./_test_client.ts";

const RECORDER = setting("GROUNDWORK_RECORD_OPENSEARCH");
/** These have the scores and the names of OpenSearch 3. */
const OF_VERSION_3 = ["aggregations", "data_streams", "derived"];
const SCRIPTS = [
  ...OF_VERSION_3,
  "analysis",
  "indexes",
  "ingest",
  "nested_inclusion",
  "options",
  "painless",
  "rewrites",
  "searches",
  "writes",
];

/** The members that describe a server or a run, and not a result. */
const INCIDENTAL = /^(?:took|timed_out|_shards|_seq_no|_primary_term|max_score|_ingest)$/;

/** Returns the status, and of a success the body, with keys in order and fractions of five digits. */
async function outcomeOf(client: Client, request: string): Promise<string> {
  const [, line, text] = /^(\S+ \S+) ?(.*)$/.exec(request)!;
  const { status, body } = await client.send(
    line,
    text ? `${text.replaceAll(" ⏎ ", "\n")}\n` : undefined,
  );
  if (body.error) return `${status} error`;
  if (body.tokens) {
    return JSON.stringify(
      body.tokens.map((it) => `${it.token} ${it.start_offset}-${it.end_offset} ${it.position}`),
    );
  }
  const json = JSON.stringify(body, (key, value) => {
    if (INCIDENTAL.test(key) || (key === "_score" && value === null)) return undefined;
    if (key === "error") return true;
    if (typeof value === "number" && !Number.isInteger(value)) return Number(value.toPrecision(5));
    const isObject = value?.constructor === Object;
    return isObject
      ? Object.fromEntries(Object.keys(value).sort().map((k) => [k, value[k]]))
      : value;
  });
  return `${status} ${json}`;
}

for (const name of SCRIPTS) {
  Deno.test(`the recorded requests get OpenSearch's responses: ${name}`, async () => {
    const url = new URL(`testdata/recorded/${name}.txt`, import.meta.url);
    const lines = Deno.readTextFileSync(url).split("\n");
    await using ours = await open(OF_VERSION_3.includes(name) ? { version: 3 } : {});
    const theirs = RECORDER ? new Client(RECORDER) : undefined;
    await theirs?.ok("DELETE /_data_stream/*");
    await theirs?.ok("DELETE /_index_template/*");
    await theirs?.ok("DELETE /*");
    await theirs?.ok("PUT /_cluster/settings", {
      transient: { "script.max_compilations_rate": "10000/1m" },
    });
    const written: string[] = [];
    const wrong: string[] = [];
    let template = "";
    for (const [at, line] of lines.entries()) {
      if (/^[=!] /.test(line)) continue;
      written.push(line);
      if (line.startsWith("~ ")) template = line.slice(2);
      if (!/^(?:-|[A-Z]+) /.test(line)) continue;
      const request = line.startsWith("- ") ? template.replace("…", () => line.slice(2)) : line;
      const actual = await outcomeOf(ours, request);
      const expected = theirs ? await outcomeOf(theirs, request) : lines[at + 1].slice(2);
      const result = `${actual === expected ? "=" : "!"} ${expected}`;
      written.push(result);
      if (result !== lines[at + 1]) wrong.push(`${request}\n${lines[at + 1]}\ngot ${actual}`);
    }
    if (theirs) Deno.writeTextFileSync(url, written.join("\n"));
    else assertEquals(wrong, []);
  });
}
