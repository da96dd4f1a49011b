/**
 * Service discovery on leases. An instance is the key `SERVICE/URL` with JSON in the form of etcd's gRPC naming:
 * `Addr` is the URL, and `Metadata` has the rest of the endpoint.
 */
import { defined } from "../../_internal/defined.ts";
import { sleep } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { Endpoint, Resolver } from "../../rpc/endpoint.ts";
import type { EtcdClient, KeyValue } from "./client.ts";
import { RaftError } from "../../raft/internal.ts";
import type { Lease } from "./lease.ts";

/** An instance that is registered until this is closed. */
export interface Registration extends AsyncDisposable {
  /** Removes the instance. */
  close(): Promise<void>;
}

const RETRY_MS = 500;

function prefixOf(service: string): string {
  if (typeof service === "string" && service !== "") return `${service}/`;
  throw new RaftError("invalid_argument", "A service needs a name");
}

export async function register(
  client: EtcdClient,
  service: string,
  { url, ...Metadata }: Endpoint,
  options: { ttlMs?: number; signal: AbortSignal },
): Promise<Registration> {
  if (typeof url !== "string" || url === "") {
    throw new RaftError("invalid_argument", "An endpoint needs a url");
  }
  const key = prefixOf(service) + url;
  const closed = new AbortController();
  const signal = AbortSignal.any([closed.signal, options.signal]);
  const announce = async (): Promise<Lease> => {
    const lease = await client.lease({ ...options, signal });
    try {
      await client.put(key, JSON.stringify({ Op: 0, Addr: url, Metadata }), { lease: lease.id });
      return lease;
    } catch (error) {
      await lease.close();
      throw error;
    }
  };
  let lease = await announce();
  const keeping = outsideTrace(async () => {
    for (; !signal.aborted; await sleep(RETRY_MS, { signal })) {
      if (lease.lost.aborted) lease = await announce().catch(() => lease);
    }
    await lease.close();
  });
  const close = () => {
    closed.abort();
    return keeping;
  };
  return { close, [Symbol.asyncDispose]: close };
}

/** The endpoint in a value; none where another program keeps something else under the prefix. */
function endpointsOf(kv: KeyValue): Endpoint[] {
  try {
    const { Addr: url, Metadata } = kv.json() as { Addr: unknown; Metadata?: Partial<Endpoint> };
    const { weight, zone, version, metadata } = Metadata ?? {};
    return typeof url === "string"
      ? [{ url, ...defined({ weight, zone, version, metadata }) }]
      : [];
  } catch {
    return [];
  }
}

export function resolver(client: EtcdClient, service: string): Required<Resolver> {
  const range = { prefix: prefixOf(service) };
  async function* follow(signal: AbortSignal): AsyncGenerator<Endpoint[]> {
    const { revision, results } = await client.transaction(
      { then: [{ type: "get", key: range }] },
      { signal },
    );
    const known = new Map(results[0]!.map((kv) => [kv.name, endpointsOf(kv)]));
    yield [...known.values()].flat();
    for await (const { type, kv } of client.watch(range, { revision: revision + 1n, signal })) {
      if (type === "put") known.set(kv.name, endpointsOf(kv));
      else known.delete(kv.name);
      yield [...known.values()].flat();
    }
  }
  return {
    resolve: async (signal) => (await client.list(range, { signal })).flatMap(endpointsOf),
    async *watch(signal) {
      for (;;) {
        try {
          return yield* follow(signal);
        } catch (error) {
          if (signal.aborted) return;
          if (!(error instanceof RaftError) || error.code !== "compacted") throw error;
        }
      }
    },
  };
}
