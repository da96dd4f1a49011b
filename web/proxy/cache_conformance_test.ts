/** http-tests/cache-tests, unmodified: its server behind the caching proxy, its client before it. */
import { assertEquals } from "@std/assert";
import { join, resolve, toFileUrl } from "@std/path";
import { SUITES } from "../../_internal/testing/suites.ts";
import { startRig } from "./_test_rig.ts";

const SUITE = resolve(SUITES, "cache-tests");
const isMissing = await Deno.stat(SUITE).then(() => false, () => true);
/** The suite's server has no setting for its address, and would listen on all. */
const ON_LOOPBACK = `data:text/javascript,import { Server } from "node:net";
  const { listen } = Server.prototype;
  Server.prototype.listen = function (port) { return listen.call(this, port, "127.0.0.1"); };`;

/** `docs/reference/conformance.md` has the reasons. */
const NOT_PASSED = {
  required: ["headers-store-Set-Cookie", "headers-store-Transfer-Encoding"],
  optimal: [
    "method-POST",
    "vary-normalise-lang-order",
    "vary-normalise-lang-select",
    "vary-normalise-space",
    "conditional-lm-fresh-no-lm",
    "partial-store-partial-reuse-partial",
    "partial-store-partial-reuse-partial-byterange",
    "partial-store-partial-reuse-partial-absent",
    "partial-store-partial-reuse-partial-suffix",
    "partial-store-partial-complete",
    "other-set-cookie",
    "interim-102",
  ],
};

interface Case {
  id: string;
  kind?: string;
  browser_only?: boolean;
}

async function runSuite(): Promise<Record<string, unknown>> {
  await using cleanup = new AsyncDisposableStack();
  const pidFile = cleanup.adopt(await Deno.makeTempFile(), (path) => Deno.remove(path));
  const node = (args: string[], env: Record<string, string>) =>
    new Deno.Command("node", { args, env, cwd: SUITE, stdout: "piped", stderr: "inherit" });
  const env = { npm_config_protocol: "http", npm_config_port: "0", npm_config_pidfile: pidFile };
  const server = cleanup.use(
    node(["--import", ON_LOOPBACK, "test-engine/server/server.mjs"], env).spawn(),
  );
  const output = cleanup.adopt(server.stdout.getReader(), (reader) => reader.cancel());
  const [url] = /http:\S+/.exec(new TextDecoder().decode((await output.read()).value))!;
  const rig = cleanup.use(
    await startRig({ upstreams: [url], cache: { heuristicFreshness: true } }),
  );
  const client = node(["test-engine/cli.mjs"], {
    npm_config_base: rig.server.url,
    npm_package_config_id: "",
  });
  return JSON.parse(new TextDecoder().decode((await client.output()).stdout));
}

Deno.test(`cache-tests${isMissing ? " (ignored: the suite is missing)" : ""}`, {
  ignore: isMissing,
}, async () => {
  const load = (path: string) => import(toFileUrl(join(SUITE, path)).href);
  const groups: { tests: Case[] }[] = (await load("tests/index.mjs")).default;
  const { determineTestResult, resultTypes } = await load("test-engine/lib/results.mjs");
  const results = await runSuite();
  const notPassed = (kind: string): string[] => {
    const ids = groups.flatMap(({ tests }) => tests)
      .filter((each) => !each.browser_only && (each.kind ?? "required") === kind).map(({ id }) =>
        id
      );
    const failed = ids.filter((id) =>
      determineTestResult(groups, id, results) !== resultTypes.pass
    );
    console.log(`${kind}: ${ids.length - failed.length} of ${ids.length}`);
    for (const id of failed) console.log(`  ${id}: ${results[id]}`);
    return failed;
  };
  assertEquals({ required: notPassed("required"), optimal: notPassed("optimal") }, NOT_PASSED);
});
