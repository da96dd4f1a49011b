/** What COMMAND tells of each command beside its flags and its syntax. */
import type { Command } from "../_command.ts";
import { FLAG } from "../_flags.ts";

/** Commands by their tips, from which a cluster's clients learn where to send them and how to merge the replies. */
const BY_TIP: Record<string, string> = {
  "nondeterministic_output":
    `client|info client|list cluster|bumpepoch cluster|count-failure-reports
    cluster|getkeysinslot cluster|info cluster|links cluster|myshardid cluster|nodes
    cluster|replicas cluster|shards cluster|slaves cluster|slot-stats cluster|slots dump
    function|stats hotkeys|get hpttl hrandfield hscan httl info lastsave latency|doctor
    latency|graph latency|histogram latency|history latency|latest memory|doctor
    memory|malloc-stats memory|stats migrate object|encoding object|freq object|idletime
    object|refcount pttl randomkey scan slowlog|get slowlog|len spop srandmember sscan time
    ttl xadd xautoclaim xclaim xinfo|consumers xpending xtrim zrandmember zscan`,
  "nondeterministic_output_order":
    `command command|docs command|info command|list function|list hgetall hkeys hvals keys
    module|list sdiff sinter smembers sunion`,
  "request_policy:all_nodes":
    `acl|deluser acl|save acl|setuser client|setinfo client|setname config|resetstat
    config|rewrite config|set latency|doctor latency|graph latency|histogram latency|history
    latency|latest latency|reset script|flush script|load slowlog|get slowlog|len
    slowlog|reset`,
  "request_policy:all_shards":
    `cluster|slot-stats dbsize flushall flushdb function|delete function|flush function|kill
    function|load function|restore function|stats info keys memory|doctor
    memory|malloc-stats memory|purge memory|stats ping randomkey script|exists script|kill
    wait waitaof`,
  "request_policy:multi_shard": `del exists mget mset msetex touch unlink`,
  "request_policy:special": `hotkeys|get hotkeys|reset hotkeys|start hotkeys|stop scan`,
  "response_policy:agg_logical_and": `script|exists`,
  "response_policy:agg_min": `wait waitaof`,
  "response_policy:agg_sum": `dbsize del exists latency|reset slowlog|len touch unlink`,
  "response_policy:all_succeeded":
    `acl|deluser acl|save acl|setuser client|setinfo client|setname config|resetstat
    config|rewrite config|set flushall flushdb function|delete function|flush function|load
    function|restore memory|purge mset msetex ping script|flush script|load slowlog|reset`,
  "response_policy:one_succeeded": `function|kill script|kill`,
  "response_policy:special":
    `function|stats hotkeys|get info latency|doctor latency|graph latency|histogram
    latency|history latency|latest memory|doctor memory|malloc-stats memory|stats randomkey
    scan`,
};

/** Commands by their cost, where that differs from what their flags suggest. */
const BY_COMPLEXITY: Record<string, string> = {
  "O(1)": `bitfield blmove brpoplpush geodist geohash geopos hscan lmove pfcount psetex randomkey
    rename rpoplpush scan set setbit setex setrange srandmember sscan wait waitaof zscan`,
  "O(N)": `ardel arinsert armget armset arset client|kill client|list cluster|getkeysinslot
    cluster|nodes cluster|shards cluster|slots command|docs command|info command|list
    config|get digest exists function|dump function|list function|restore hdel hexpire
    hexpireat hexpiretime hgetdel hgetex hmget hmset hpersist hpexpire hpexpireat
    hpexpiretime hpttl hset hsetex httl lpop lpush lpushx mget pubsub|channels
    pubsub|shardchannels rpop rpush rpushx sadd script|flush script|load slowlog|get
    smismember srem touch zmscore`,
  "O(N*M)": `lcs sinter sintercard sinterstore zintercard`,
  "O(log(N))": `arget bzpopmax bzpopmin geoadd xack xclaim xdel zadd zcount zincrby zlexcount zrank
    zrevrank`,
  "O(log(N)+M)": `argetrange arscan xpending xrange xread xreadgroup xrevrange zrange zrangebylex
    zrangebyscore zrangestore zremrangebylex zremrangebyrank zremrangebyscore zrevrange
    zrevrangebylex zrevrangebyscore`,
  "O(M*log(N))": `bzmpop zmpop zpopmax zpopmin zrem`,
  "O(N*log(N))":
    `georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore
    sort sort_ro zdiff zdiffstore zinter zinterstore zunion zunionstore`,
  "That of the commands that it runs": `eval eval_ro evalsha evalsha_ro exec fcall fcall_ro`,
};

/** Returns a function that finds the rows of a table that list a command. It builds its index at first use. */
function finderIn(table: Record<string, string>): (command: Command) => string[] {
  let rows: [string, Set<string>][] | undefined;
  return ({ fullName }) => {
    rows ??= Object.entries(table).map(([label, names]) => [label, new Set(names.split(/\s+/))]);
    return rows.filter(([, names]) => names.has(fullName)).map(([label]) => label);
  };
}

/** Returns the tips of a command, as Redis 8.8 has them. */
export const tipsOf: (command: Command) => string[] = finderIn(BY_TIP);

const listedComplexity = finderIn(BY_COMPLEXITY);

/** Returns the cost of a command, where N is the size of its value or request, and M that of its result. */
export function complexityOf(command: Command): string {
  if (command.children !== undefined) return "That of the subcommand";
  const isQuick = (command.flags & FLAG.fast) !== 0 || command.container !== undefined;
  return listedComplexity(command)[0] ?? (isQuick ? "O(1)" : "O(N)");
}
