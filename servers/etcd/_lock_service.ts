/**
 * Locks and elections: whoever has the oldest key under a name holds it. The keys go with leases, so they
 * vanish with whoever does not renew them.
 */
import { GrpcError, status } from "../../rpc/grpc/mod.ts";
import { NO_BYTES } from "../../raft/internal.ts";
import { type Backend, type Context, INTERNAL, randomId, type ServiceMethods } from "./_backend.ts";
import { etcdError } from "./_errors.ts";
import type { AnyMessage, KeyValue, RangeRequest } from "./_messages.ts";

const encoder = new TextEncoder();
/** For a caller that names no lease. */
const DEFAULT_TTL = 60n;

function prefixRange(name: Uint8Array, fields: Partial<RangeRequest>): RangeRequest {
  const key = new Uint8Array([...name, 47]);
  const rangeEnd = key.slice();
  rangeEnd[rangeEnd.length - 1] = 48; // what follows "/"
  return {
    key,
    rangeEnd,
    limit: 1n,
    revision: 0n,
    sortOrder: 1,
    sortTarget: 2,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0n,
    maxModRevision: 0n,
    minCreateRevision: 0n,
    maxCreateRevision: 0n,
    ...fields,
  };
}

class Queue {
  readonly #backend: Backend;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Puts a key behind the others, unless it is there, and waits until it is the first. */
  async enter(
    name: Uint8Array,
    lease: bigint,
    value: Uint8Array,
    context: Context,
  ): Promise<{ header: AnyMessage; kv: KeyValue }> {
    const backend = this.#backend;
    const ID = lease || randomId();
    if (lease === 0n) await backend.propose("leaseGrant", { ID, TTL: DEFAULT_TTL }, context);
    const key = new Uint8Array([...name, ...encoder.encode(`/${ID.toString(16)}`)]);
    const put = { requestPut: { key, value, lease: ID } };
    // A second call with the same lease keeps its place in the queue.
    const { responses } = await backend.propose("txn", {
      compare: [],
      success: [put, { requestRange: { key } }],
    }, context);
    const own: KeyValue = responses[1].responseRange.kvs[0];
    try {
      await this.#waitForTurn(name, own.createRevision, context);
    } catch (error) {
      // A caller that gave up must not get the lock later, unless it has called again meanwhile.
      await backend.propose("txn", {
        compare: [{ key, target: "MOD", result: "EQUAL", modRevision: own.modRevision }],
        success: [{ requestDeleteRange: { key } }],
      }, INTERNAL).catch(() => {});
      throw error;
    }
    const kv = backend.state.store.get(key);
    if (kv?.createRevision !== own.createRevision) throw etcdError("requested lease not found");
    return { header: backend.header(), kv };
  }

  /** Watches the key right before its own, so that a release wakes one. */
  async #waitForTurn(name: Uint8Array, own: bigint, { signal }: Context): Promise<void> {
    const { state, hub } = this.#backend;
    const before = prefixRange(name, { sortOrder: 2, maxCreateRevision: own - 1n });
    for (let previous; (previous = state.store.range(before).kvs[0]) !== undefined;) {
      if (previous.lease === 0n) {
        const key = JSON.stringify(new TextDecoder().decode(previous.key));
        throw new GrpcError(
          status.FAILED_PRECONDITION,
          `the key ${key} has no lease, and would hold this lock or election for ever; keep data under another prefix`,
        );
      }
      await hub.nextChange(previous.key, NO_BYTES, signal);
    }
  }

  first(name: Uint8Array, { user }: Context): KeyValue | undefined {
    const { store, auth } = this.#backend.state;
    const range = prefixRange(name, {});
    auth.checkRead(user, range.key, range.rangeEnd);
    const oldest = store.range(range).kvs[0];
    return oldest?.lease === 0n ? undefined : oldest;
  }
}

export function lockService(backend: Backend): ServiceMethods {
  const queue = new Queue(backend);
  return {
    unary: {
      async lock({ name, lease }, context) {
        const { header, kv } = await queue.enter(name, lease, new Uint8Array(), context);
        return { header, key: kv.key };
      },
      async unlock({ key }, context) {
        const { header } = await backend.propose("deleteRange", { key }, context);
        return { header };
      },
    },
  };
}

export function electionService(backend: Backend): ServiceMethods {
  const queue = new Queue(backend);
  const { hub } = backend;
  /** Changes a leader's key, if it is still that of the same leadership. */
  const whileLeading = (leader: AnyMessage, step: AnyMessage, context: Context) => {
    if (!leader?.key.length) throw new GrpcError(status.UNKNOWN, '"leader" field must be provided');
    return backend.propose("txn", {
      compare: [{ key: leader.key, target: "CREATE", result: "EQUAL", createRevision: leader.rev }],
      success: [step],
    }, context);
  };
  return {
    unary: {
      async campaign({ name, lease, value }, context) {
        const { header, kv } = await queue.enter(name, lease, value, context);
        const leader = { name, key: kv.key, rev: kv.createRevision, lease: kv.lease };
        return { header, leader };
      },
      async proclaim({ leader, value }, context) {
        const step = { requestPut: { key: leader?.key, value, lease: leader?.lease } };
        const { header, succeeded } = await whileLeading(leader, step, context);
        if (!succeeded) throw new GrpcError(status.UNKNOWN, "election: not leader");
        return { header };
      },
      async leader({ name }, context) {
        await backend.synchronize(context);
        const kv = queue.first(name, context);
        if (kv === undefined) throw new GrpcError(status.UNKNOWN, "election: no leader");
        return { header: backend.header(), kv };
      },
      async resign({ leader }, context) {
        const step = { requestDeleteRange: { key: leader?.key } };
        return { header: (await whileLeading(leader, step, context)).header };
      },
    },
    streaming: {
      async *observe(requests, context) {
        for await (const { name } of requests) {
          const { key, rangeEnd } = prefixRange(name, {});
          for (let last = 0n;;) {
            const kv = queue.first(name, context);
            if (kv === undefined || kv.modRevision === last) {
              await hub.nextChange(key, rangeEnd, context.signal);
            } else {
              last = kv.modRevision;
              yield { header: backend.header(), kv };
            }
          }
        }
      },
    },
  };
}
