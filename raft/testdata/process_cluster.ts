/** Three members as processes of `raft etcd`. */
import { eventually } from "../../_internal/testing/until.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { temporaryFolder } from "./cluster.ts";
import { RAFT_COMMAND, spawn } from "./processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

const freeUrls = () => [0, 1, 2].map(() => `http://127.0.0.1:${freePort()}`);

export class ProcessCluster implements AsyncDisposable {
  readonly folder = temporaryFolder();
  readonly urls = freeUrls();
  readonly processes: (Deno.ChildProcess | undefined)[] = [];
  readonly #peers = freeUrls();

  /** The flags that say who a member is, which `etcdctl snapshot restore` takes too. */
  flagsOf(i: number): string[] {
    return [
      ...["--name", `m${i}`, "--data-dir", `${this.folder.path}/${i}`],
      ...["--initial-advertise-peer-urls", this.#peers[i]!],
      ...["--initial-cluster", this.#peers.map((peer, j) => `m${j}=${peer}`).join()],
    ];
  }

  /** Starts members, and waits until they are ready. */
  async start(...members: number[]): Promise<void> {
    for (const i of members) {
      this.processes[i] = spawn([
        ...[...RAFT_COMMAND, "etcd", ...this.flagsOf(i), "--listen-peer-urls", this.#peers[i]!],
        ...["--listen-client-urls", this.urls[i]!, "--advertise-client-urls", this.urls[i]!],
      ]);
    }
    for (const i of members) {
      await eventually(async () => {
        const response = await fetch(`${this.urls[i]}/readyz`);
        await response.body?.cancel();
        return response.ok;
      });
    }
  }

  async kill(i: number): Promise<void> {
    this.processes[i]?.kill("SIGKILL");
    await this.processes[i]?.status;
    this.processes[i] = undefined;
  }

  /** The number of the member that leads. */
  async leader(): Promise<number> {
    const { i } = await eventually(async () => {
      for (const [i, url] of this.urls.entries()) {
        if (this.processes[i] === undefined) continue;
        await using client = await EtcdClient.connect(url);
        const { header, leader } = await client.call("Maintenance", "status", {});
        if (header.memberId === leader) return { i };
      }
    });
    return i;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([0, 1, 2].map((i) => this.kill(i)));
    this.folder[Symbol.dispose]();
  }
}
