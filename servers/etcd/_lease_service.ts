import { type Backend, randomId, type ServiceMethods } from "./_backend.ts";
import { askLeader } from "./_leader_requests.ts";
import { fromText } from "./_mvcc_store.ts";

export function leaseService(backend: Backend): ServiceMethods {
  const { state } = backend;
  return {
    unary: {
      leaseGrant(request, context) {
        const ID = request.ID === 0n ? randomId() : request.ID;
        // A lease outlasts an election, as in etcd.
        const shortest = BigInt(Math.ceil(1.5 * backend.electionMs / 1000));
        const TTL = request.TTL < shortest ? shortest : request.TTL;
        return backend.propose("leaseGrant", { ID, TTL }, context);
      },
      leaseRevoke: (request, context) => backend.propose("leaseRevoke", request, context),
      async leaseTimeToLive({ ID, keys }, context) {
        const seconds = await askLeader(backend, "leaseTimeToLive", ID, context);
        await backend.synchronize(context);
        const lease = state.leases.get(ID);
        const header = backend.header();
        if (seconds < 0 || lease === undefined) return { header, ID, TTL: -1n };
        const names = keys ? [...lease.keys].sort().map(fromText) : [];
        for (const key of names) state.auth.checkRead(context.user, key);
        return {
          header,
          ID,
          TTL: BigInt(seconds),
          grantedTTL: BigInt(lease.ttl),
          keys: names,
        };
      },
      async leaseLeases(_, context) {
        await backend.synchronize(context);
        return { header: backend.header(), leases: [...state.leases.keys()].map((ID) => ({ ID })) };
      },
    },
    streaming: {
      async *leaseKeepAlive(requests, context) {
        for await (const { ID } of requests) {
          const seconds = await askLeader(backend, "renewLease", ID, context);
          yield { header: backend.header(), ID, TTL: BigInt(Math.max(seconds, 0)) };
        }
      },
    },
  };
}
