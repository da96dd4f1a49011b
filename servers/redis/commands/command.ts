/** COMMAND: what clients and tools ask about the commands. */
import { helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";
import { type Command, fitsArity, keyPositions } from "../_command.ts";
import { describeDocs } from "./_command_docs.ts";
import { tipsOf } from "./_command_traits.ts";
import { FLAG } from "../_flags.ts";
import { globMatch } from "../_glob.ts";
import { keyFlags } from "../_key_flags.ts";
import { JSON_MODULE } from "../_modules.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

const FLAG_NAMES: [number, string][] = [
  [FLAG.write, "write"],
  [FLAG.readonly, "readonly"],
  [FLAG.denyoom, "denyoom"],
  [FLAG.admin, "admin"],
  [FLAG.pubsub, "pubsub"],
  [FLAG.noscript, "noscript"],
  [FLAG.blocking, "blocking"],
  [FLAG.loading, "loading"],
  [FLAG.stale, "stale"],
  [FLAG.fast, "fast"],
  [FLAG.noAuth, "no_auth"],
  [FLAG.movableKeys, "movablekeys"],
  [FLAG.noMulti, "no_multi"],
  [FLAG.skipMonitor, "skip_monitor"],
  [FLAG.skipSlowlog, "skip_slowlog"],
  [FLAG.allowBusy, "allow_busy"],
];

function describeCommand(client: Caller, command: Command): void {
  client.array(10);
  client.bulk(command.fullName);
  client.int(command.arity);
  const flags = FLAG_NAMES.filter(([bit]) => command.flags & bit).map(([, name]) => name);
  client.simples(command.group === "module" ? [...flags, "module"] : flags);
  client.int(command.first);
  client.int(command.last);
  client.int(command.step);
  client.simples(command.categories);
  client.bulks(tipsOf(command));
  if (command.first > 0) {
    client.array(1);
    client.map(3);
    client.bulk("flags");
    client.simples(keyFlags(command, 0));
    client.bulk("begin_search");
    client.map(2);
    client.field("type", "index");
    client.bulk("spec");
    client.map(1);
    client.field("index", command.first);
    client.bulk("find_keys");
    client.map(2);
    client.field("type", "range");
    client.bulk("spec");
    client.map(3);
    client.field("lastkey", command.last > 0 ? command.last - command.first : command.last);
    client.field("keystep", command.step);
    client.field("limit", 0);
  } else client.array(0);
  const children = [...(command.children?.values() ?? [])];
  client.array(children.length);
  for (const child of children) describeCommand(client, child);
}

function commandInfo(client: Caller, args: string[]): void {
  if (args.length === 2) return commandAll(client);
  client.array(args.length - 2);
  for (const name of args.slice(2)) {
    const command = client.engine.commands.find(name);
    if (command === undefined) client.nullArray();
    else describeCommand(client, command);
  }
}

/** Describes all commands. */
export function commandAll(client: Caller): void {
  const all = client.engine.commands.all();
  client.array(all.length);
  for (const command of all) describeCommand(client, command);
}

function commandDocs(client: Caller, args: string[]): void {
  const { engine } = client;
  const found = args.length === 2
    ? engine.commands.all()
    : args.slice(2).map((name) => engine.commands.find(name)).filter((each) => each !== undefined);
  client.map(found.length);
  for (const command of found) describeDocs(client, command);
}

function commandList(client: Caller, args: string[]): void {
  const { engine } = client;
  let found = engine.commands.everything();
  if (args.length > 2) {
    if (args.length !== 5 || args[2]!.toLowerCase() !== "filterby") throw SYNTAX_ERROR;
    const kind = args[3]!.toLowerCase();
    const value = args[4]!;
    if (kind === "module") {
      found = found.filter((each) => each.group === "module" && value === JSON_MODULE);
    } else if (kind === "aclcat") {
      found = found.filter((each) => each.categories.includes("@" + value.toLowerCase()));
    } else if (kind === "pattern") {
      found = found.filter((each) => globMatch(value, each.fullName, true));
    } else throw SYNTAX_ERROR;
  }
  client.set(found.length);
  for (const each of found) client.bulk(each.fullName);
}

function getKeys(client: Caller, args: string[], withFlags: boolean): void {
  const { engine } = client;
  const request = args.slice(2);
  const command = engine.commands.lookup(request);
  if (command === undefined) throw new CommandError("ERR Invalid command specified");
  if (command.keys === undefined && command.first === 0) {
    throw new CommandError("ERR The command has no key arguments");
  }
  if (!fitsArity(command, request)) {
    throw new CommandError("ERR Invalid number of arguments specified for command");
  }
  const positions = keyPositions(command, request);
  if (positions === undefined) {
    throw new CommandError("ERR Invalid arguments specified for command");
  }
  if (positions.length === 0) {
    if (command.group === "scripting") return client.array(0);
    throw new CommandError("ERR The command has no key arguments");
  }
  client.array(positions.length);
  for (const [nth, at] of positions.entries()) {
    if (withFlags) client.array(2);
    client.bulk(request[at]!);
    if (withFlags) client.simples(keyFlags(command, nth, request));
  }
}

/** Subcommands of COMMAND. */
export const COMMAND_COMMANDS: readonly CommandRow[] = [
  ["count", 2, "lt", NO_KEYS, (c) => c.int(c.engine.commands.all().length), "Number of commands"],
  ["info", -2, "lt", NO_KEYS, commandInfo, "Describes commands"],
  ["docs", -2, "lt", NO_KEYS, commandDocs, "Documents commands"],
  ["list", -2, "lt", NO_KEYS, commandList, "Names of commands"],
  ["getkeys", -3, "lt", NO_KEYS, (c, a) => getKeys(c, a, false), "Keys of a request"],
  [
    "getkeysandflags",
    -3,
    "lt",
    NO_KEYS,
    (c, a) => getKeys(c, a, true),
    "Keys of a request and their use",
  ],
  helpRow("COMMAND", ["COUNT", "    Number of commands."]),
];
