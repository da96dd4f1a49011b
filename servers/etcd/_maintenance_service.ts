import { turnIfDue } from "../../_internal/event_loop.ts";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { type Backend, type ServiceMethods, throwEtcdError } from "./_backend.ts";
import { streamBackup } from "./_backup.ts";
import { etcdError } from "./_errors.ts";
import { membersWithFullDisks } from "./_leader_requests.ts";
import { type AnyMessage, ETCD_VERSION, NO_SPACE } from "./_messages.ts";
import { encodeVersion } from "./_records.ts";

const LIST_ALARMS = 0;

/** A checksum of all versions up to a revision, for comparing members. */
async function hashUpTo(backend: Backend, revision: number): Promise<AnyMessage> {
  const { store } = backend.state;
  store.checkRevision(revision);
  const response = {
    header: backend.header(),
    compactRevision: BigInt(store.compactRevision || -1),
    hash: 0,
  };
  using view = store.freeze();
  for (const version of view.versions) {
    if (revision > 0 && version.main > revision) break;
    const encoded = encodeVersion(store, version, backend.api);
    response.hash = crc32c(encoded, 0, encoded.length, response.hash);
    await turnIfDue(1 + (version.valueBytes >> 10));
  }
  return response;
}

function statusOf(backend: Backend): AnyMessage {
  const { id, term, leader, commit, applied, members } = backend.node.status();
  const size = BigInt(backend.state.store.sizeBytes);
  const alarms = backend.alarms().map(({ memberID, alarm }) =>
    `memberID:${memberID} alarm:${alarm === NO_SPACE ? "NOSPACE" : "CORRUPT"} `
  );
  return {
    header: backend.header(),
    version: ETCD_VERSION,
    dbSize: size,
    dbSizeInUse: size,
    leader: leader ?? 0n,
    raftIndex: BigInt(commit),
    raftTerm: BigInt(term),
    raftAppliedIndex: BigInt(applied),
    errors: leader === undefined ? ["etcdserver: no leader", ...alarms] : alarms,
    isLearner: members.learners.includes(id),
  };
}

export function maintenanceService(backend: Backend): ServiceMethods {
  const { state } = backend;
  return {
    unary: {
      async alarm(request, context) {
        if (request.action !== LIST_ALARMS) {
          state.auth.checkAdmin(context.user);
          return await backend.propose("alarm", request, context);
        }
        if (backend.node.diskError === undefined) await backend.synchronize(context);
        const known = backend.alarms();
        const elsewhere = (await membersWithFullDisks(backend))
          .filter((id) =>
            !known.some(({ memberID, alarm }) => memberID === id && alarm === NO_SPACE)
          )
          .map((memberID) => ({ memberID, alarm: NO_SPACE }));
        const alarms = [...known, ...elsewhere]
          .filter(({ alarm }) => [0, alarm].includes(request.alarm));
        return { header: backend.header(), alarms };
      },
      status: () => statusOf(backend),
      // Compacted space is free at once.
      defragment(_, { user }) {
        state.auth.checkAdmin(user);
        return { header: backend.header() };
      },
      async hash(_, { user }) {
        state.auth.checkAdmin(user);
        const { header, hash } = await hashUpTo(backend, 0);
        return { header, hash };
      },
      hashKV({ revision }, { user }) {
        state.auth.checkAdmin(user);
        return hashUpTo(backend, Number(revision));
      },
      async moveLeader({ targetID }, { user, signal }) {
        state.auth.checkAdmin(user);
        const { role, members } = backend.node.status();
        if (role !== "leader") throw etcdError("not leader");
        if (!members.voters.includes(targetID)) throw etcdError("bad leader transferee");
        await backend.node.transferLeadership(targetID, { signal }).catch(throwEtcdError);
        return { header: backend.header() };
      },
    },
    streaming: {
      async *snapshot(_, { user }) {
        state.auth.checkAdmin(user);
        const header = backend.header();
        for await (const piece of streamBackup(state, backend.api)) yield { header, ...piece };
      },
    },
  };
}
