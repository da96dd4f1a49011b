/** The commands of replication. */
import { systemClock } from "../../../_internal/time.ts";
import { integer } from "../commands/args.ts";
import { type Caller, type CommandRow, NO_KEYS } from "../commands/caller.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";
import type { PrimaryAddress } from "./primary_link.ts";

/** Refuses what would break a line of `INFO` or of redis.conf. */
function hostOf(text: string, what: string): string {
  if (/^[\w.:%-]{1,255}$/.test(text)) return text;
  throw new CommandError(`ERR ${what} is not an IP address or a host name`);
}

function promote({ engine }: Caller): void {
  if (engine.replication.link !== undefined && engine.host?.hasFolder === false) {
    engine.log("warning", "This server is now a primary, and saves nothing: it has no data folder");
  }
  engine.replication.promote();
}

function replicaOf(client: Caller, args: string[]): void {
  const { replication } = client.engine;
  if (replication.failoverState !== "no-failover") {
    throw new CommandError("ERR REPLICAOF not allowed while failing over.");
  }
  if (client.role !== "normal") {
    throw new CommandError("ERR Command is not valid when client is a replica.");
  }
  if (args[1]!.toLowerCase() === "no" && args[2]!.toLowerCase() === "one") {
    promote(client);
    return client.ok();
  }
  const port = parseInteger(args[2]!) ?? -1;
  if (port < 0 || port > 65_535) throw new CommandError("ERR Invalid master port");
  const hostname = hostOf(args[1]!, "The host of REPLICAOF");
  const current = replication.link?.address;
  if (current?.hostname.toLowerCase() === hostname.toLowerCase() && current.port === port) {
    return client.simple("OK Already connected to specified master");
  }
  replication.follow({ hostname, port });
  client.ok();
}

function sync(client: Caller, args: string[]): void {
  const { replication, followers } = client.engine;
  if (client.role !== "normal") return;
  const position = args.length > 1 ? { id: args[1]!, offset: integer(args[2]!) } : undefined;
  if (args[3]?.toLowerCase() === "failover") {
    if (replication.link === undefined) {
      throw new CommandError("ERR PSYNC FAILOVER can't be sent to a master.");
    }
    if (args[1] !== followers.history.id) {
      throw new CommandError("ERR PSYNC FAILOVER replid must match my replid.");
    }
    promote(client);
  }
  if (replication.failoverState !== "no-failover") {
    throw new CommandError("NOMASTERLINK Can't SYNC while failing over");
  }
  if (replication.link !== undefined && replication.link.state !== "connected") {
    throw new CommandError("NOMASTERLINK Can't SYNC while not connected with my master");
  }
  followers.add(client, position);
}

function replconf(client: Caller, args: string[]): void {
  const { replication, followers } = client.engine;
  if (args.length % 2 === 0) throw SYNTAX_ERROR;
  for (let i = 1; i < args.length; i += 2) {
    const name = args[i]!.toLowerCase();
    const value = args[i + 1]!;
    if (name === "getack") return replication.link?.requestAck();
    if (name === "ack") {
      const durable = args[i + 2]?.toLowerCase() === "fack" ? parseInteger(args[i + 3]!) : -1;
      followers.acknowledge(client, parseInteger(value) ?? 0, durable ?? -1);
      return replication.advance();
    }
    const announced = followers.announcedBy(client);
    if (name === "capa") announced.takesMark ||= value.toLowerCase() === "eof";
    else if (name === "listening-port") announced.port = integer(value);
    else if (name === "ip-address") announced.ip = hostOf(value, "REPLCONF ip-address");
    else if (name === "rdb-only") announced.isSnapshotOnly = integer(value) === 1;
  }
  client.ok();
}

function timeoutOf(text: string): number {
  if (!/^-?\d{1,19}$/.test(text) || BigInt(text) >= 2n ** 63n) {
    throw new CommandError("ERR timeout is not an integer or out of range");
  }
  const ms = Number(text);
  if (ms < 0) throw new CommandError("ERR timeout is negative");
  if (ms > Number.MAX_SAFE_INTEGER) throw new CommandError("ERR timeout is out of range");
  return ms;
}

function wait(client: Caller, args: string[]): void {
  const { replication, followers, isReplica } = client.engine;
  if (isReplica) throw new CommandError("ERR WAIT cannot be used with replica instances.");
  const wanted = integer(args[1]!);
  const { writtenOffset } = followers;
  // A replica that has yet to load its snapshot is online, but its stream is still held back.
  const count = (): number =>
    followers.count(({ held, offset }) => held === null && offset >= writtenOffset);
  const timeoutMs = timeoutOf(args[2]!);
  replication.wait(client, timeoutMs, () => count() >= wanted, () => client.int(count()));
}

