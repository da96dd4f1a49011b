/** `run` and a port that the project gives to Redis, but at which nothing listens. */
import { assertEquals } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { run } from "../stack/_test_cli.ts";
import { folderWith } from "./_test_folder.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;
const ignore = !isInstalled("node") || Deno.build.os === "windows";

const EXPECTS_REFUSAL = `
  const socket = require("node:net").connect(process.argv[2], "127.0.0.1");
  socket.on("connect", () => process.exit(1));
  socket.on("error", (error) => console.log(error.code));`;

/** Runs a test that expects a refusal at that port. */
async function runAtFreePort(flagsOf: (port: string) => string[]) {
  const port = String(freePort());
  using project = folderWith({
    ".git": "",
    ".env.ci": `CACHE_URL=redis://localhost:${port}\n`,
    "test.cjs": EXPECTS_REFUSAL,
  });

  const args = ["run", "redis", "--port", "0", ...flagsOf(port), "--", "node", "test.cjs", port];
  const { stdout, stderr } = await run(args, {}, ENTRY, project.path);
  return {
    printed: stdout.trim(),
    isExplained: stderr.includes(`refusal, add --allow-port ${port}`),
  };
}

ifAllowed.test("`run` answers Node.js at a known port that is free, and says how to stop that", {
  ignore,
}, async () => {
  assertEquals(await runAtFreePort(() => []), { printed: "", isExplained: true });
});

ifAllowed.test("`run --allow-port` leaves that port closed", { ignore }, async () => {
  const outcome = await runAtFreePort((port) => ["--allow-port", port]);
  assertEquals(outcome, { printed: "ECONNREFUSED", isExplained: false });
});
