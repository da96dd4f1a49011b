/** The `SENTINEL` command. It reports the state of replica sets, which others keep up to date. */
import type { Engine } from "../_engine.ts";
import { type Caller, NO_KEYS } from "../commands/caller.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

/** The commands that a Sentinel shares with a server. */
const SHARED =
  ("acl auth client command hello info ping psubscribe publish punsubscribe quit reset " +
    "shutdown subscribe unsubscribe").split(" ");

/** A server that the Sentinel reports. */
export interface Watched {
  readonly hostname: string;
  readonly port: number;
  readonly runId: string;
  readonly isDown: boolean;
  /** For a replica: whether it is connected to its primary. */
  readonly isLinked: boolean;
  readonly priority: number;
  readonly offset: number;
}

/** A set that the Sentinel reports. */
export interface SentinelView {
  /** Its name, as a byte string. */
  readonly name: string;
  readonly quorum: number;
  /** The Sentinels that are running, and those that ever were, this one included. */
  readonly usableSentinels: number;
  readonly knownSentinels: number;
  /** Whether enough of them are running for a failover. */
  readonly hasQuorum: boolean;
  primary(): Watched;
  replicas(): Watched[];
  /** Starts a failover. */
  failover(): void;
}

function describe(client: Caller, view: SentinelView, node: Watched, isPrimary: boolean): void {
  const { hostname, port } = node;
  const primary = view.primary();
  const role = isPrimary ? "master" : "slave";
  const fields = Object.entries({
    "name": isPrimary ? view.name : `${hostname}:${port}`,
    "ip": hostname,
    port,
    "runid": node.runId,
    "flags": node.isDown ? `s_down,${role},disconnected` : role,
    "role-reported": role,
    ...isPrimary
      ? {
        "num-slaves": view.replicas().length,
        "num-other-sentinels": view.knownSentinels - 1,
        "quorum": view.quorum,
      }
      : {
        "master-link-status": node.isLinked ? "ok" : "err",
        "master-host": primary.hostname,
        "master-port": primary.port,
        "slave-priority": node.priority,
        "slave-repl-offset": node.offset,
      },
  });
  client.map(fields.length);
  for (const [name, value] of fields) {
    client.bulk(name);
    client.bulk(String(value));
  }
}

function sentinel(views: readonly SentinelView[], client: Caller, args: string[]): void {
  const what = args[1]!.toLowerCase();
  if (what === "masters") {
    client.array(views.length);
    return views.forEach((view) => describe(client, view, view.primary(), true));
  }
  if (what === "myid") return client.bulk(client.engine.runId);
  if (args.length !== 3) throw SYNTAX_ERROR;

  const view = views.find(({ name }) => name === args[2]);
  if (view === undefined) {
    if (what === "get-master-addr-by-name") return client.nullArray();
    throw new CommandError("ERR No such master with that name");
  }
  const { hostname, port } = view.primary();
  const replicas = view.replicas();
  switch (what) {
    case "get-master-addr-by-name":
      return client.bulks([hostname, String(port)]);
    case "master":
      return describe(client, view, view.primary(), true);
    case "replicas":
    case "slaves":
      client.array(replicas.length);
      return replicas.forEach((node) => describe(client, view, node, false));
    case "sentinels":
      return client.array(0);
    case "ckquorum":
      if (view.hasQuorum) return client.simple(`OK ${view.usableSentinels} usable Sentinels`);
      throw new CommandError(`NOQUORUM ${view.usableSentinels} usable Sentinels`);
    case "failover":
      if (replicas.every(({ isDown }) => isDown)) {
        throw new CommandError("NOGOODSLAVE No suitable replica to promote");
      }
      view.failover();
      return client.ok();
  }
  throw new CommandError(`ERR unknown subcommand '${args[1]!.slice(0, 128)}' of SENTINEL`);
}

/** Turns a server into one that answers Sentinel's calls and holds no data. */
export function becomeSentinel({ commands }: Engine, views: readonly SentinelView[]): void {
  const role = (client: Caller): void => {
    client.array(2);
    client.bulk("sentinel");
    client.bulks(views.map(({ name }) => name));
  };
  commands.keepOnly(SHARED);
  commands.register<Caller>("server", [
    ["role", 1, "sltFd", NO_KEYS, role, "Role in replication"],
    ["sentinel", -2, "alt", NO_KEYS, (c, a) => sentinel(views, c, a), "State of the replica set"],
  ]);
}

/** Tells a Sentinel's subscribers that a set has a new primary. */
export function announceSwitch(
  engine: Engine,
  name: string,
  from: Pick<Watched, "hostname" | "port">,
  to: Pick<Watched, "hostname" | "port">,
): void {
  const addresses = [from, to].map(({ hostname, port }) => `${hostname} ${port}`);
  engine.pubsub.publish("+switch-master", [name, ...addresses].join(" "));
  engine.finish();
}
