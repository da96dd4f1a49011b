/** The `SENTINEL` command, for a replica set in this process. It reports the set's state and does no monitoring. */
import type { Engine } from "../_engine.ts";
import { type Caller, NO_KEYS } from "../commands/caller.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

/** The commands that a Sentinel shares with a server. */
const SHARED =
  ("acl auth client command hello info ping psubscribe publish punsubscribe quit reset " +
    "shutdown subscribe unsubscribe").split(" ");

/** A server that the Sentinel reports. */
export interface Watched {
  readonly server: { readonly hostname: string; readonly port: number };
  readonly engine: Engine;
  readonly isStopped: boolean;
}

/** The set that the Sentinel reports. */
export interface SentinelView {
  /** Its name, as a byte string. */
  readonly name: string;
  primary(): Watched;
  replicas(): Watched[];
  /** Starts a failover. */
  failover(): void;
}

function describe(client: Caller, view: SentinelView, node: Watched): void {
  const { server: { hostname, port }, engine, isStopped } = node;
  const primary = view.primary();
  const role = node === primary ? "master" : "slave";
  const fields = Object.entries({
    "name": node === primary ? view.name : `${hostname}:${port}`,
    "ip": hostname,
    port,
    "runid": engine.runId,
    "flags": isStopped ? `s_down,${role},disconnected` : role,
    "role-reported": role,
    ...node === primary
      ? { "num-slaves": view.replicas().length, "num-other-sentinels": 0, "quorum": 1 }
      : {
        "master-link-status": engine.replication.link?.state === "connected" ? "ok" : "err",
        "master-host": primary.server.hostname,
        "master-port": primary.server.port,
        "slave-priority": engine.config.number("replica-priority"),
        "slave-repl-offset": engine.followers.offset,
      },
  });
  client.map(fields.length);
  for (const [name, value] of fields) {
    client.bulk(name);
    client.bulk(String(value));
  }
}

function sentinel(view: SentinelView, client: Caller, args: string[]): void {
  const what = args[1]!.toLowerCase();
  const list = (nodes: Watched[]): void => {
    client.array(nodes.length);
    for (const node of nodes) describe(client, view, node);
  };
  if (what === "masters") return list([view.primary()]);
  if (what === "myid") return client.bulk(client.engine.runId);
  if (args.length !== 3) throw SYNTAX_ERROR;
  if (args[2] !== view.name) {
    if (what === "get-master-addr-by-name") return client.nullArray();
    throw new CommandError("ERR No such master with that name");
  }
  const { hostname, port } = view.primary().server;
  switch (what) {
    case "get-master-addr-by-name":
      return client.bulks([hostname, String(port)]);
    case "master":
      return describe(client, view, view.primary());
    case "replicas":
    case "slaves":
      return list(view.replicas());
    case "sentinels":
      return list([]);
    case "ckquorum":
      return client.simple("OK 1 usable Sentinels");
    case "failover":
      if (view.replicas().every(({ isStopped }) => isStopped)) {
        throw new CommandError("NOGOODSLAVE No suitable replica to promote");
      }
      view.failover();
      return client.ok();
  }
  throw new CommandError(`ERR unknown subcommand '${args[1]!.slice(0, 128)}' of SENTINEL`);
}

/** Turns a server into one that answers Sentinel's calls and holds no data. */
export function becomeSentinel({ commands }: Engine, view: SentinelView): void {
  const role = (client: Caller): void => {
    client.array(2);
    client.bulk("sentinel");
    client.bulks([view.name]);
  };
  commands.keepOnly(SHARED);
  commands.register<Caller>("server", [
    ["role", 1, "sltFd", NO_KEYS, role, "Role in replication"],
    ["sentinel", -2, "alt", NO_KEYS, (c, a) => sentinel(view, c, a), "State of the replica set"],
  ]);
}
