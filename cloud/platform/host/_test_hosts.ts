/** Hosts that call each other in one process, for tests. */
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import type { Assignment, Driver, Handler, Host, LogQuery, ReplicaStatus } from "../contract.ts";
import { type Artifact, DEFAULT_SETTINGS, type ReleaseSettings } from "../spec.ts";
import { openHost } from "./host.ts";

export function reaches(
  host: Host,
  id: string,
  state: ReplicaStatus["state"],
  failures = 0,
): Promise<ReplicaStatus> {
  return until(() => {
    const status = host.statuses.get(id);
    if (status && status.failures > failures && failures === 0 && state === "ready") {
      throw new Error(`${id} ${status.reason}`);
    }
    return status?.state === state && status.failures >= failures ? status : undefined;
  });
}

export function assignment(
  id: string,
  artifact: Artifact,
  settings: Partial<ReleaseSettings>,
  rest: Partial<Assignment> = {},
): Assignment {
  return {
    id,
    name: id,
    app: id.replace(/-\d+$/, ""),
    release: 1,
    artifact,
    settings: { ...DEFAULT_SETTINGS, ...settings },
    secrets: [],
    isJob: false,
    timeoutMs: 60_000,
    ...rest,
  };
}

export async function linesOf(
  host: Host,
  app: string,
  query: Partial<LogQuery> = {},
): Promise<string[]> {
  const all = { app, tail: 100_000, follow: false, ...query };
  const lines = host.logs(all, new AbortController().signal, (text) => {
    throw new Error(text);
  });
  return (await Array.fromAsync(lines)).map(({ text }) => text);
}

export class TestHosts implements AsyncDisposable {
  readonly folder = temporaryFolder();
  readonly warnings: string[] = [];
  readonly #routes = new Map<string, Map<string, Handler>>();
  readonly #hosts: Host[] = [];

  async open(name = "one", driver: Driver = "process", parent = this.folder.path): Promise<Host> {
    const routes = new Map<string, Handler>();
    const host = await openHost({
      folder: `${parent}/${name}`,
      driver,
      host: "127.0.0.1",
      peers: {
        name,
        others: () => [...this.#routes.keys()].filter((other) => other !== name),
        handle: (prefix, handler) => void routes.set(prefix, handler),
        fetch: (node, path, init) => this.fetch(node, path, init),
      },
      variables: () => Promise.resolve({ DB_URL: "from the node", CACHE_URL: "from the node" }),
      onChange() {},
      log: ({ message }) => void this.warnings.push(message),
    });
    this.#routes.set(name, routes);
    this.#hosts.push(host);
    return host;
  }

  async fetch(node: string, path: string, init?: RequestInit): Promise<Response> {
    const handler = this.#routes.get(node)!.get(/^\/\w+\//.exec(path)![0])!;
    return await handler(new Request(`http://node${path}`, init));
  }

  /** Stores a folder with these files. */
  store(host: Host, files: Record<string, string> = { "note": "original" }): Promise<Artifact> {
    const path = Deno.makeTempDirSync({ dir: this.folder.path });
    for (const [name, text] of Object.entries(files)) {
      Deno.writeTextFileSync(`${path}/${name}`, text);
    }
    return host.store({ kind: "folder", path }, () => {}, new AbortController().signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.close("kill")));
    this.folder[Symbol.dispose]();
  }
}
