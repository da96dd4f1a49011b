// @ts-nocheck: tests need no type annotations
/** The cases of `testdata/api_cases.txt`, on one server and on three. */
import { assertEquals } from "@std/assert";
import { open, startCluster } from "./_test_client.ts";

const VARYING =
  /^(?:took|timed_out|_shards|_seq_no|_primary_term|max_score|_score|forced_refresh|shards_acknowledged|print_format)$/;

function readCases() {
  const text = Deno.readTextFileSync(new URL("./testdata/api_cases.txt", import.meta.url));
  return text.split("\n## ").slice(1).map((section) => ({
    name: section.slice(0, section.indexOf("\n")),
    steps: [...section.matchAll(/^([A-Z]+ \/\S*)(?: (.*))?(?:\n= (.*))?/gm)].map((
      [, line, body, expected = "null"],
    ) => ({
      line,
      body: body && `${body.replaceAll(" ⏎ ", "\n")}\n`,
      expected: JSON.parse(expected),
    })),
  }));
}

/** Leaves out of a response what differs between servers. */
function comparable({ status, body }): unknown {
  if (body.error) return [status, body.error.root_cause[0].type];
  return [
    status,
    JSON.parse(JSON.stringify(body, (key, value) => VARYING.test(key) ? undefined : value)),
  ];
}

for (const { name, steps } of readCases()) {
  Deno.test(`the API responds as OpenSearch does: ${name}`, async () => {
    await using single = await open();
    await using cluster = await startCluster(3);
    for (const api of name === "on one server" ? [single] : [single, cluster.clients[1]]) {
      for (const { line, body, expected } of steps) {
        assertEquals(comparable(await api.send(line, body)), expected, `${line} ${body}`);
      }
    }
  });
}
