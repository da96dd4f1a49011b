// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests the import maps of a clone.
/** The entry files of release 0.5.0 that have moved still run by their released paths. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { run } from "../_programs.ts";
import { readConfig, ROOT } from "../_project.ts";

/** The released file of each export, and for a command line, a part of its help. */
const RELEASED = [
  ["cache/cli", "cache/cli.ts", "Run one peer of a distributed cache"],
  ["cache/redis", "cache/redis/mod.ts"],
  ["kv/connect", "kv/connect/mod.ts"],
  ["kv/logs", "kv/logs/mod.ts"],
  ["kv/logs/agent", "kv/logs/agent/mod.ts"],
  ["kv/logs/cli", "kv/logs/cli.ts", "groundwork loki"],
  ["kv/mail", "kv/mail/mod.ts"],
  ["kv/ml", "kv/ml/mod.ts"],
  ["kv/ml/cli", "kv/ml/cli.ts", "groundwork ml"],
  ["kv/s3", "kv/s3/mod.ts"],
  ["kv/search", "kv/search/mod.ts"],
  ["kv/search/cli", "kv/search/cli.ts", "groundwork elasticsearch"],
  ["kv/search/pages", "kv/search/pages/mod.ts"],
  ["kv/tsdb", "kv/tsdb/mod.ts"],
  ["kv/tsdb/cli", "kv/tsdb/cli.ts", "groundwork prometheus"],
  ["orm/engine", "orm/engine/mod.ts"],
  ["raft/broker", "raft/broker/mod.ts"],
  ["raft/broker/cli", "raft/broker/cli.ts", "groundwork broker"],
  ["raft/cli", "raft/cli.ts", "Run simulated clusters"],
  ["raft/client", "raft/etcd/client.ts"],
  ["raft/etcd", "raft/etcd/mod.ts"],
  ["raft/server", "raft/etcd/server.ts"],
  ["raft/sharded", "raft/sharded/mod.ts"],
  ["raft/sharded/cli", "raft/sharded/cli.ts", "groundwork denokv"],
  ["rpc/broker", "rpc/broker/mod.ts"],
  ["rpc/broker/cli", "rpc/broker/cli.ts", "groundwork broker"],
  ["rpc/broker/client", "rpc/broker/client/mod.ts"],
  ["rpc/broker/log", "rpc/broker/log/mod.ts"],
  ["rpc/broker/streams", "rpc/broker/streams/mod.ts"],
];

const MAP = `--import-map=${join(ROOT, "import_map.json")}`;
const OTHER_MAPS = [
  `--import-map=${join(ROOT, ".ci", "std_npm.json")}`,
  `--config=${join(ROOT, "deno.json")}`,
];

const urlOf = (path) => toFileUrl(join(ROOT, path)).href;

/** Runs Deno in a folder outside the clone. */
async function deno(...args) {
  using folder = temporaryFolder();
  return await run(folder.path, [Deno.execPath(), ...args]);
}

for (const [, path, help] of RELEASED) {
  Deno.test(`\`deno run\` starts ${path} by its released path`, async () => {
    const printed = await deno("run", "-A", MAP, join(ROOT, path), "--help");
    if (help === undefined) assertEquals(printed, "");
    else assertStringIncludes(printed, help);
  });
}

Deno.test("each map leads from a released path to the file of its export", async () => {
  const { exports } = readConfig();
  const expected = RELEASED.map(([name]) => urlOf(exports[`./${name}`]));
  const program = "for (const url of Deno.args) console.log(import.meta.resolve(url));";

  for (const map of [MAP, ...OTHER_MAPS]) {
    const printed = await deno("eval", map, program, ...RELEASED.map(([, path]) => urlOf(path)));
    assertEquals(printed.trimEnd().split("\n"), expected, map);
  }
});

Deno.test("each of the eight libraries has a command line at its released path", async () => {
  const { version } = readConfig();
  for (const name of ["parser", "web", "kv", "rpc", "raft", "cache", "orm", "git"]) {
    const printed = await deno("run", "-A", MAP, join(ROOT, name, "cli.ts"), "--version");
    assert(printed.includes(name === "git" ? "git version" : version), `${name}: ${printed}`);
  }
});

Deno.test("`orm/cli.ts` takes an option of `postgres` before that word", async () => {
  const words = ["--pg-version", "16", "sql", "shell", "--help"];
  const printed = await deno("run", "-A", MAP, join(ROOT, "orm/cli.ts"), ...words);
  assertStringIncludes(printed, "groundwork postgres shell");
});

Deno.test("`orm/cli.ts` does not load the server for an option of its own", async () => {
  // Under this flag, a late import needs a permission.
  const flags = ["--no-prompt", "--unstable-lazy-dynamic-imports", MAP];
  const printed = await deno("run", ...flags, join(ROOT, "orm/cli.ts"), "--version");
  assertStringIncludes(printed, readConfig().version);
});
