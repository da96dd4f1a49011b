/** The files of real etcd and ours: each reads the other's. Needs Debian's `etcd`, `etcdctl` and, for some, `etcd-dump-logs`. */
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { RealDisk } from "../disk.ts";
import { decodeConfChange } from "../conf_change.ts";
import { RaftNode } from "../node.ts";
import { etcdPath, RealEtcd } from "../testdata/real_etcd.ts";
import { MemoryNetwork } from "../transport.ts";
import { type WalContents, WriteAheadLog } from "../storage/wal.ts";

async function run(program: string, args: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Deno.Command(program, { args }).output();
  const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  assertEquals(code, 0, text);
  return text;
}

const etcdctl = findProgram("etcdctl");
const hasEtcd = etcdPath !== undefined && etcdctl !== undefined;

ifAllowed.test({
  name: `WriteAheadLog reads what etcd has written${hasEtcd ? "" : " (ignored: no etcd)"}`,
  ignore: !hasEtcd,
  async fn() {
    await using etcd = await RealEtcd.start();
    const key = "some key that can be found again";
    const put = ["--endpoints", etcd.endpoint, "--command-timeout", "30s", "put", key, "value"];
    assertEquals((await run(etcdctl!, put)).trim(), "OK");
    await etcd.stop();
    const contents = await new Promise<WalContents>((resolve, reject) => {
      const contents: WalContents = WriteAheadLog.open(
        new RealDisk(),
        `${etcd.dataDir}/member/wal`,
        2 ** 26,
        (error, log) => {
          log.close();
          if (error === undefined) resolve(contents);
          else reject(error);
        },
      );
    });
    const { entries, metadata, hardState } = contents;
    const first = decodeConfChange(entries[0]!);
    assertEquals(first.changes, [{ type: "ConfChangeAddNode", nodeId: metadata.memberId }]);
    assert(new TextDecoder().decode(first.context).includes(etcd.peerUrl));
    assertEquals(hardState!.commit, entries.at(-1)!.index);
    assert(new TextDecoder().decode(entries.at(-1)!.data).includes("can be found again"));
  },
});

const dump = setting("GROUNDWORK_ETCD_DUMP_LOGS") ?? findProgram("etcd-dump-logs");

ifAllowed.test({
  name: `etcd-dump-logs reads what a node has written${
    dump ? "" : " (ignored: no etcd-dump-logs)"
  }`,
  ignore: dump === undefined,
  async fn() {
    const dataDir = await Deno.makeTempDir();
    {
      await using node = await RaftNode.start({
        id: 0xabcn,
        clusterId: 0xdefn,
        members: new Map([[0xabcn, "localhost:2380"]]),
        transport: new MemoryNetwork().transport(0xabcn),
        dataDir,
        snapshotEntries: 40,
        stateMachine: {
          apply: (entries) => entries.map(() => 0),
          snapshot: () => new Uint8Array([123, 125]),
          restore() {},
        },
      });
      for (let i = 0; i < 60; i++) await node.propose(new TextEncoder().encode(`entry ${i}`));
    }
    const text = await run(dump!, [dataDir]);
    assert(text.includes("nodes=[abc]"), text);
    assert(text.includes("nodeID=abc clusterID=def term=1 commitIndex=62"), text);
    assert(/^lastIndex=62$/m.test(text), text);
    await Deno.remove(dataDir, { recursive: true });
  },
});
