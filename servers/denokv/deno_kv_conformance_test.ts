/** Deno's `kv_test.ts` and denokv's `e2e.ts`, unmodified, each case on an empty database. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { fromFileUrl, join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findSuite } from "../../_internal/testing/suites.ts";
import { KvConnectServer } from "../kv_connect/mod.ts";
import { ShardedCluster } from "./mod.ts";

const suite = findSuite("deno_kv");
const options = { ignore: suite === undefined };
const reason = suite ? "" : " (ignored: the suite deno_kv is absent)";
/** The token that Deno's suite sets. */
const token = "a".repeat(32);
const CASES = 136 + 2;
/** Deno's client reports a server's refusal as an `Error`, not a `TypeError`, and refuses to enqueue. */
const FAILING = [
  ...["sum", "min", "max"].flatMap((type) =>
    ["db", "mutation"].map((place) => `atomic mutation type=${type} wrong type in ${place}`)
  ),
  "queue large delay",
];
const DENOKV_ASSERTIONS =
  "assert assert_equals assert_exists assert_false assert_match assert_not_equals assert_rejects assert_throws assertion_error";

async function runSuites(urls: string[]): Promise<void> {
  using folder = temporaryFolder();
  const aliases = [
    toFileUrl(join(suite!, "deno", "test_util.ts")).href,
    "@std/testing/types",
    ...DENOKV_ASSERTIONS.split(" ").map((name) =>
      `https://deno.land/std@0.208.0/assert/${name}.ts`
    ),
  ];
  const imports = Object.fromEntries([
    ["@deno/kv", "npm:@deno/kv@0.14.0"],
    ["@std/assert", import.meta.resolve("../../.ci/std/assert.ts")],
    ["@std/path", import.meta.resolve("@std/path")],
    ...aliases.map((name) => [name, import.meta.resolve("./testdata/suite_imports.ts")]),
  ]);
  const map = join(folder.path, "imports.json");
  Deno.writeTextFileSync(map, JSON.stringify({ imports }));
  const { stdout, stderr, success } = await new Deno.Command(Deno.execPath(), {
    args: [
      ...[
        "run",
        "--unstable-kv",
        "--no-config",
        "--no-lock",
        "-REW",
        "--allow-sys",
        "--allow-ffi",
        `--import-map=${map}`,
      ],
      `--allow-net=${urls.map((url) => new URL(url).host)}`,
      ...[fromFileUrl(import.meta.resolve("./testdata/run_suites.ts")), suite!, ...urls],
    ],
    cwd: folder.path,
    env: { DENO_NO_PACKAGE_JSON: "1" },
  }).output();
  assertEquals(success, true, new TextDecoder().decode(stderr));
  const results: [string, string | null][] = JSON.parse(new TextDecoder().decode(stdout));
  const failed = results.filter(([, error]) => error !== null);
  assertEquals([results.length, failed.map(([name]) => name)], [CASES, FAILING], failed.join("\n"));
}

Deno.test(`the suites of Deno KV pass against three nodes${reason}`, options, async () => {
  await using cluster = await ShardedCluster.start({ stores: 3, token });
  await using db = await cluster.connect();
  // Most cases use the keys ["a"] and ["b"], which then lie in different regions.
  for (let index = 0; index < CASES; index++) {
    await db.admin.split(new TextEncoder().encode(`!deno!!${index}!=\x02b`));
  }
  await runSuites(cluster.urls);
});

Deno.test(`the suites of Deno KV pass against a folder${reason}`, options, async () => {
  await using server = await KvConnectServer.start({ port: 0, password: token });
  await runSuites([server.url]);
});
