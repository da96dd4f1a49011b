// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { listAllowedHosts, readDenoCalls } from "./_deno_calls.ts";
import { folderWith } from "./_test_folder.ts";

const FILES = {
  "deno.json": JSON.stringify({
    tasks: {
      plain: "A=1 deno test -A",
      nested: "deno lint && deno task plain",
      followed: "deno test -A && deno coverage",
      dashes: "deno test -A -- --slow",
      piped: "deno test -A | cat",
      saved: "deno test -A > log",
      commented: "deno test -A # all",
      before: { dependencies: ["plain"], command: "echo Done" },
      "all:a": "deno test a",
      "all:b": "deno lint",
      managed: "npm test",
    },
    permissions: {
      default: { net: ["a:1"] },
      wide: { all: true },
      db: { net: { allow: ["b:2"] } },
    },
    test: { permissions: "db" },
  }),
  "package.json": JSON.stringify({ scripts: { test: "deno test -A" } }),
};

ifAllowed.test("`readDenoCalls()` knows which `deno test` gets a flag that is added to the command", () => {
  using folder = folderWith(FILES);
  // Each has the number of calls of `deno test`, and the number of those that get the flag.
  const cases = {
    "deno test -A": [1, 1],
    "npx -y deno@2.9.6 task plain": [1, 1],
    "timeout 60 deno task nested": [1, 1],
    "deno task test": [1, 1],
    "npm test": [1, 1],
    "deno task followed": [1, 0],
    "deno task dashes": [1, 0],
    "deno task plain -- --slow": [1, 0],
    "deno task piped": [1, 0],
    "deno task saved": [1, 0],
    "deno task commented": [1, 0],
    "deno task before": [1, 0],
    "deno task all:*": [1, 0],
    "deno task managed": [1, 0],
    "deno run test.ts": [0, 0],
    "echo deno test": [0, 0],
  };

  for (const [line, expected] of Object.entries(cases)) {
    const { calls, receivers } = readDenoCalls(line.split(" "), folder.path);
    const tests = calls.filter(({ subcommand }) => subcommand === "test");
    assertEquals([tests.length, receivers.length], expected, line);
  }
});

ifAllowed.test("`listAllowedHosts()` reads flags and sets of permissions", () => {
  using folder = folderWith(FILES);
  const cases = {
    "test": undefined,
    "test -A": undefined,
    "test -RN": undefined,
    "test --allow-net=a:1,b -N=c": ["a:1", "b", "c"],
    "test -P": ["b:2"],
    "test -P=wide": undefined,
    "run --permission-set main.ts": ["a:1"],
  };

  for (const [line, expected] of Object.entries(cases)) {
    const [call] = readDenoCalls(["deno", ...line.split(" ")], folder.path).calls;
    assertEquals(listAllowedHosts(call), expected, line);
  }
});
