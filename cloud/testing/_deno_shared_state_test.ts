// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs `deno info`.
import { assertEquals } from "@std/assert";
import { relative, resolve } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { readDenoCalls } from "./_deno_calls.ts";
import { findSharedState } from "./_deno_shared_state.ts";
import { folderWith } from "./_test_folder.ts";

const MOVES = 'Deno.chdir("/");';

const FILES = {
  "deno.json": JSON.stringify({ tasks: { direct: "cd direct && deno test" } }),
  "map.json": JSON.stringify({ imports: { moves: "./scripts/moves.js" } }),
  "scripts/moves.js": MOVES,
  "still/a_test.js": '// No Deno.chdir() here.\nimport "./missing.js";',
  "still/unused.js": MOVES,
  "still/node_modules/a/a.test.js": MOVES,
  "direct/deep/a.test.ts": MOVES,
  "lazy/__tests__/a.js": 'await import("../../scripts/moves.js");',
  "mapped/test.js": 'import "moves";',
  // Our server for HTTP/3 uses UDP, but only if a program asks for it.
  "clone/test.js": `import "${import.meta.resolve("../../web/http3/mod.ts")}";`,
};

ifAllowed.test("`findSharedState()` reads the test files that a call runs, and their imports", async () => {
  using folder = folderWith(FILES);
  const cases = {
    "test": "direct/deep/a.test.ts",
    "task direct": "direct/deep/a.test.ts",
    "test -A still": undefined,
    "test still/*_test.js": undefined,
    "test --filter still": "direct/deep/a.test.ts",
    "test still/unused.js": "still/unused.js",
    "test lazy": "scripts/moves.js",
    "test clone": undefined,
    "test mapped": undefined,
    "test --import-map map.json mapped": "scripts/moves.js",
    "test --config=map.json mapped": "scripts/moves.js",
  };

  for (const [line, expected] of Object.entries(cases)) {
    const { calls: [call] } = readDenoCalls([Deno.execPath(), ...line.split(" ")], folder.path);
    const found = await findSharedState(call, {});
    assertEquals(
      found?.split(" calls ")[0],
      expected && relative(".", resolve(folder.path, expected)),
      line,
    );
  }
});

ifAllowed.test("`findSharedState()` tells the state of the process from that of a file", async () => {
  // Each has the test file, a word of the reason, and a helper or a worker.
  const cases = [
    ["process.umask(0o77)", "umask"],
    ['Deno.env.set("TZ", "UTC")', "changes"],
    ["Deno.env.delete('https_proxy')", "changes"],
    ['process.env.PATH += ":bin"', "changes"],
    ['delete process.env["HOME"]', "changes"],
    ['import "./b.js"; withEnv({ TZ: "UTC" })', "may change", "Deno.env.set(name, value)"],
    ['Object.assign(process.env, { "TZ": "UTC" })', "may change"],
    ['new Worker(new URL("./b.js", import.meta.url))', "Worker", 'process.env.DONE = "1"'],
    ['import { env, loadEnvFile } from "node:process";', "loadEnvFile"],
    ["Deno.openKv()", "openKv"],
    ['Deno.openKv(Deno.env.get("KV_PATH"))', "openKv"],
    ["localStorage.clear()", "localStorage"],
    ['caches.open("a")', "Cache"],
    ['new BroadcastChannel("a")', "BroadcastChannel"],
    ['Deno.kill(Deno.pid, "SIGUSR1")', "signal"],
    ["Deno.dlopen(path, {})", "native"],
    ["Deno.listenDatagram(options)", "UDP"],
    ["import(`http://localhost:8000/${name}`)", "local server"],
    ['const url = "http://127.0.0.1:8000/" + name + ".js"; import(url)', "local server"],
    ['import { chdir as cd } from "node:process";', "chdir"],
    ['new Deno.Command("curl"); Deno.serve({ hostname, port: 8000 }, respond)', "child"],
    ['import "node:child_process"; import "./b.js";', "child", "export const PORT = 8000;"],
    ['Deno.createHttpClient({ proxy: { url: "http://localhost:3128" } })', "proxy"],
    ['headers.set("Location", "http://localhost:8000/")', "redirects"],
    ['new Deno.Command("psql"); connect({ port: 5432 }); Deno.serve({ port: 0 }, respond);'],
    ['Deno.serve({ port: 8000 }, respond); c.redirect("/login");'],
    [`Deno.env.set("NODE_ENV", "test"); Deno.env.set("DATABASE_PATH", "a"); Deno.env.set(name, value);
      Deno.env.get("HOME"); process.env.TZ === "UTC"; process.env["PATH"]; Deno.umask();
      process.loadEnvFile(); Deno.openKv(":memory:"); Deno.addSignalListener("SIGTERM", stop);`],
    ['new Worker(url); const url = Deno.env.get("DENO_KV_URL"); Deno.openKv(url);'],
  ];

  for (const [code, word, helper = ""] of cases) {
    using folder = folderWith({ "a_test.js": code, "b.js": helper });
    const { calls: [call] } = readDenoCalls([Deno.execPath(), "test"], folder.path);
    const found = await findSharedState(call, {});
    assertEquals(word && found?.includes(word) ? word : found, word, code);
  }
});
