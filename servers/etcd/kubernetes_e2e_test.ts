/** Needs `kube-apiserver` in `PATH`; conda-forge has it in `kubernetes-server`. */
import { assert, assertEquals } from "@std/assert";
import { generateKeyPairSync } from "node:crypto";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { ProcessCluster } from "../../raft/testdata/process_cluster.ts";
import { spawn } from "../../raft/testdata/processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const program = findProgram("kube-apiserver");
const obstacle = program === undefined
  ? "kube-apiserver is not in PATH"
  : IS_SOAK
  ? undefined
  : "only `deno task soak` runs it";
const MAPS = "/api/v1/namespaces/default/configmaps";
const STREAMING_LIST = `${MAPS}?labelSelector=app%3Dtest&watch=1&sendInitialEvents=true` +
  "&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";

interface Metadata {
  name: string;
  annotations?: Record<string, string>;
}

class ApiServer implements AsyncDisposable {
  readonly #port = freePort();
  readonly #folder: string;
  readonly #process: Deno.ChildProcess;
  #client: Deno.HttpClient | undefined;

  constructor({ folder: { path }, urls }: ProcessCluster) {
    this.#folder = path;
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    Deno.writeTextFileSync(`${path}/key`, `${privateKey.export({ type: "pkcs1", format: "pem" })}`);
    Deno.writeTextFileSync(`${path}/tokens`, "test,admin,1,system:masters\n");
    this.#process = spawn([
      program!,
      `--etcd-servers=${urls.join()}`,
      ...["--bind-address=127.0.0.1", `--secure-port=${this.#port}`, `--cert-dir=${path}`],
      ...["--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"],
      ...[`--token-auth-file=${path}/tokens`, "--service-cluster-ip-range=10.0.0.0/24"],
      ...[`--service-account-key-file=${path}/key`, "--service-account-issuer=test"],
      ...[`--service-account-signing-key-file=${path}/key`, "--feature-gates=WatchList=true"],
    ]);
  }

  fetch(path: string, body?: object): Promise<Response> {
    if (this.#client === undefined) {
      // The server writes a certificate and its authority, and then the key.
      Deno.statSync(`${this.#folder}/apiserver.key`);
      const caCerts = [Deno.readTextFileSync(`${this.#folder}/apiserver.crt`)];
      this.#client = Deno.createHttpClient({ caCerts });
    }
    return fetch(`https://127.0.0.1:${this.#port}${path}`, {
      client: this.#client,
      headers: { authorization: "Bearer test", "content-type": "application/json" },
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    });
  }

  async status(path: string, body?: object): Promise<number> {
    const response = await this.fetch(path, body);
    await response.arrayBuffer();
    return response.status;
  }

  /** Yields the name of each object that is added, and `END` for the end of the initial list. */
  async *streamList(): AsyncGenerator<string> {
    let rest = "";
    const response = await this.fetch(STREAMING_LIST);
    for await (const text of response.body!.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      for (const line of lines) {
        const { type, object }: { type: string; object: { metadata: Metadata } } = JSON.parse(line);
        assert(type === "ADDED" || type === "BOOKMARK", line);
        if (type === "ADDED") yield object.metadata.name;
        else if (object.metadata.annotations?.["k8s.io/initial-events-end"]) yield "END";
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#client?.close();
    this.#process.kill("SIGKILL");
    await this.#process.status;
  }
}

async function take(events: AsyncIterator<string>, count: number): Promise<string[]> {
  const taken: string[] = [];
  while (taken.length < count) taken.push((await events.next()).value);
  return taken;
}

ifAllowed.test(
  `kube-apiserver runs through the death of two leaders${
    obstacle ? ` (ignored: ${obstacle})` : ""
  }`,
  { ignore: obstacle !== undefined },
  async () => {
    await using cluster = new ProcessCluster();
    await cluster.start(0, 1, 2);
    await using api = new ApiServer(cluster);
    await eventually(async () => await api.status("/readyz") === 200);
    const names: string[] = [];
    const create = async (count: number) => {
      while (count-- > 0) {
        const name = `map-${1000 + names.length}`;
        const map = { metadata: { name, labels: { app: "test" } } };
        // An attempt that failed with the leader may have been committed.
        await eventually(async () => [201, 409].includes(await api.status(MAPS, map)));
        names.push(name);
      }
    };
    await create(20);
    const watch = api.streamList();
    assertEquals((await take(watch, 21)).sort(), ["END", ...names]);

    for (let round = 0; round < 2; round++) {
      const leader = await cluster.leader();
      const writing = create(50);
      const seen = await take(watch, 10);
      await cluster.kill(leader);
      await writing;
      assertEquals([...seen, ...await take(watch, 40)], names.slice(-50));

      const list = api.streamList();
      assertEquals((await take(list, names.length + 1)).sort(), ["END", ...names]);
      await list.return(undefined);
      const { items } = await (await api.fetch(`${MAPS}?labelSelector=app%3Dtest`)).json();
      assertEquals(items.map(({ metadata }: { metadata: Metadata }) => metadata.name), names);
      await cluster.start(leader);
    }
    await watch.return(undefined);
    await eventually(async () => await api.status("/readyz") === 200);
  },
);
