/**
 * Copies of a server's state for its forks, as plain data. They are taken and applied beside the protocol,
 * so no password, user's rights or limit can refuse them.
 */
import { turn } from "../../_internal/event_loop.ts";
import { Client } from "./_client.ts";
import type { Db } from "./_db.ts";
import type { Engine } from "./_engine.ts";
import { ENGINES } from "./_engines.ts";
import type { HashValue } from "./data/hash.ts";
import { StreamValue } from "./data/values.ts";
import { dumpLibraries, dumpValue } from "./rdb/dump.ts";

/** Addresses and files, which no two servers can share. */
const OWN_PARAMETER = /^(?:port|bind|tls-port|dir|dbfilename|appendonly)$/;

/** The state that no snapshot has, and that a restart loses. */
export interface RedisRuntimeState {
  /** The values of CONFIG SET. */
  readonly parameters: readonly (readonly [name: string, value: string])[];
  /** Each user's name and rules. */
  readonly users: readonly (readonly string[])[];
  /** `isLoaded` tells those of SCRIPT LOAD, which are never evicted. */
  readonly scripts: readonly { readonly source: string; readonly isLoaded: boolean }[];
}

/** The keys and the functions of a server, as the commands that fill an empty one. */
export type RedisContents = readonly (readonly string[])[];

/** For each server, its latest contents and what tells whether they have changed. */
const latest = new WeakMap<Engine, { mark: string; contents: RedisContents }>();

/** Returns a server's state once no script is half done. */
async function settled(server: object): Promise<Engine> {
  const engine = ENGINES.get(server)!;
  while (engine.suspension.isActive) await turn();
  engine.now = engine.clock.now();
  return engine;
}

export function runtimeStateOf(server: object): RedisRuntimeState {
  const { config, acl, scripts } = ENGINES.get(server)!;
  const names = [...config.assigned].filter((name) => !OWN_PARAMETER.test(name));
  return {
    parameters: names.map((name) => [name, config.text(name)]),
    users: acl.all().map((user) => user.definition()),
    scripts: scripts.list(),
  };
}

/** Gives a server that has just started the state of another with the same options. */
export function applyRuntimeState(server: object, state: RedisRuntimeState): void {
  const engine = ENGINES.get(server)!;
  const { config, acl, scripts } = engine;
  for (const [name, value] of state.parameters) {
    config.set(name, value);
    config.assigned.add(name);
  }
  engine.applyConfig();
  for (const [name] of state.parameters) engine.host!.configChanged(name);

  const names = new Set(state.users.map(([name]) => name));
  for (const { name } of acl.all()) if (!names.has(name)) acl.delete(name);
  for (const [name, ...rules] of state.users) acl.set(name!, ["reset", ...rules]);

  for (const { source, isLoaded } of state.scripts) scripts.add(source, isLoaded);
}

/** Returns the same object for as long as nothing has changed. */
export async function contentsOf(server: object): Promise<RedisContents> {
  return presentContents(await settled(server));
}

/** Has SAVE and BGSAVE of a server without a folder hand its contents to a function. */
export function followSaves(server: object, keep: (contents: RedisContents) => void): void {
  const engine = ENGINES.get(server)!;
  engine.onSave = () => keep(presentContents(engine));
}

function presentContents(engine: Engine): RedisContents {
  // Expiry and eviction are not counted as changes, but leave fewer keys.
  const mark = [engine.dirty, ...engine.dbs.map(({ size }) => size)].join();
  const known = latest.get(engine);
  if (known?.mark === mark) return known.contents;

  const libraries = engine.functions.sources();
  const contents = libraries.length > 0 ? [["function", "restore", dumpLibraries(libraries)]] : [];
  for (const db of engine.dbs.filter(({ size }) => size > 0)) {
    contents.push(["select", String(db.index)]);
    for (const [at, key] of db.dict.keys.entries()) {
      const expiry = String(Math.max(db.expiry(key), 0));
      contents.push(["restore", key, expiry, dumpValue(db.dict.values[at]!), "absttl"]);
    }
  }
  latest.set(engine, { mark, contents });
  return contents;
}

/** Runs commands at once, as the replay of a file does, but so that clients and replicas see the changes. */
export async function runCommands(server: object, commands: RedisContents): Promise<void> {
  const engine = await settled(server);
  const client = new Client(engine, null);
  try {
    for (const words of commands) {
      const args = engine.commands.resolveStored([...words]);
      engine.dispatcher.call(client, engine.commands.lookup(args)!, args);
      if (client.errors > 0) throw new Error(`Redis has refused ${args.slice(0, 2).join(" ")}`);
    }
  } finally {
    engine.finish();
  }
}

function moveExpiries(db: Db, move: (at: number) => number): void {
  for (const key of db.expires.keys) db.setExpiry(key, move(db.expiry(key)));

  for (const key of db.expiringHashes.due(Infinity, Infinity)) {
    const hash = db.dict.get(key) as HashValue;
    const expiries = hash.expiries!;
    for (const field of expiries.due(Infinity, Infinity)) {
      expiries.set(field, move(expiries.get(field)!));
    }
    db.trackFields(key, hash);
  }
}

/**
 * Calls `setClock`, which returns how far it has gone back. Keys and fields keep their TTLs,
 * and the pending entries of streams their idle times.
 */
export async function setClockBack(server: object, setClock: () => number): Promise<void> {
  const engine = await settled(server);
  const backMs = setClock();
  engine.now = engine.clock.now();

  // What was overdue stays so, but a time that is not positive would mean no expiry at all.
  const move = (at: number) => Math.max(1, at - backMs);
  for (const db of engine.dbs) {
    moveExpiries(db, move);
    for (const value of db.dict.values) {
      if (value instanceof StreamValue) value.groups.forEach((group) => group.moveTimes(move));
    }
  }
  latest.delete(engine);
}
