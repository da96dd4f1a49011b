/** Flags that scripts and functions declare. */
import { CommandError } from "../data/values.ts";

/** The flags that a script declares. */
export interface ScriptFlags {
  /** Whether it declares any: without, Redis behaves as before version 7. */
  declared: boolean;
  noWrites: boolean;
  allowOom: boolean;
  noCluster: boolean;
  allowsCrossSlot: boolean;
}

/** Names of flags, as scripts and functions declare them. */
export const FLAG_NAMES = [
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-cluster",
  "allow-cross-slot-keys",
];

/** Flags by their names. */
export function flagsOf(names: readonly string[]): ScriptFlags {
  return {
    declared: true,
    noWrites: names.includes("no-writes"),
    allowOom: names.includes("allow-oom"),
    noCluster: names.includes("no-cluster"),
    allowsCrossSlot: names.includes("allow-cross-slot-keys"),
  };
}

/** Parses the flags in the first line of a script. @throws the reply. */
export function readShebang(source: string): ScriptFlags {
  if (!source.startsWith("#!")) return { ...flagsOf([]), declared: false };
  const end = source.indexOf("\n");
  if (end < 0) throw new CommandError("ERR Invalid script shebang");
  const [engine, ...options] = source.slice(0, end).trim().split(/\s+/);
  if (engine !== "#!lua") {
    throw new CommandError(`ERR Unexpected engine in script shebang: ${engine}`);
  }
  const names: string[] = [];
  for (const option of options) {
    if (!option.startsWith("flags=")) {
      throw new CommandError(`ERR Unknown lua shebang option: ${option}`);
    }
    for (const name of option.slice("flags=".length).split(",").filter((part) => part !== "")) {
      if (!FLAG_NAMES.includes(name)) {
        throw new CommandError(`ERR Unexpected flag in script shebang: ${name}`);
      }
      names.push(name);
    }
  }
  return flagsOf(names);
}
