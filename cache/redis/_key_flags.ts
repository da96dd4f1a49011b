/** How commands use their keys, in the flags of Redis' key specifications; ACL rules are checked against them. */
import type { Command } from "./_command.ts";
import { FLAG } from "./_flags.ts";

/** Commands by the flags of their first key and, after a comma, of the others. */
const COMMANDS_BY_FLAGS: Record<string, string> = {
  "RO": `exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime
    object|refcount scard sismember strlen touch type watch xlen zcard`,
  "RO access": "xreadgroup",
  "RO access,OW update": "copy georadius georadiusbymember sort",
  "OW insert": "msetnx setnx",
  "OW update": "mset msetex psetex restore restore-asking setex",
  "OW update,RO access": `bitop geosearchstore sdiffstore sunionstore zdiffstore zinterstore
    zrangestore zunionstore`,
  "RM delete": "del unlink",
  "RW access": "pfcount pfdebug",
  "RW access delete":
    `blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel hgetdel lmpop lpop migrate rpop spop
    zmpop zpopmax zpopmin`,
  "RW access delete,OW insert": "renamenx",
  "RW access delete,OW update": "rename",
  "RW access delete,RW insert": "blmove brpoplpush lmove rpoplpush smove",
  "RW access insert,RO access": "pfmerge",
  "RW delete":
    `ardel ardelrange xdelex hdel lrem ltrim srem xautoclaim xdel xgroup|delconsumer xgroup|destroy xtrim zrem
    zremrangebylex zremrangebyrank zremrangebyscore`,
  "RW insert": `append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create
    xgroup|createconsumer`,
  "RW update": `expire expireat geoadd hmset hset lset persist pexpire pexpireat setrange xack xadd
    xclaim xgroup|setid xsetid zadd arinsert armset arring arseek arset hexpire hexpireat hpersist
    hpexpire hpexpireat hsetex xcfgset xidmprecord xnack`,
  "RW update delete": "xackdel",
  "RW update,RO access": "sinterstore",
  "not_key": "spublish ssubscribe sunsubscribe",
};

const FLAGS_BY_COMMAND = new Map(
  Object.entries(COMMANDS_BY_FLAGS).flatMap(([flags, names]) => {
    const lists = flags.split(",").map((list) => list.split(" "));
    return names.split(/\s+/).map((name) => [name, lists] as const);
  }),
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
  const listed = FLAGS_BY_COMMAND.get(fullName);
  if (listed !== undefined) return listed[nth] ?? listed.at(-1)!;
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
