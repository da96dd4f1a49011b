import type { Replication } from "../log/replication.ts";

function refuse(reason: string): never {
  throw new TypeError(`Cannot use the broker's configs: ${reason}`);
}

/**
 * Returns the logs as Kafka's side sees them, with the id of `node.id` or `broker.id` for a single
 * broker. The logs and the queues keep their own id, so a folder opens under any.
 *
 * @throws {TypeError} If the two differ, or the broker has another id in its cluster.
 */
export function withNodeId(
  replication: Replication,
  configs: Readonly<Record<string, string>>,
): Replication {
  const given = [configs["node.id"], configs["broker.id"]].map(Number).filter((id) => id >= 0);
  const [id = replication.self] = given;
  if (given.some((other) => other !== id)) refuse("node.id and broker.id differ");
  if (id === replication.self) return replication;
  if (replication.members.length > 1) {
    refuse(`its node id is ${id}, but it is member ${replication.self} of its cluster`);
  }

  return {
    store: replication.store,
    self: id,
    members: [id],
    join: (name) => replication.join(name),
    remove: (name) => replication.remove(name),
    leader: (name) => replication.leader(name) === undefined ? undefined : id,
    writable: (name) => replication.writable(name),
    catchUp: (name) => replication.catchUp(name),
    onLeader: (listener) => replication.onLeader(listener),
    handle: (service, handler) => replication.handle(service, (request) => handler(request, id)),
    call: (_member, service, request) => replication.call(replication.self, service, request),
  };
}
