// @ts-nocheck: tests need no type annotations.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import { findProgram } from "../../_internal/testing/programs.ts";
import { projectWith } from "../compose/_test_project.ts";
import { testInNamespaces } from "../installed/_test_namespaces.ts";
import { run, StartedStack } from "../stack/_test_cli.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { askLsof } from "./open_ports.ts";

/** Compares an output with all sockets that listen in the namespace, and returns their number. */
function assertAllListed(output) {
  const open = new Set(
    execFileSync("ss", ["-ltnH"], { encoding: "utf8" }).match(/(?<=:)\d+(?= )/g),
  );
  const listed = new Set(output.match(/(?<=127\.0\.0\.1:|Other open ports:.* )\d+/g));
  assertEquals([...listed].sort(), [...open].sort(), output);
  return open.size;
}

/** Runs a stack while `visit` gets its output and its data folder. */
async function withStack(args, shell, visit) {
  using folder = folderWith({});
  const stack = new StartedStack(folder.path, args, shell);
  try {
    await stack.until(/stops everything/);
    await visit(stack.output, folder.path);
  } finally {
    stack.process.kill();
    await stack.end();
  }
}

testInNamespaces("Every open port is listed", async (t) => {
  await t.step("by `start`, and by `status` once Deno KV has started its nodes", async () => {
    await withStack(["denokv", "redis", "proxy", "console"], "", async (output, dataDir) => {
      assertAllListed(output);

      await (await fetch(/denokv +running +(\S+)/.exec(output)[1])).body?.cancel();
      const { stdout } = await run(["status", "--data", dataDir]);
      // Three services, the control port, and four nodes.
      assert(assertAllListed(stdout) >= 8, stdout);
    });
  });

  await t.step("by `up`", async () => {
    await using project = projectWith({
      "compose.yaml": `services:
        cache: { image: redis, ports: ["6380:6379", "6381:6379"] }
        queue: { image: "rabbitmq:4" }`,
    });
    assertAllListed(await project.ok("up -d"));
  });
});

testInNamespaces("The stack's broker runs on every address", async () => {
  const login = "export GROUNDWORK_PASSWORD=secret12";
  await withStack(["broker", "--host", "0.0.0.0"], login, async (output) => {
    const [, port] = /http:\S+:(\d+)/.exec(output);
    const headers = { authorization: `Basic ${btoa("admin:secret12")}` };
    const response = await fetch(`http://127.0.0.1:${port}/api/queues`, { headers });
    assertEquals(await response.json(), []);
  });
});

const ignore = !findProgram("lsof");
Deno.test(
  `\`askLsof()\` finds a listener${ignore ? " (needs lsof)" : ""}`,
  { ignore },
  async () => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    assert((await askLsof()).includes(listener.addr.port));
  },
);
