// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs Deno's own test runner.
import { freePort } from "../../../_internal/testing/free_port.ts";
import {
  composeWith,
  runDenoProject,
  withKit,
} from "../../../cloud/parallel/_test_deno_project.ts";
import { corrected } from "./releases.ts";

async function exitCodeOf(release, args, files) {
  const start = [...release.flags, release.fileOf("cli")];
  return (await runDenoProject({ args, files, start })).code;
}

corrected(
  "Under `run --parallel`, the files of `deno test` shared their data",
  { "0.5.0": 1, now: 0 },
  (release) => {
    const file = withKit(`Deno.test("is the first", async () => {
      same(await redis(Number(new URL(Deno.env.get("REDIS_URL")).port), "INCR n"), ":1");
    });`);
    const args = ["redis", "--parallel=2", "--", "deno", "test", "-NE"];
    return exitCodeOf(release, args, { "a_test.js": file, "b_test.js": file });
  },
);

corrected(
  "Under `run`, Deno did not reach our server at a service's usual port",
  { "0.5.0": 1, now: 0 },
  (release) => {
    const port = freePort();
    return exitCodeOf(release, ["redis", "--", "deno", "run", "-N", "a.js"], {
      "compose.yaml": composeWith({ "redis:7": [`${port}:6379`] }),
      "a.js": withKit(`same(await redis(${port}, "PING"), "+PONG");`),
    });
  },
);
