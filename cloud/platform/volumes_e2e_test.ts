import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { startNode, type TestNode } from "./_test_nodes.ts";
import { loadBackup, readBackup, saveFile, streamBackup } from "./cluster/backup.ts";
import { readNodeFile } from "./cluster/folder.ts";

/** Waits until the replica runs or says why it does not. */
async function outcomeOn({ node }: TestNode): Promise<string> {
  let outcome = "";
  await until("an outcome", async () => {
    const { state, reason = "" } = (await node.api.status()).apps[0]!.replicas[0] ?? {};
    outcome = state === "ready" ? state : reason;
    return outcome !== "";
  });
  return outcome;
}

ifAllowed.test("No empty volume takes the place of one that was deleted, or that a restore lacks", {
  ignore: Deno.build.os === "windows",
}, async () => {
  using root = temporaryFolder();
  const [old, copy, backup] = [`${root.path}/old`, `${root.path}/copy`, `${root.path}/backup`];
  fs.mkdirSync(`${root.path}/app`);
  fs.writeFileSync(`${root.path}/app/main.sh`, "exec sleep 600");
  {
    await using first = await startNode({ folder: old });
    await first.node.api.deploy([{
      name: "db",
      source: { kind: "folder", path: `${root.path}/app` },
      command: ["sh", "main.sh"],
      worker: true,
      volumes: [{ name: "data", target: "data" }],
      settleMs: 0,
      monitorMs: 0,
    }]);
    fs.rmSync(`${old}/volumes/data`, { recursive: true });
    await saveFile(backup, await streamBackup(first.member, readNodeFile(old)!));
    await first.node.api.scale("db", 0);
    await assertRejects(() => first.node.api.run("db", ["true"]), Error, "data is missing");
    assertEquals(fs.readdirSync(`${old}/volumes`), []);
  }

  const { keys } = (await readBackup(backup)).header;
  const restore = (folder: string, name: string) =>
    startNode({
      folder,
      name,
      restore: { keys, load: (etcd, prefix) => loadBackup(backup, folder, etcd, prefix) },
    });
  {
    await using same = await restore(`${root.path}/same`, "node-1");
    assertMatch(await outcomeOn(same), /the volume data is missing from/);
  }
  {
    await using renamed = await restore(copy, "other");
    assertMatch(
      await outcomeOn(renamed),
      /the volume data is on node-1, which is not in the cluster/,
    );
  }
  fs.mkdirSync(`${copy}/volumes/data`, { recursive: true });
  await using supplied = await startNode({ folder: copy });
  await until("the replica", async () => await outcomeOn(supplied) === "ready");
  assertEquals((await supplied.node.api.status()).volumes, [{
    name: "data",
    node: "other",
    replica: "db-1",
  }]);
});
