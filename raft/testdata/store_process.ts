// @ts-nocheck: tests need no type annotations
/**
 * A member of a `ReplicatedStore` as a process. It takes calls as lines of JSON on its standard input,
 * `[number, method, ...arguments]`, and answers `[number, error, result]`. It ends with that input.
 */
import { writeFile } from "node:fs/promises";
import process from "node:process";
import { createInterface } from "node:readline";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { KvStateMachine, ReplicatedStore } from "../kv.ts";
import { restoreBackup } from "../mod.ts";
import { blobOf } from "./store_member.ts";

const PATIENT = { timeoutMs: 600_000 };
const TIMES = { keyEncoding: "number", valueEncoding: "number" };
const BLOBS = { keyEncoding: "number" };

/** Counts how often each write takes effect. */
function apply(tx, { number, blob }) {
  const times = tx.namespace("times", TIMES);
  times.put(number, (times.get(number) ?? 0) + 1);
  tx.namespace("blobs", BLOBS).put(number, blob);
}

function settingsOf({ id, members, ...rest }) {
  const addresses = Object.entries(members).map(([id, address]) => [BigInt(id), address]);
  return { id: BigInt(id), members: new Map(addresses), ...rest };
}

let store;

const METHODS = {
  async start(settings) {
    store = await ReplicatedStore.start({ ...settingsOf(settings), apply });
    // A member that stops ends the process, with its reason.
    store.node.finished.then();
  },
  /** Dies as by `kill -9` before one of the next changes to a folder. */
  dieAfter(count) {
    for (const name of ["create", "rename", "remove", "syncDirectory"]) {
      const real = RealFileSystem.prototype[name];
      RealFileSystem.prototype[name] = function (...args) {
        if (count-- === 0) process.kill(process.pid, "SIGKILL");
        return real.apply(this, args);
      };
    }
  },
  write: (number, sizeBytes) =>
    store.propose({ number, blob: blobOf(number, sizeBytes) }, { id: `write ${number};` }),
  writeWithoutId: (number) => store.propose({ number, blob: blobOf(number, 0) }, PATIENT),
  /** Lists some writes as `[number, times, checksum]`. */
  list: (gt, limit) =>
    store.read((tx) => {
      const blobs = tx.namespace("blobs", BLOBS);
      return [...tx.namespace("times", TIMES).iterator({ gt, limit })]
        .map(([number, times]) => [number, times, crc32c(blobs.get(number))]);
    }, PATIENT),
  change: (type, id, address) =>
    store.node.changeMembership([{ type, nodeId: BigInt(id), ...address && { address } }]),
  catchUp: () => store.node.readIndex(PATIENT),
  snapshot: async () => void await store.node.snapshot(PATIENT),
  backup: async (path) => await writeFile(path, await store.node.backup(PATIENT)),
  async restore(path, settings) {
    const stateMachine = new KvStateMachine({ apply });
    await restoreBackup({ path }, { ...settingsOf(settings), stateMachine });
  },
  residentBytes: () => process.memoryUsage.rss(),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [number, method, ...args] = JSON.parse(line);
  const answer = (...parts) => console.log(JSON.stringify([number, ...parts]));
  Promise.resolve().then(() => METHODS[method](...args))
    .then((result) => answer(null, result), (error) => answer(`${error.code}: ${error.message}`));
}
process.exit();
