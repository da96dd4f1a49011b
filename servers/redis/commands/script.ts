/** EVAL and SCRIPT: scripts, kept by their hash. */
import { LuaTable } from "../../../parser/lua/mod.ts";
import { integer } from "./args.ts";
import { helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";
import { Debugger } from "../scripting/debugger.ts";
import { forkClient } from "../scripting/fork.ts";
import { killScript } from "../scripting/scripting.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

/** Keys and further arguments of EVAL and FCALL. @throws the reply. */
export function splitKeys(args: readonly string[], noNumber: CommandError): [LuaTable, LuaTable] {
  const count = integer(args[2]!, noNumber);
  if (count > args.length - 3) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  if (count < 0) throw new CommandError("ERR Number of keys can't be negative");
  // The first element of each stands for the unused index 0.
  return [LuaTable.take(args.slice(2, 3 + count)), LuaTable.take(args.slice(2 + count))];
}

const NO_NUMBER = new CommandError("ERR value is not an integer or out of range");

function run(client: Caller, args: string[], byHash: boolean, readOnly: boolean): void {
  if (client.debugMode !== "no" && client.debugger === undefined) {
    if (byHash) throw new CommandError("ERR Please use EVAL instead of EVALSHA for debugging");
    return runDebugged(client, args, readOnly);
  }
  const { scripts } = client.engine;
  const [keys, rest] = splitKeys(args, NO_NUMBER);
  const script = byHash ? scripts.get(args[1]!) : scripts.add(args[1]!, false);
  if (script === undefined) throw new CommandError("NOSCRIPT No matching script. Please use EVAL.");
  const { scripting } = scripts;
  scripting.lua.globals.set("KEYS", keys);
  scripting.lua.globals.set("ARGV", rest);
  const { flags, hash, source } = script;
  const main = client.debugger === undefined
    ? script.main
    : scripts.load(source, client.debugger.onLine);
  scripting.run({
    client,
    main,
    args: [],
    flags,
    readOnly,
    name: hash,
    command: args,
    kind: "script",
  });
}

/** Starts a debugging session; it ends with the script, or with the reason why that cannot run. */
function runDebugged(client: Caller, args: string[], readOnly: boolean): void {
  if (client.inExec) throw new CommandError("ERR scripts cannot be debugged in a transaction");
  client.engine.output.flush();
  const runner = client.debugMode === "yes" ? forkClient(client) : client;
  const { engine } = runner;
  client.debugger = runner.debugger = new Debugger(client, engine.scripts.scripting.lua, args[1]!);
  try {
    if (runner === client) return run(client, args, false, readOnly);
    engine.dispatcher.execute(runner, args);
  } finally {
    if (engine.script === undefined) {
      client.debugger.end();
      runner.closing = true;
    }
  }
  engine.finish();
}

/** The keys of EVAL and FCALL. */
export function scriptKeys(args: string[]): number[] | undefined {
  const count = /^[0-9]{1,9}$/.test(args[2] ?? "") ? Number(args[2]) : -1;
  if (count < 0 || count > args.length - 3) return undefined;
  return Array.from({ length: count }, (_, i) => i + 3);
}

/** Reads ASYNC or SYNC. @throws the reply. */
function flush(client: Caller, args: string[]): void {
  const how = args[2]?.toLowerCase();
  if (args.length > 3 || (how !== undefined && how !== "async" && how !== "sync")) {
    throw new CommandError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  client.engine.scripts.flush();
  client.ok();
}

function debug(client: Caller, args: string[]): void {
  const mode = args[2]!.toLowerCase();
  if (mode !== "no" && mode !== "yes" && mode !== "sync") {
    throw new CommandError("ERR Use SCRIPT DEBUG YES/SYNC/NO");
  }
  client.debugMode = mode;
  client.ok();
}

/** The table. */
export const SCRIPT_COMMANDS: readonly CommandRow[] = [
  ["eval", -3, "sk", NO_KEYS, (c, a) => run(c, a, false, false), "Runs a script", scriptKeys],
  [
    "evalsha",
    -3,
    "sk",
    NO_KEYS,
    (c, a) => run(c, a, true, false),
    "Runs a script by its hash",
    scriptKeys,
  ],
  [
    "eval_ro",
    -3,
    "rsk",
    NO_KEYS,
    (c, a) => run(c, a, false, true),
    "Runs a script that only reads",
    scriptKeys,
  ],
  [
    "evalsha_ro",
    -3,
    "rsk",
    NO_KEYS,
    (c, a) => run(c, a, true, true),
    "Runs a script that only reads by its hash",
    scriptKeys,
  ],
  ["script", -2, "", NO_KEYS, () => {
    throw SYNTAX_ERROR;
  }, "The cache of scripts"],
];

/** Subcommands of SCRIPT. */
export const SCRIPT_SUBCOMMANDS: readonly CommandRow[] = [
  [
    "load",
    3,
    "s",
    NO_KEYS,
    (c, a) => c.bulk(c.engine.scripts.add(a[2]!, true).hash),
    "Keeps a script",
  ],
  ["show", 3, "s", NO_KEYS, (c, a) => {
    const script = c.engine.scripts.get(a[2]!.toLowerCase());
    if (script === undefined) {
      throw new CommandError("NOSCRIPT No matching script. Please use EVAL.");
    }
    c.bulk(script.source);
  }, "The text of a script"],
  ["exists", -3, "s", NO_KEYS, (c, a) => {
    c.array(a.length - 2);
    for (const hash of a.slice(2)) c.int(c.engine.scripts.has(hash) ? 1 : 0);
  }, "Tells which scripts are kept"],
  ["flush", -2, "s", NO_KEYS, flush, "Forgets all scripts"],
  ["kill", 2, "sB", NO_KEYS, (c) => {
    killScript(c.engine, "script");
    c.ok();
  }, "Ends the script that runs"],
  ["debug", 3, "s", NO_KEYS, debug, "Runs the next EVAL in the debugger"],
  helpRow("SCRIPT", [
    "LOAD <script>",
    "    Keeps a script; replies with its hash.",
    "EXISTS <sha1> [<sha1> ...]",
    "    Tells which scripts are kept.",
    "FLUSH [ASYNC|SYNC]",
    "    Forgets all scripts.",
    "DEBUG YES|SYNC|NO",
    "    Debugs the next EVAL, on a copy of the data or on the data itself.",
    "KILL",
    "    Ends the script that runs, if it has not written.",
  ]),
];
