/** DEBUG and MODULE: commands that parameters have to allow. */
import { listModules } from "../_modules.ts";
import { systemClock } from "../../../_internal/time.ts";
import { debugBus } from "../cluster/member_commands.ts";
import { natural } from "./args.ts";
import { help, helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";
import { encodingOf } from "./_encoding.ts";
import { TO_FOLLOWERS } from "../_flags.ts";
import { randomId } from "../replication/history.ts";
import { parseDouble } from "../data/numbers.ts";
import { CommandError } from "../data/values.ts";
import { dumpBytes } from "../rdb/dump.ts";

function notAllowed(command: "debug" | "module"): CommandError {
  return new CommandError(
    `ERR ${command.toUpperCase()} command not allowed. Start the server with ` +
      `enable-${command}-command set to "yes", or to "local" for clients on this machine.`,
  );
}

function refuseModule(client: Caller): void {
  if (!client.engine.allows("enable-module-command", client)) throw notAllowed("module");
  if (client.engine.commands.hasJson) {
    throw new CommandError("ERR This server has JSON built in, and cannot load or unload modules");
  }
  throw new CommandError("ERR This server has no modules: they are native libraries of Redis");
}

/** DEBUG. */
export function debug(client: Caller, args: string[]): void {
  const { engine, db } = client;
  const what = args[1]!.toLowerCase();
  const host = engine.host!;
  if (!engine.allows("enable-debug-command", client)) throw notAllowed("debug");
  switch (what) {
    case "sleep": {
      const seconds = parseDouble(args[2] ?? "") ?? 0;
      const until = systemClock.monotonic() + seconds * 1000;
      const flag = new Int32Array(new SharedArrayBuffer(4));
      while (systemClock.monotonic() < until) {
        Atomics.wait(flag, 0, 0, Math.max(0, until - systemClock.monotonic()));
      }
      // For a script time stands still.
      if (engine.script === undefined) engine.now = engine.clock.now();
      return client.ok();
    }
    case "set-active-expire":
      engine.activeExpire = args[2] !== "0";
      return client.ok();
    case "set-disable-deny-scripts":
      engine.scriptsMayAll = args[2] !== "0";
      return client.ok();
    case "digest":
      return client.simple(host.digest(undefined, db)[0]!);
    case "digest-value": {
      const digests = host.digest(args.slice(2), db);
      client.array(digests.length);
      for (const digest of digests) client.simple(digest);
      return;
    }
    case "object": {
      const value = db.dict.get(args[2] ?? "");
      if (value === undefined) throw new CommandError("ERR no such key");
      // A payload also has one byte of type, two of version and eight of checksum.
      const length = dumpBytes(value).length - 11;
      return client.simple(
        `Value at:0x7f0000000000 refcount:1 encoding:${
          encodingOf(client, value)
        } serializedlength:${length} lru:0 lru_seconds_idle:0`,
      );
    }
    case "reload": {
      const options = args.slice(2).map((arg) => arg.toLowerCase());
      host.reload({
        save: !options.includes("nosave"),
        flush: !options.includes("noflush"),
        merge: options.includes("merge"),
      });
      return client.ok();
    }
    case "loadaof":
      host.loadAof();
      return client.ok();
    case "change-repl-id": {
      const { history } = engine.followers;
      engine.followers.flush();
      if (history.isActive) history.begin(randomId(), history.offset);
      else history.end();
      return client.ok();
    }
    case "replicate":
      if (args.length > 2) {
        engine.effects.feed?.append([{ db: db.index, args: args.slice(2), to: TO_FOLLOWERS }]);
      }
      return client.ok();
    case "clusterlink":
    case "close-cluster-link-on-packet-drop":
    case "drop-cluster-packet-filter":
      return debugBus(client, args);
    case "jmap":
    case "dict-resizing":
    case "stringmatch-len":
    case "quicklist-packed-threshold":
    case "replybuffer":
    case "pause-cron":
    case "listpack-entries":
      return client.ok();
    case "error":
      return client.error(args[2] ?? "");
    case "populate":
      return populate(client, args.slice(2));
    case "htstats":
      return client.verbatim(`[Dictionary HT]\nnumber of elements: ${db.size}\n`);
    case "protocol":
      return debugProtocol(client, (args[2] ?? "").toLowerCase());
    case "log":
      return client.ok();
    case "help":
      return help("DEBUG", [
        "SLEEP <seconds>",
        "    Stops the server for a while.",
        "DIGEST",
        "    Digest of the data.",
      ])(client);
    default:
      throw new CommandError(`ERR unknown subcommand '${args[1]!.slice(0, 128)}'. Try DEBUG HELP.`);
  }
}

/** Fills in numbered keys. With a size other than zero, their values are cut or padded to it. */
function populate(client: Caller, [count = "0", prefix = "key", size = "0"]: string[]): void {
  const { db } = client;
  const end = natural(count);
  const length = natural(size);
  const fit = (text: string) => text.padEnd(length, "\0").slice(0, length || undefined);

  for (let number = 0; number < end; number++) {
    const key = `${prefix}:${number}`;
    if (db.dict.has(key)) continue;
    db.put(key, fit(`value:${number}`));
    db.touch(key);
  }
  client.ok();
}

const BIG_NUMBER = "1234567999999999999999999999999999999";
const NUMBERS = [0, 1, 2];
const FLAGS = new Map([[0, false], [1, true], [2, false]]);

function writeNumbers(client: Caller, kind: "array" | "set"): void {
  client[kind](NUMBERS.length);
  for (const number of NUMBERS) client.int(number);
}

/** A reply of each type. The tests of clients compare these values. */
const SAMPLES: Readonly<Record<string, (client: Caller) => void>> = {
  array: (client) => writeNumbers(client, "array"),
  attrib(client) {
    if (client.resp === 3) {
      client.raw("|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n");
    }
    client.bulk("Some real reply following the attribute");
  },
  bignum: (client) =>
    client.resp === 3 ? client.raw(`(${BIG_NUMBER}\r\n`) : client.bulk(BIG_NUMBER),
  double: (client) => client.double(3.141),
  false: (client) => client.bool(false),
  integer: (client) => client.int(12345),
  map(client) {
    client.map(FLAGS.size);
    for (const [key, flag] of FLAGS) {
      client.int(key);
      client.bool(flag);
    }
  },
  null: (client) => client.null(),
  push(client) {
    if (client.resp === 2) throw new CommandError("ERR RESP2 is not supported by this command");
    client.bulk("Some real reply following the push reply");
    client.raw(">2\r\n$16\r\nserver-cpu-usage\r\n:42\r\n");
  },
  set: (client) => writeNumbers(client, "set"),
  string: (client) => client.bulk("Hello World"),
  true: (client) => client.bool(true),
  verbatim: (client) => client.verbatim("This is a verbatim\nstring"),
};

function debugProtocol(client: Caller, kind: string): void {
  if (Object.hasOwn(SAMPLES, kind)) return SAMPLES[kind]!(client);

  const names = Object.keys(SAMPLES).join(", ");
  throw new CommandError(`ERR Wrong protocol type name. The names are ${names}.`);
}

/** Subcommands of MODULE: none can be loaded while the server runs. */
export const MODULE_COMMANDS: readonly CommandRow[] = [
  ["list", 2, "sa", NO_KEYS, (c) => listModules(c, c.engine), "Modules"],
  ["load", -3, "sa", NO_KEYS, refuseModule, "Refused: there are no modules"],
  ["loadex", -3, "sa", NO_KEYS, refuseModule, "Refused: there are no modules"],
  ["unload", 3, "sa", NO_KEYS, refuseModule, "Refused: there are no modules"],
  helpRow("MODULE", ["LIST", "    Modules."]),
];
