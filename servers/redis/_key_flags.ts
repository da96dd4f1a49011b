/** How commands use their keys, in the flags of Redis' key specifications; ACL rules are checked against them. */
import type { Command } from "./_command.ts";
import { FLAG } from "./_flags.ts";

type KeyFlag = "RO" | "RW" | "OW" | "RM" | "access" | "insert" | "update" | "delete" | "not_key";

/** Commands that use their keys alike. */
interface KeyUse {
  /** The flags of the first key. */
  readonly first: readonly KeyFlag[];
  /** The flags of the further keys, if they differ. */
  readonly others?: readonly KeyFlag[];
  readonly commands: readonly string[];
}

const KEY_USES: readonly KeyUse[] = [
  {
    first: ["RO"],
    commands: [
      "exists",
      "hexists",
      "hlen",
      "hstrlen",
      "llen",
      "memory|usage",
      "object|encoding",
      "object|freq",
      "object|idletime",
      "object|refcount",
      "scard",
      "sismember",
      "strlen",
      "touch",
      "type",
      "watch",
      "xlen",
      "zcard",
    ],
  },
  { first: ["RO", "access"], commands: ["xreadgroup"] },
  {
    first: ["RO", "access"],
    others: ["OW", "update"],
    commands: ["copy", "georadius", "georadiusbymember", "sort"],
  },
  { first: ["OW", "insert"], commands: ["msetnx", "setnx"] },
  {
    first: ["OW", "update"],
    commands: ["mset", "msetex", "psetex", "restore", "restore-asking", "setex"],
  },
  {
    first: ["OW", "update"],
    others: ["RO", "access"],
    commands: [
      "bitop",
      "geosearchstore",
      "sdiffstore",
      "sunionstore",
      "zdiffstore",
      "zinterstore",
      "zrangestore",
      "zunionstore",
    ],
  },
  { first: ["RM", "delete"], commands: ["del", "unlink"] },
  { first: ["RW", "access"], commands: ["pfcount", "pfdebug"] },
  {
    first: ["RW", "access", "delete"],
    commands: [
      "blmpop",
      "blpop",
      "brpop",
      "bzmpop",
      "bzpopmax",
      "bzpopmin",
      "getdel",
      "hgetdel",
      "lmpop",
      "lpop",
      "migrate",
      "rpop",
      "spop",
      "zmpop",
      "zpopmax",
      "zpopmin",
    ],
  },
  { first: ["RW", "access", "delete"], others: ["OW", "insert"], commands: ["renamenx"] },
  { first: ["RW", "access", "delete"], others: ["OW", "update"], commands: ["rename"] },
  {
    first: ["RW", "access", "delete"],
    others: ["RW", "insert"],
    commands: ["blmove", "brpoplpush", "lmove", "rpoplpush", "smove"],
  },
  { first: ["RW", "access", "insert"], others: ["RO", "access"], commands: ["pfmerge"] },
  {
    first: ["RW", "delete"],
    commands: [
      "ardel",
      "ardelrange",
      "xdelex",
      "hdel",
      "lrem",
      "ltrim",
      "srem",
      "xautoclaim",
      "xdel",
      "xgroup|delconsumer",
      "xgroup|destroy",
      "xtrim",
      "zrem",
      "zremrangebylex",
      "zremrangebyrank",
      "zremrangebyscore",
    ],
  },
  {
    first: ["RW", "insert"],
    commands: [
      "append",
      "hsetnx",
      "linsert",
      "lpush",
      "lpushx",
      "pfadd",
      "rpush",
      "rpushx",
      "sadd",
      "xgroup|create",
      "xgroup|createconsumer",
    ],
  },
  {
    first: ["RW", "update"],
    commands: [
      "expire",
      "expireat",
      "geoadd",
      "hmset",
      "hset",
      "lset",
      "persist",
      "pexpire",
      "pexpireat",
      "setrange",
      "xack",
      "xadd",
      "xclaim",
      "xgroup|setid",
      "xsetid",
      "zadd",
      "arinsert",
      "armset",
      "arring",
      "arseek",
      "arset",
      "hexpire",
      "hexpireat",
      "hpersist",
      "hpexpire",
      "hpexpireat",
      "hsetex",
      "xcfgset",
      "xidmprecord",
      "xnack",
    ],
  },
  { first: ["RW", "update", "delete"], commands: ["xackdel"] },
  { first: ["RW", "update"], others: ["RO", "access"], commands: ["sinterstore"] },
  { first: ["not_key"], commands: ["spublish", "ssubscribe", "sunsubscribe"] },
];

const USE_BY_COMMAND = new Map(
  KEY_USES.flatMap((use) => use.commands.map((name) => [name, use] as const)),
);

const READS = ["RO", "access"];
const OVERWRITES = ["OW", "update"];
const READS_AND_WRITES = ["RW", "access", "update"];

/** The flags of the `nth` key of a request; without `args`, those that cover any request. */
export function keyFlags(
  command: Command,
  nth: number,
  args?: readonly string[],
): readonly string[] {
  const { fullName, flags } = command;
  const use = USE_BY_COMMAND.get(fullName);
  if (use !== undefined) return nth === 0 ? use.first : use.others ?? use.first;

  if (fullName === "set" && lacks(args, 3, /^get$/i)) {
    return lacks(args, 3, /^ifd?(?:eq|ne)$/i) ? OVERWRITES : ["RW", "update"];
  }
  if (fullName === "delex") return [args?.length === 2 ? "RM" : "RW", "delete"];
  if (fullName === "bitfield" && lacks(args, 2, /^(?:set|incrby)$/i)) return READS;
  return flags & FLAG.readonly ? READS : READS_AND_WRITES;
}

function lacks(args: readonly string[] | undefined, from: number, option: RegExp): boolean {
  return args?.every((arg, at) => at < from || !option.test(arg)) ?? false;
}
