/** FUNCTION and FCALL. */
import { helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";
import { scriptKeys, splitKeys } from "./script.ts";
import { flag, onlyIf, OptionTable, valued } from "./_options.ts";
import { dumpLibraries, restoreLibraries } from "../rdb/dump.ts";
import { killScript } from "../scripting/scripting.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

const NO_NUMBER = new CommandError("ERR Bad number of keys provided");

function wrongSubcommand(args: readonly string[]): CommandError {
  return new CommandError(
    `ERR unknown subcommand or wrong number of arguments for '${args[1]}'. Try FUNCTION HELP.`,
  );
}

function call(client: Caller, args: string[], readOnly: boolean): void {
  const { functions } = client.engine;
  const found = functions.get(args[1]!);
  if (found === undefined) throw new CommandError("ERR Function not found");
  const { main, flags, name } = found;
  const keys = splitKeys(args, NO_NUMBER);
  functions.scripting.run({
    client,
    main,
    args: keys,
    flags,
    readOnly,
    name,
    command: args,
    kind: "function",
  });
}

function load(client: Caller, args: string[]): void {
  const options = args.slice(2, -1).map((arg) => arg.toLowerCase());
  const unknown = options.findIndex((option) => option !== "replace");
  if (unknown >= 0) throw new CommandError(`ERR Unknown option given: ${args[unknown + 2]}`);
  const { engine } = client;
  const name = engine.functions.load(args.at(-1)!, options.length > 0);
  engine.dirty++;
  client.bulk(name);
}

const LIST_OPTIONS = new OptionTable<{ pattern?: string; withCode?: boolean }>({
  libraryname: onlyIf(({ pattern }) => pattern === undefined, valued("pattern", String)),
  withcode: onlyIf(({ withCode }) => !withCode, flag("withCode", true)),
}, (word, _, { pattern }) => {
  const lacksName = pattern === undefined && word.toLowerCase() === "libraryname";
  return new CommandError(
    lacksName ? "ERR library name argument was not given" : `ERR Unknown argument ${word}`,
  );
});

function list(client: Caller, args: string[]): void {
  const { pattern, withCode } = LIST_OPTIONS.read(client, args, 2, {});
  const libraries = client.engine.functions.matching(pattern);
  client.array(libraries.length);
  for (const { name, functions, source } of libraries) {
    client.map(withCode ? 4 : 3);
    client.field("library_name", name);
    client.field("engine", "LUA");
    client.bulk("functions");
    client.array(functions.size);
    for (const each of functions.values()) {
      client.map(3);
      client.field("name", each.name);
      client.bulk("description");
      client.bulkOrNull(each.description);
      client.bulk("flags");
      client.simples(each.flagNames);
    }
    if (!withCode) continue;
    client.field("library_code", source);
  }
}

function restore(client: Caller, args: string[]): void {
  const policy = args[3]?.toLowerCase() ?? "append";
  if (args.length > 4) throw wrongSubcommand(args);
  if (!["flush", "append", "replace"].includes(policy)) {
    throw new CommandError(
      "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
    );
  }
  const sources = restoreLibraries(args[2]!, client.engine.maxPayloadVersion);
  if (sources === undefined) {
    throw new CommandError("ERR DUMP payload version or checksum are wrong");
  }
  const { engine } = client;
  engine.functions.restore(sources, policy as "flush" | "append" | "replace");
  engine.dirty++;
  client.ok();
}

function flush(client: Caller, args: string[]): void {
  const how = args[2]?.toLowerCase();
  if (args.length > 3) throw wrongSubcommand(args);
  if (how !== undefined && how !== "async" && how !== "sync") {
    throw new CommandError("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  const { engine } = client;
  engine.functions.flush();
  engine.dirty++;
  client.ok();
}

function stats(client: Caller): void {
  const { functions, script: running } = client.engine;
  client.map(2);
  client.bulk("running_script");
  if (running === undefined) client.null();
  else {
    client.map(3);
    client.field("name", running.name);
    client.bulk("command");
    client.bulks(running.command);
    client.field("duration_ms", client.engine.clock.now() - running.started);
  }
  client.bulk("engines");
  client.map(1);
  client.bulk("LUA");
  client.map(2);
  client.field("libraries_count", functions.size);
  client.field("functions_count", functions.count);
}

/** The table. */
export const FUNCTION_CALLS: readonly CommandRow[] = [
  ["fcall", -3, "sk", NO_KEYS, (c, a) => call(c, a, false), "Calls a function", scriptKeys],
  [
    "fcall_ro",
    -3,
    "rsk",
    NO_KEYS,
    (c, a) => call(c, a, true),
    "Calls a function that only reads",
    scriptKeys,
  ],
  ["function", -2, "", NO_KEYS, () => {
    throw SYNTAX_ERROR;
  }, "Libraries of functions"],
];

/** Subcommands of FUNCTION. */
export const FUNCTION_COMMANDS: readonly CommandRow[] = [
  ["load", -3, "wms", NO_KEYS, load, "Loads a library"],
  ["delete", 3, "ws", NO_KEYS, (c, a) => {
    if (!c.engine.functions.delete(a[2]!)) throw new CommandError("ERR Library not found");
    c.engine.dirty++;
    c.ok();
  }, "Removes a library"],
  ["flush", -2, "ws", NO_KEYS, flush, "Removes all libraries"],
  ["list", -2, "s", NO_KEYS, list, "Lists libraries"],
  [
    "dump",
    2,
    "s",
    NO_KEYS,
    (c) => c.bulk(dumpLibraries(c.engine.functions.sources())),
    "All libraries as a payload",
  ],
  ["restore", -3, "wms", NO_KEYS, restore, "Loads the libraries of a payload"],
  ["stats", 2, "sB", NO_KEYS, (c) => stats(c), "The function that runs, and how many there are"],
  ["kill", 2, "sB", NO_KEYS, (c) => {
    killScript(c.engine, "function");
    c.ok();
  }, "Ends the function that runs"],
  helpRow("FUNCTION", [
    "LOAD [REPLACE] <library>",
    "    Loads a library.",
    "DELETE <name>",
    "    Removes a library.",
    "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
    "    Lists libraries.",
    "DUMP",
    "    All libraries as a payload.",
    "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
    "    Loads the libraries of a payload.",
    "FLUSH [ASYNC|SYNC]",
    "    Removes all libraries.",
    "STATS",
    "    The function that runs, and how many there are.",
    "KILL",
    "    Ends the function that runs, if it has not written.",
  ]),
];
