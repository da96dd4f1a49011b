/** Runs only in the sandbox; see `released_e2e_test.ts`. */
import { assertEquals, assertMatch } from "@std/assert";
import { setting } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { makeRootfs } from "../container/_test_sandbox.ts";
import { type Machine, SANDBOX, startCluster } from "./_test_machines.ts";
import type { StatusReport } from "./api.ts";
import { CLI, releasedCli } from "./cluster/_test_commands.ts";
import { NODE_LEVEL } from "./control/state.ts";
import { writeTree } from "./manifest/_test_projects.ts";

const PROJECT = `${SANDBOX}/shop`;
const FILES = {
  "compose.yaml": `
name: prod
services:
  web:
    command: httpd -f -p 80 -h /www
    ports: ["\${PORT:-8001}:80"]
    depends_on: [db]
    deploy: { replicas: 3 }
    x-platform: { rootfs: root }
  db:
    command: sh -c 'echo $$INSTANCE >> /data/runs; exec httpd -f -p 5432 -h /data'
    expose: [5432]
    volumes: [data:/data]
    x-platform: { rootfs: root }
volumes: { data: }`,
  "staging.env": "PORT=8002",
  "root/www/cgi-bin/runs":
    "#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'; nslookup -type=a db | grep -A1 ^Name; wget -qO- db:5432/runs",
};

Deno.test("A rolling upgrade", async () => {
  const released = setting("GROUNDWORK_V0_1_0_BUILD_2")!;
  const { NODE_LEVEL: releasedLevel = 1 } = await import(
    `${released}/cloud/platform/control/state.ts`
  );
  // On a busy machine, a restart outlasts the default timeout, and the node's replicas would move.
  const machines = await startCluster(releasedCli(released), "--node-timeout=300");
  const [first] = machines as [Machine];
  await makeRootfs(`${PROJECT}/root`);
  writeTree(PROJECT, FILES);
  Deno.chmodSync(`${PROJECT}/root/www/cgi-bin/runs`, 0o755);
  await first.platform("apply", "-f", PROJECT);
  const staging = [
    "apply",
    "-f",
    PROJECT,
    "--project=staging",
    `--env-file=${PROJECT}/staging.env`,
  ];

  /** Returns what the replicas say of the database's address and of its runs. */
  async function answers(port: number): Promise<string[]> {
    const all = new Set<string>();
    for (const { host } of [...machines, ...machines, ...machines]) {
      all.add(await (await fetch(`http://${host}:${port}/cgi-bin/runs`)).text());
    }
    return [...all].sort();
  }
  async function layout(): Promise<unknown> {
    const { apps, volumes }: StatusReport = JSON.parse(await first.platform("status", "--json"));
    return [volumes, apps.map(({ name, release, replicas }) => [name, release, replicas])];
  }
  const before = [await answers(8_001), await layout()];
  assertMatch(`${before[0]}`, /^Name:\s+db\nAddress: \S+\ndb-1\n/);

  for (const machine of machines) {
    await machine.platform("stop", "--keep-replicas");
    machine.cli = CLI;
    await machine.platform("init");
    await eventually(async () => (await answers(8_001)).every((text) => text.endsWith("db-1\n")));
    assertEquals([await answers(8_001), await layout()], before, `after ${machine.name}`);
    if (machine === first && releasedLevel < NODE_LEVEL) {
      assertMatch((await first.attempt(staging)).err, /Upgrade or remove it first/);
    }
  }

  assertMatch(
    await first.platform("apply", "-f", PROJECT),
    /db stays at release 1[^]*web stays at release 1/,
  );
  assertEquals([await answers(8_001), await layout()], before);
  await first.platform(...staging);
  assertEquals(await answers(8_001), before[0]);
  for (const text of await answers(8_002)) assertMatch(text, /\nstaging-db-1\n$/);
  await first.platform("restart", "db");
  for (const text of await answers(8_001)) assertMatch(text, /\ndb-1\ndb-1\n$/);
});
