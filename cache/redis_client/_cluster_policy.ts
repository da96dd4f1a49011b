/**
 * Commands that a cluster runs on several nodes, and how their replies become one.
 *
 * Source: the tips `request_policy` and `response_policy` of `COMMAND INFO` in Redis 7.
 */
import { isReadOnly, nameOf } from "./_command_table.ts";
import type { Words } from "./_encode.ts";
import { allParts } from "./_partial_writes.ts";
import { array, integer } from "./_replies.ts";
import { RedisUsageError } from "./errors.ts";
import type { RedisReply } from "./reply.ts";

/** How replies of all nodes become one. */
type Merge = (replies: RedisReply[]) => RedisReply;

const first: Merge = (replies) => replies[0]!;
const sum: Merge = (replies) => replies.reduce<number>((total, reply) => total + integer(reply), 0);
const least: Merge = (replies) => Math.min(...replies.map(integer));
const together: Merge = (replies) => replies.flatMap(array);
/** The least of each place: whether all nodes have a script. */
const leastOfEach: Merge = (replies) =>
  array(replies[0]!).map((_, i) => Math.min(...replies.map((reply) => integer(array(reply)[i]!))));

const POLICIES = new Map<string, Merge>();
for (
  const [merge, names] of [
    [
      first,
      ["FLUSHALL", "FLUSHDB", "CONFIG SET", "CONFIG RESETSTAT", "CONFIG REWRITE", "SCRIPT LOAD"],
    ],
    [first, ["SCRIPT FLUSH", "FUNCTION LOAD", "FUNCTION DELETE", "FUNCTION FLUSH"]],
    [first, ["FUNCTION RESTORE", "SLOWLOG RESET", "MEMORY PURGE"]],
    [sum, ["DBSIZE", "SLOWLOG LEN", "LATENCY RESET"]],
    [least, ["WAIT"]],
    [leastOfEach, ["WAITAOF", "SCRIPT EXISTS"]],
    [together, ["KEYS"]],
  ] as const
) for (const name of names) POLICIES.set(name, merge);

/** Commands that end something on the one node where it runs. */
const ANYWHERE = new Set(["SCRIPT KILL", "FUNCTION KILL"]);

/**
 * How a command runs on all nodes that take writes; undefined for one that runs on one node.
 *
 * @throws {RedisUsageError} for a command whose replies cannot become one.
 */
export function clusterPolicy(
  words: Words,
): ((run: () => Promise<RedisReply>[]) => Promise<RedisReply>) | undefined {
  const name = nameOf(words);
  if (name === "SCAN") {
    throw new RedisUsageError(
      "Cannot run SCAN on a cluster, whose nodes have cursors of their own: use scan()",
    );
  }
  const full = `${name} ${String(words[1]).toUpperCase()}`;
  if (ANYWHERE.has(full)) {
    return (run) => Promise.any(run()).catch((error) => Promise.reject(error.errors[0]));
  }
  const merge = POLICIES.get(name) ?? POLICIES.get(full);
  if (merge === undefined) return undefined;
  return async (run) => merge(await allParts(run(), !isReadOnly(words)));
}
