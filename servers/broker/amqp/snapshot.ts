/** A copy of a single broker's exchanges, queues and messages, and the return to it while clients stay connected. */
import type { Connection } from "./connection.ts";
import type { Core } from "./core.ts";
import { type Definition, keyOf } from "./definitions.ts";
import { type FieldTable, fingerprint } from "./fields.ts";
import type { Message } from "./message.ts";

export interface AmqpSnapshot {
  /** By key. */
  readonly definitions: ReadonlyMap<string, Definition>;
  /** By the key of their queue. */
  readonly messages: ReadonlyMap<string, readonly Message[]>;
}

const ORDER = { setting: -1, exchange: 0, queue: 1, binding: 2 };

/** Returns the exchange and the destination of a binding. */
function endsOf({ topology }: Core, one: Definition): Definition[] {
  if (one.kind !== "binding") return [];
  const host = topology.host(one.vhost);
  return [host.exchange(one.source), host[`${one.target}s`].get(one.destination)!];
}

/** A queue that the broker has named belongs to its client. */
function isPrivate(one: Definition): boolean {
  return one.kind === "queue" && (one.owner !== "" || one.name.startsWith("amq.gen-"));
}

/** Tells whether two declarations are the same, whenever and wherever they were made. */
function isAlike(a: Definition, b: Definition | undefined): boolean {
  const textOf = (one: Definition) => fingerprint({ ...one as FieldTable, id: "", run: "" });
  return b !== undefined && textOf(a) === textOf(b);
}

export function capture(core: Core): AmqpSnapshot {
  const shared = [...core.topology.definitions].filter(([, one]) =>
    !isPrivate(one) && !endsOf(core, one).some(isPrivate)
  );
  return {
    definitions: new Map(shared),
    messages: new Map(core.queues.locals().map(([one, queue]) => [keyOf(one), queue.messages()])),
  };
}

/** Returns what the snapshot lacks and the clients need: all that they use, and all that leads to it. */
function neededBy(connections: Connection[], core: Core, snapshot: AmqpSnapshot): Definition[] {
  const isNew = (one: Definition) => !snapshot.definitions.has(keyOf(one));
  const isUsed = (one: Definition, { used, user, host }: Connection) =>
    one.kind !== "setting" ? used.has(one) : one.section === "vhosts" && one.name === host.name ||
      /users|permissions/.test(one.section) && one.name === user;
  const needed = new Set(
    [...core.topology.definitions.values()]
      .filter((one) => isNew(one) && connections.some((connection) => isUsed(one, connection))),
  );
  for (const one of needed) {
    if (one.kind === "setting") continue;
    const { policy, operator } = one.kind === "binding"
      ? {}
      : core.topology.settings.policiesOf(one);
    const inbound = one.kind === "binding"
      ? endsOf(core, one)
      : core.topology.host(one.vhost).inbound.get(one.kind + one.name) ?? [];
    for (const other of [...inbound, policy, operator]) {
      if (other && isNew(other)) needed.add(other);
    }
  }
  return [...needed];
}

function remove(core: Core, one: Definition): Promise<void> {
  const { catalog } = core;
  if (one.kind === "setting") return catalog.change({ verb: "unset", definition: one });
  if (one.kind === "queue") return catalog.change({ ...one, verb: "deleteQueue" });
  if (one.kind === "binding") return catalog.change({ verb: "unbind", definition: one, owner: "" });
  return catalog.change({ ...one, verb: "deleteExchange", ifUnused: false });
}

/** Empties all queues, and leaves only the snapshot's declarations and those that the clients need. */
export async function clear(
  core: Core,
  connections: Connection[],
  snapshot: AmqpSnapshot,
): Promise<Definition[]> {
  // Publishers that a full disk has blocked go on now, and not after the reset.
  core.queues.sweep();
  await Promise.all(connections.map((connection) => connection.stored()));
  const needed = neededBy(connections, core, snapshot);
  const purges = core.queues.locals().map(([, queue]) => queue.clear());
  for (const connection of connections) connection.forgetDeliveries();
  await Promise.allSettled(purges);
  const stays = new Set(needed);
  const stale = [...core.topology.definitions]
    .filter(([key, one]) => !stays.has(one) && !isAlike(one, snapshot.definitions.get(key)))
    // A setting is replaced in one step, since a user's connections end with it.
    .filter(([key, one]) => one.kind !== "setting" || !snapshot.definitions.has(key));
  for (const [, one] of stale) await remove(core, one);
  return needed;
}

/** Declares what is missing, which includes an auto-delete exchange that has lost its last binding. */
export async function fill(
  core: Core,
  snapshot: AmqpSnapshot,
  needed: readonly Definition[],
): Promise<void> {
  const wanted = [...snapshot.definitions.values(), ...needed.filter((one) => !isPrivate(one))];
  await core.declareMissing(wanted.sort((a, b) => ORDER[a.kind] - ORDER[b.kind]));
  await Promise.all(
    core.queues.locals().flatMap(([one, queue]) =>
      (snapshot.messages.get(keyOf(one)) ?? [])
        .map((message) => new Promise((done) => queue.publish(message, done)))
    ),
  );
}
