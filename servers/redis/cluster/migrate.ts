/**
 * `MIGRATE`, with or without cluster mode. Redis blocks until the target has answered; here the command is suspended
 * like a long script, so clients wait too while the event loop, and a target in the same process, go on.
 */
import { replicationTls } from "../_tls.ts";
import { integer } from "../commands/args.ts";
import type { Caller, CommandRow } from "../commands/caller.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";
import { dumpValue } from "../rdb/dump.ts";
import type { Exchange } from "./targets.ts";

/** The position of the first option. */
const OPTIONS_AT = 6;
const DEFAULT_TIMEOUT_MS = 1_000;
/** The number of arguments of each option but `KEYS`. */
const OPTION_ARITY = new Map([["copy", 0], ["replace", 0], ["auth", 1], ["auth2", 2]]);

interface Options {
  copy: boolean;
  replace: boolean;
  /** The positions of the credentials and of the keys. */
  login: number[];
  keys: number[];
}

function positions(first: number, end: number): number[] {
  return Array.from({ length: end - first }, (_, i) => first + i);
}

function optionsOf(args: readonly string[]): Options | undefined {
  const options: Options = { copy: false, replace: false, login: [], keys: [3] };
  for (let at = OPTIONS_AT; at < args.length; at++) {
    const word = args[at]!.toLowerCase();
    if (word === "keys") return { ...options, keys: positions(at + 1, args.length) };
    const arity = OPTION_ARITY.get(word);
    if (arity === undefined || at + arity >= args.length) return undefined;
    if (word === "copy" || word === "replace") options[word] = true;
    else options.login = positions(at + 1, at + 1 + arity);
    at += arity;
  }
  return options;
}

/** Deletes the keys that the target has taken, and replies. */
function finish(client: Caller, keys: readonly string[], copy: boolean, exchange: Exchange): void {
  const { db, engine } = client;
  const { replies, failure } = exchange;
  const moved = copy ? [] : keys.filter((key, at) => replies[at] === "+OK" && db.remove(key));
  for (const key of moved) {
    db.touch(key);
    engine.pubsub.notify("g", "del", key, db.index);
  }
  engine.running.rewritten = moved.length > 0 ? [["DEL", ...moved]] : [];
  engine.cluster?.router.redirectBlocked();
  const refusal = exchange.refusal ?? replies.find((line) => line !== "+OK");
  if (refusal !== undefined) {
    client.error(`ERR Target instance replied with error: ${refusal.slice(1)}`);
  } else if (failure === "connecting") {
    client.error("IOERR error or timeout connecting to the client");
  } else if (failure !== undefined) {
    client.error(`IOERR error or timeout ${failure} to target instance`);
  } else client.ok();
}

function migrate(client: Caller, args: string[]): void {
  const { db, engine } = client;
  const options = optionsOf(args);
  engine.timing.redacted = args.map((arg, at) =>
    (options?.login.includes(at) ?? at >= OPTIONS_AT) ? "(redacted)" : arg
  );
  if (options === undefined) throw SYNTAX_ERROR;
  if (options.keys[0] !== 3 && args[3] !== "") {
    throw new CommandError(
      "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string",
    );
  }
  const [port, index, timeoutMs] = [args[2]!, args[4]!, args[5]!].map((text) => integer(text));
  if (engine.script !== undefined || client.transport === null) {
    throw new CommandError("ERR This Redis command is not allowed from script");
  }
  const keys = [...new Set(options.keys.map((at) => args[at]!))].filter((key) =>
    db.peek(key) !== undefined
  );
  if (keys.length === 0) return client.simple("NOKEY");
  const requests = keys.map((key) => [
    engine.cluster === null ? "RESTORE" : "RESTORE-ASKING",
    key,
    String(db.expiry(key) < 0 ? 0 : Math.max(1, db.expiry(key) - engine.now)),
    dumpValue(db.dict.get(key)!),
    ...options.replace ? ["REPLACE"] : [],
  ]);
  const login = options.login.length === 0
    ? []
    : [["AUTH", ...options.login.map((at) => args[at]!)]];
  let exchange: Exchange | undefined;
  const sent = engine.targets.exchange({
    hostname: args[1]!,
    port: port!,
    tls: replicationTls(engine.config, "tls-cluster"),
    timeoutMs: timeoutMs! > 0 ? timeoutMs! : DEFAULT_TIMEOUT_MS,
    greeting: [...login, ["SELECT", String(index)]],
  }, requests).then((outcome) => void (exchange = outcome));
  engine.suspension.suspend(client, () => {
    finish(client, keys, options.copy, exchange!);
    return true;
  }, () => sent);
}

/** The table. */
export const MIGRATE_COMMANDS: readonly CommandRow[] = [
  [
    "migrate",
    -6,
    "wkd",
    [3, 3, 1],
    migrate,
    "Moves keys to another server",
    (args) => optionsOf(args)?.keys ?? [3],
  ],
];
