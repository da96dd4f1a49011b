/** The thread of `startDenoKv()`. */
import { workerData } from "node:worker_threads";
import { dialSocket } from "../../../_internal/net/dial.ts";
import { KvConnectServer } from "../../../kv/connect/mod.ts";
import { Database, MemoryFileSystem } from "../../../kv/mod.ts";
import type { Backend } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
import { runThread } from "../../testing/thread.ts";
import { DENOKV, TEST_TOKEN, tokenOf } from "./definition.ts";

type Entries = [key: Uint8Array, value: Uint8Array][];

/** The counter of versionstamps sorts after all entries. A reset leaves it, so that no versionstamp comes twice. */
const COUNTER = new TextEncoder().encode("!deno!version");

await runThread<Entries>(DENOKV, {
  initialData: () => Promise.resolve([]),
  async start(data, clock) {
    const fileSystem = new MemoryFileSystem({ record: false });
    const database = await Database.open("denokv", { fileSystem });
    const puts = (entries: Entries) =>
      entries.map(([key, value]) => ({ type: "put", key, value } as const));
    await database.write(puts(data));
    const token = tokenOf(workerData.password ?? TEST_TOKEN);
    const server = await KvConnectServer.start({ port: 0, token, database, clock });
    return {
      connect: () => dialSocket({ hostname: HOSTNAME, port: server.port }),
      capture: () => Array.fromAsync(database.iterator()),
      restore: (entries) =>
        database.write([
          { type: "deleteRange", from: new Uint8Array(), to: COUNTER },
          ...puts(entries.slice(0, -1)),
        ]),
      setReadOnly(isReadOnly) {
        fileSystem.fail = isReadOnly
          ? ({ name }) => name === "append" ? "short" : undefined
          : undefined;
        return Promise.resolve();
      },
      close: () => server.close().then(() => database.close()),
    } satisfies Backend<Entries>;
  },
});
