/** Servers of one process on real ports, and what tests do with them. */
import { eventually } from "../../_internal/testing/until.ts";
import { EtcdClient, type EtcdClientOptions } from "../../servers/etcd/client.ts";
import { EtcdServer, type EtcdServerOptions } from "../../servers/etcd/mod.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export function connect(
  { port }: EtcdServer,
  options: EtcdClientOptions = {},
): Promise<EtcdClient> {
  return EtcdClient.connect(`127.0.0.1:${port}`, { timeoutMs: 60_000, ...options });
}

export async function withServer(
  options: EtcdServerOptions,
  run: (client: EtcdClient, server: EtcdServer) => Promise<void>,
): Promise<void> {
  await using server = await EtcdServer.start({ port: 0, auth: { bcryptCost: 4 }, ...options });
  await using client = await connect(server);
  await run(client, server);
}

/** Adds `root`, whose password is `r`, and enables authentication. */
export async function enableAuth({ member }: EtcdServer): Promise<void> {
  await member.call("Auth", "userAdd", { name: "root", password: "r" });
  await member.call("Auth", "userGrantRole", { user: "root", role: "root" });
  await member.call("Auth", "authEnable", {});
}

export function temporaryFolder(): { path: string } & Disposable {
  const path = Deno.makeTempDirSync();
  return { path, [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }) };
}

export class TestCluster implements AsyncDisposable {
  readonly servers: EtcdServer[] = [];
  readonly #ports = [freePort(), freePort(), freePort()];
  readonly #folder = temporaryFolder();
  #options!: (i: number) => EtcdServerOptions;

  static async start(options: (i: number) => EtcdServerOptions = () => ({})): Promise<TestCluster> {
    const cluster = new TestCluster();
    cluster.#options = options;
    await Promise.all([0, 1, 2].map((i) => cluster.restart(i)));
    // A poll is lost if it leaves while a connection is backing off.
    const { node } = cluster.servers[0]!.member;
    await eventually(() => {
      if (node.term === 0) node.campaign();
      return node.leader !== undefined;
    });
    await Promise.all(cluster.servers.map(({ member }) => member.published));
    return cluster;
  }

  get endpoints(): string[] {
    return this.#ports.map((port) => `127.0.0.1:${port}`);
  }

  dataDir(i: number): string {
    return `${this.#folder.path}/${i}`;
  }

  async restart(i: number): Promise<EtcdServer> {
    await this.servers[i]?.close();
    return this.servers[i] = await EtcdServer.start({
      id: BigInt(i + 1),
      port: this.#ports[i]!,
      members: new Map(this.endpoints.map((address, i) => [BigInt(i + 1), address])),
      dataDir: this.dataDir(i),
      // A busy machine must not cost the leader.
      electionMs: 500,
      ...this.#options(i),
    });
  }

  /** The leader, then the others. */
  async byRole(): Promise<[EtcdServer, EtcdServer, EtcdServer]> {
    const leader = await eventually(() =>
      this.servers.find((one) => one.status().role === "leader")
    );
    const [first, second] = this.servers.filter((one) => one !== leader);
    return [leader, first!, second!];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.close()));
    this.#folder[Symbol.dispose]();
  }
}
