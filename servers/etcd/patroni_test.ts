/** Patroni with two PostgreSQL servers on three `raft serve` processes, by the JSON gateway. It takes minutes. */
import { assertEquals } from "@std/assert";
import { dirname } from "@std/path";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { EtcdClient } from "./client.ts";
import { temporaryFolder } from "../../raft/testdata/cluster.ts";
import { pause, RAFT_COMMAND, spawn } from "../../raft/testdata/processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";

const [patroni, initdb] = [findProgram("patroni"), findProgram("initdb")];
const isRun = patroni !== undefined && initdb !== undefined && IS_SOAK;
const TTL_SECONDS = 20;

const freeAddress = () => `127.0.0.1:${freePort()}`;

function startPatroni(name: string, folder: string, hosts: string[]) {
  const [api, sql] = [freeAddress(), freeAddress()];
  const user = (username: string) => ({ username, password: "test" });
  Deno.writeTextFileSync(
    `${folder}/${name}.yml`,
    JSON.stringify({
      scope: "test",
      name,
      etcd3: { hosts },
      watchdog: { mode: "off" },
      restapi: { listen: api, connect_address: api },
      bootstrap: { dcs: { ttl: TTL_SECONDS, loop_wait: 2, retry_timeout: 8 }, initdb: ["no-sync"] },
      postgresql: {
        listen: sql,
        connect_address: sql,
        bin_dir: dirname(Deno.realPathSync(initdb!)),
        data_dir: `${folder}/${name}`,
        pgpass: `${folder}/${name}.pgpass`,
        authentication: { superuser: user("postgres"), replication: user("replicator") },
        parameters: { unix_socket_directories: folder },
      },
    }),
  );
  // PostgreSQL refuses to run as root.
  const unprivileged = Deno.uid() === 0
    ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
    : [];
  const process = spawn([...unprivileged, patroni!, `${folder}/${name}.yml`]);
  const stop = () => process[Symbol.asyncDispose]();
  const is = async (role: string) => {
    const response = await fetch(`http://${api}/${role}`);
    await response.body?.cancel();
    return response.ok;
  };
  return { is, stop, [Symbol.asyncDispose]: stop };
}

Deno.test(
  `Patroni keeps its primary through the loss of each node${
    isRun ? "" : " (ignored: needs GROUNDWORK_SOAK, Patroni and PostgreSQL)"
  }`,
  { ignore: !isRun },
  async () => {
    using folder = temporaryFolder();
    Deno.chmodSync(folder.path, 0o777);
    const hosts = [freeAddress(), freeAddress(), freeAddress()];
    const start = (i: number) =>
      spawn([
        ...RAFT_COMMAND,
        "serve",
        `--id=${i + 1}`,
        `--cluster=${hosts}`,
        `--data=${folder.path}/${i}`,
      ]);
    const nodes = [0, 1, 2].map(start);
    try {
      await using client = await EtcdClient.connect(hosts, { timeoutMs: 60_000 });
      await using first = startPatroni("first", folder.path, hosts);
      await eventually(() => first.is("primary"));
      await using second = startPatroni("second", folder.path, hosts);
      await eventually(() => second.is("replica"));
      const elected = await client.get("/service/test/leader");
      assertEquals(elected?.text(), "first");
      for (const i of [0, 1, 2]) {
        nodes[i]!.kill("SIGKILL");
        await nodes[i]!.status;
        for (let seconds = 0; seconds < TTL_SECONDS + 5; seconds++, await pause(1000)) {
          assertEquals([await first.is("primary"), await second.is("primary")], [true, false]);
        }
        assertEquals(await client.get("/service/test/leader"), elected);
        nodes[i] = start(i);
        await eventually(async () =>
          (await (await fetch(`http://${hosts[i]}/health`)).json()).health === "true"
        );
      }
      await first.stop();
      await eventually(() => second.is("primary"));
    } finally {
      for (const node of nodes) await node[Symbol.asyncDispose]();
    }
  },
);
