// @ts-nocheck: tests need no type annotations
/** What the stores on a `RaftNode` share in `lifeContract()`. */
import { assertEquals } from "@std/assert";
import { Members } from "../../_internal/testing/life/members.ts";
import { replaceMethods } from "../../_internal/testing/life/observe_files.ts";
import { DurableLogStore } from "../storage/log_store.ts";
import { MemoryNetwork, RealDisk } from "../mod.ts";

const SEGMENT_BYTES = 4_096;

function observeFile(disk, path, file) {
  const beginSync = disk.follow(path);
  return {
    close: () => file.close(),
    write(bytes, position) {
      disk.before("write", path);
      file.write(bytes, position);
    },
    truncate(size) {
      disk.before("write", path);
      file.truncate(size);
    },
    sync: (done) => file.sync(afterSync(beginSync(), done)),
  };
}

function afterSync(end, done) {
  return (error) => {
    end();
    done(error);
  };
}

/** Reports the operations of `RealDisk` that do not go through `RealFileSystem`. */
export function observeRaftDisk(disk) {
  return replaceMethods(RealDisk.prototype, (real) => ({
    create(path) {
      disk.before("create", path);
      return observeFile(disk, path, real.create.call(this, path));
    },
    open(path) {
      return observeFile(disk, path, real.open.call(this, path));
    },
    syncDirectory(path, done) {
      real.syncDirectory.call(this, path, afterSync(disk.follow(path)(), done));
    },
  }));
}

/** Gives small segments to the logs that are opened until the result is disposed of. */
export function useSmallSegments() {
  return replaceMethods(DurableLogStore, (real) => ({
    open: (options, ...rest) => real.open({ ...options, segmentBytes: SEGMENT_BYTES }, ...rest),
  }));
}

/** The options that name a member of a group, and its folder. */
export function placeOf(life, count, index) {
  const members = new Map(Array.from({ length: count }, (_, index) => [BigInt(index + 1), ""]));
  return { id: BigInt(index + 1), members, dataDir: `${life.folder}/${index}` };
}

/** `launch(options)` starts a member, which has its `RaftNode` as `node`. */
export async function openGroup(life, count, launch) {
  const network = new MemoryNetwork();
  const start = (index) =>
    launch({
      ...placeOf(life, count, index),
      transport: network.transport(BigInt(index + 1)),
      clock: life.clock,
      heartbeatMs: 20,
      electionMs: 60,
      snapshotEntries: life.seed % 2 === 0 ? 3 : 10,
    });

  using _segments = useSmallSegments();
  return await Members.open(count, start, ({ all }) => all[0].node.campaign());
}

export const REPLICAS = {
  count: 3,
  stop: (members, index) => members.stop(index),
  async start(members, index) {
    using _segments = useSmallSegments();
    await members.start(index);
  },
  lead: (members) =>
    members.retry(async ({ node }) => {
      await node.readIndex();
      const leader = members.all.find((other) => other.node.id === node.leader);
      await leader?.node.transferLeadership(node.id, { timeoutMs: 500 });
      assertEquals(node.leader, node.id);
    }),
};

export const LOG_WORK = {
  "removed snapshot": /^remove .*\.snap$/,
  "removed segment": /^remove .*\.wal$/,
};