function waitAof(client: Caller, args: string[]): void {
  const { replication, followers, effects, isReplica } = client.engine;
  const local = integer(args[1]!);
  if (local < 0 || local > 1) {
    throw new CommandError("ERR value is out of range, value must between 0 and 1");
  }
  const wanted = integer(args[2]!);
  if (wanted < 0) throw new CommandError("ERR value is out of range, must be positive");
  const timeoutMs = timeoutOf(args[3]!);
  if (isReplica) throw new CommandError("ERR WAITAOF cannot be used with replica instances.");
  if (local === 1 && effects.sink === null) {
    throw new CommandError(
      "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.",
    );
  }
  const isDurable = effects.sink?.makeDurable?.() ?? false;
  const { writtenOffset } = followers;
  const count = (): number => followers.count((each) => each.durableOffset >= writtenOffset);
  replication.wait(client, timeoutMs, () => count() >= wanted, () => {
    client.array(2);
    client.int(Number(isDurable));
    client.int(count());
  });
}

function role(client: Caller): void {
  const { replication: { link }, followers } = client.engine;
  if (link !== undefined) {
    client.array(5);
    client.bulk("slave");
    client.bulk(link.address.hostname);
    client.int(link.address.port);
    client.bulk(link.state);
    return client.int(link.state === "connected" ? followers.offset : -1);
  }
  const replicas = followers.list().filter(({ state }) => state === "online");
  client.array(3);
  client.bulk("master");
  client.int(followers.offset);
  client.array(replicas.length);
  for (const { ip, port, offset } of replicas) client.bulks([ip, String(port), String(offset)]);
}

/** The options of `FAILOVER [TO host port [FORCE]] [TIMEOUT milliseconds]`. */
interface FailoverOptions {
  target?: PrimaryAddress;
  timeoutMs?: number;
  force?: true;
}

function parseFailover(words: string[]): FailoverOptions {
  const options: FailoverOptions = {};
  const set = <Name extends keyof FailoverOptions>(
    name: Name,
    operandCount: number,
    parse: (...operands: string[]) => Required<FailoverOptions>[Name],
  ): void => {
    if (name in options || words.length < operandCount) throw SYNTAX_ERROR;
    options[name] = parse(...words.splice(0, operandCount));
  };

  while (words.length > 0) {
    const word = words.shift()!.toLowerCase();
    if (word === "to") set("target", 2, (hostname, port) => ({ hostname, port: integer(port) }));
    else if (word === "timeout") set("timeoutMs", 1, failoverTimeout);
    else if (word === "force") set("force", 0, () => true);
    else throw SYNTAX_ERROR;
  }
  return options;
}

function failoverTimeout(text: string): number {
  const ms = integer(text);
  if (ms <= 0) throw new CommandError("ERR FAILOVER timeout must be greater than 0");
  return ms;
}

/** Returns the reason why a failover cannot begin now, if there is one. */
function obstacleTo({ engine }: Caller, options: FailoverOptions): string | undefined {
  const { target, timeoutMs, force } = options;
  const replicas = engine.followers.list();
  if (engine.replication.failoverState !== "no-failover") return "already in progress";
  if (engine.isReplica) return "is not valid when server is a replica";
  if (replicas.length === 0) return "requires connected replicas";
  if (force && !(target && timeoutMs)) {
    return "with force option requires both a timeout and target HOST and IP";
  }
  if (target === undefined) return undefined;

  const chosen = replicas.find(({ ip, port }) => ip === target.hostname && port === target.port);
  if (chosen === undefined) return "target HOST and PORT is not a replica";
  return chosen.state === "online" ? undefined : "target replica is not online";
}

function abortFailover(client: Caller): void {
  const { replication } = client.engine;
  if (replication.failoverState === "no-failover") {
    throw new CommandError("ERR No failover in progress.");
  }
  replication.endFailover(false);
  client.ok();
}

function failover(client: Caller, args: string[]): void {
  if (args.length === 2 && args[1]!.toLowerCase() === "abort") return abortFailover(client);

  const options = parseFailover(args.slice(1));
  const obstacle = obstacleTo(client, options);
  if (obstacle !== undefined) throw new CommandError(`ERR FAILOVER ${obstacle}.`);

  const { target, timeoutMs = Infinity, force = false } = options;
  const deadlineMs = systemClock.monotonic() + timeoutMs;
  client.engine.replication.beginFailover({ target, deadlineMs, force });
  client.ok();
}

/** The table. */
export const REPLICATION_COMMANDS: readonly CommandRow[] = [
  ["role", 1, "sltFd", NO_KEYS, role, "Role in replication"],
  ["wait", 3, "", NO_KEYS, wait, "Waits until replicas have the writes so far"],
  ["waitaof", 4, "", NO_KEYS, waitAof, "Waits until append-only files have the writes so far"],
  ["sync", 1, "asx", NO_KEYS, sync, "Sends a snapshot, then every change"],
  ["psync", -3, "asx", NO_KEYS, sync, "Sends every change from an offset or from a snapshot"],
  ["replconf", -1, "asltB", NO_KEYS, replconf, "Configures a replica's connection"],
  ["replicaof", 3, "ast", NO_KEYS, replicaOf, "Follows a primary, or becomes one"],
  ["slaveof", 3, "ast", NO_KEYS, replicaOf, "Follows a primary, or becomes one"],
  ["failover", -1, "ast", NO_KEYS, failover, "Swaps roles with a replica"],
];
