import { assert, assertEquals, assertLess, assertMatch } from "@std/assert";
import * as fs from "node:fs";
import { onSmallHeap } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { otherPorts, startNode } from "./_test_nodes.ts";
import { streamBackup } from "./cluster/backup.ts";
import { readNodeFile } from "./cluster/folder.ts";
import { TestMembers } from "./cluster/_test_members.ts";
import type { Peers } from "./contract.ts";
import { mergeLogs } from "./host/merge_logs.ts";
import { assignment, reaches, TestHosts } from "./host/_test_hosts.ts";
import { Platform } from "./mod.ts";

const SLOW = IS_SOAK ? undefined : "needs GROUNDWORK_SOAK: it starts many nodes";
const DAMAGES = [
  (path: string) => fs.rmSync(path),
  (path: string) => fs.truncateSync(path),
  (path: string) => fs.truncateSync(path, fs.statSync(path).size >> 1),
];

storeContract({
  name: "A node",
  fixtures: { folder: new URL("./testdata/folders/node/", import.meta.url), format: 2 },
  smallDiskMib: 256,
  async open(folder, log, purpose) {
    const started = await startNode({ folder, log, ...purpose === "fixture" && otherPorts() });
    const { member, node: { api } } = started;
    return {
      async put(name, value) {
        using files = temporaryFolder();
        fs.writeFileSync(`${files.path}/main`, "");
        const source = { kind: "folder", path: files.path } as const;
        await api.deploy([{ name, source, command: ["none"], replicas: 0, env: { value } }]);
      },
      get: (name) => api.releases(name).then(([last]) => last!.settings.env.value, () => undefined),
      isHealthy: async () => !(await api.status()).isStale,
      async readEverything() {
        for await (const _ of await streamBackup(member, readNodeFile(folder)!));
      },
      [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
    };
  },
  advice: /join with an empty folder, or restore a backup/,
  // What follows for a node without peers or a backup.
  repair: (folder) => fs.rmSync(folder, { recursive: true }),
  notApplicable: {
    "nothing gone for good": "it has no repair: a damaged member is replaced",
    "torn tail": "its only logs are etcd's and those of kv, which have this case",
    ...SLOW &&
      {
        "damage after close": SLOW,
        "damage after kill": SLOW,

        "bounded reads": SLOW,
      },
  },
});

ifAllowed.test("A node stays itself when node.json is deleted or cut", async () => {
  await using members = new TestMembers();
  const first = await members.open(), { folder, token } = first;
  await first.close();
  for (const damage of DAMAGES) {
    damage(`${folder}/node.json`);
    await using again = await members.open({ folder });
    assertEquals(again.token, token);
  }
});

ifAllowed.test("A replica whose record is deleted or cut is adopted, not started a second time", {
  ignore: Deno.build.os !== "linux",
}, async () => {
  await using hosts = new TestHosts();
  let host = await hosts.open();
  host.run(assignment("db-1", await hosts.store(host), { command: ["sleep", "60"], worker: true }));
  await reaches(host, "db-1", "ready");
  for (const damage of DAMAGES) {
    await host.close("leave");
    damage(`${hosts.folder.path}/one/replicas/db-1/replica.json`);
    host = await hosts.open();
    assertEquals(host.statuses.get("db-1")?.state, "ready");
  }
});

const LOGS = "The logs of a cluster are cut to the newest lines that fit a small heap (soak)";

ifAllowed.test(LOGS, () =>
  onSmallHeap(LOGS, 128, async () => {
    const count = 12_000, warnings: string[] = [];
    function* groups(): Generator<Uint8Array> {
      for (let timeMs = 1; timeMs <= count; timeMs++) {
        const lines = [{ timeMs, replica: "web-1", text: "x".repeat(16_000) }];
        const cursor = timeMs === count ? "end" : undefined;
        yield new TextEncoder().encode(`${JSON.stringify({ lines, warnings: [], cursor })}\n`);
      }
    }
    const fetch = () => Promise.resolve(new Response(ReadableStream.from(groups())));
    const peers: Peers = { name: "one", others: () => [], fetch, handle() {} };
    const query = { app: "web", tail: 100_000, follow: false };
    const lines = mergeLogs(peers, query, new AbortController().signal, (text) =>
      warnings.push(text));
    const times = await Array.fromAsync(lines, ({ timeMs }) =>
      timeMs);
    assertLess(100, times.length);
    assert(times.every((timeMs, index) =>
      timeMs === count - times.length + 1 + index
    ));
    assertMatch(warnings.join(), new RegExp(`^Only the last ${times.length} lines`));
  }));

ifAllowed.test("A cluster outlives a `log` and a `progress` that fail", async () => {
  let calls = 0;
  const fail = () => {
    calls++;
    return Promise.reject(new Error("The logger is down"));
  };
  await using platform = await Platform.start({ log: fail });
  assertLess(0, calls);
  calls = 0;
  await platform.drain("node-1", { progress: fail });
  assertEquals([calls, (await platform.status()).nodes[0]!.state], [2, "draining"]);
});
