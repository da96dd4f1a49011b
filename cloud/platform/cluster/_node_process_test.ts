import { assertEquals, assertRejects } from "@std/assert";
import process from "node:process";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { memoryFolder } from "../_test_stubs.ts";
import { PlatformError } from "../platform_error.ts";
import { readNodeFile } from "./folder.ts";
import { askToStop, detachNode, runNode, stopNode } from "./_node_process.ts";
import { localConnection } from "./connection.ts";
import { EtcdServer } from "../../../servers/etcd/server.ts";

ifAllowed.test("`runNode()` leaves the replicas after a failure, unless the node was removed or told to stop them", async () => {
  await using etcd = await EtcdServer.start({ port: 0 });
  const cases = [
    ["stop", "stop", "stop"],
    ["leave", "leave", "leave"],
    [new PlatformError("failed", "broken"), "leave", "broken"],
    [new PlatformError("unauthorized", "removed"), "stop", "removed"],
  ] as const;
  using folder = memoryFolder();
  for (const [end, replicas, outcome] of cases) {
    const closed: string[] = [], finished = new Promise<never>(() => {});
    const node = {
      httpUrl: "",
      finished,
      close: (how: string) => Promise.resolve(void closed.push(how)),
    };
    let asked: Promise<unknown> | undefined;
    const options = { folder: folder.path, port: 0, etcd: { urls: [etcd.url] } };
    const result = await runNode(options, () => Promise.resolve(node), () => {
      if (end instanceof Error) throw end;
      // The response may lose the race with the end of the node.
      asked = askToStop(
        localConnection(readNodeFile(folder.path)!),
        end,
        new AbortController().signal,
      ).catch(() => {});
    }).catch(({ message }) => message);
    await asked;
    assertEquals([closed, result], [[replicas], outcome]);
  }
  const report = await stopNode(folder.path, "stop", new AbortController().signal);
  assertEquals(report, "node-1 was not running.");
});

ifAllowed.test("`runNode()` follows signals, also during its start, and stops the replicas of an erased folder", async () => {
  await using etcd = await EtcdServer.start({ port: 0 });
  using folder = memoryFolder();
  const signal = (name: "SIGINT" | "SIGTERM") => () => process.listeners(name).at(-1)!(name);
  const options = { folder: folder.path, port: 0, etcd: { urls: [etcd.url] } };
  async function run(onReady: () => void, finished: Promise<"stopped"> = new Promise(() => {})) {
    let closed: string | undefined;
    const node = {
      httpUrl: "",
      finished,
      close: (how: string) => Promise.resolve(void (closed = how)),
    };
    await runNode(options, () => Promise.resolve(node), onReady).catch(() => {});
    return closed;
  }
  const remove = (...names: string[]) => () => {
    for (const name of names) Deno.removeSync(`${folder.path}/${name}`);
    signal("SIGTERM")();
  };
  assertEquals(await runNode(options, () => new Promise(signal("SIGINT")), () => {}), "stop");
  assertEquals(await run(() => {}, Promise.resolve("stopped")), "stop");
  assertEquals(await run(remove("node.lock")), "leave");
  assertEquals(await run(remove("node.lock", "node.json", "node.json.spare")), "stop");
});

ifAllowed.test("`detachNode()` says why a node's program cannot start (Deno)", async () => {
  using folder = memoryFolder();
  const { execPath } = Deno;
  using _restored = { [Symbol.dispose]: () => void Object.assign(Deno, { execPath }) };
  Object.assign(Deno, { execPath: () => `${folder.path}/missing` });

  const options = { folder: `${folder.path}/node` };
  await assertRejects(() => detachNode(options, new AbortController().signal), Error, "ENOENT");
});
