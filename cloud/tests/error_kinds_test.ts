import { assertEquals } from "@std/assert";
import { PeerError } from "../../cache/mod.ts";
import { RedisConnectionError, RedisTimeoutError } from "../../cache/redis_client/mod.ts";
import { GitError } from "../../git/mod.ts";
import { CorruptionError, ReadOnlyError } from "../../kv/mod.ts";
import { DatabaseError } from "../../orm/mod.ts";
import { RaftError } from "../../raft/mod.ts";
import { RpcError } from "../../rpc/mod.ts";
import { KafkaError } from "../../servers/broker/client/mod.ts";
import { ShardedError } from "../../servers/denokv/mod.ts";

const ERRORS_BY_KIND = {
  outcome_unknown: [
    new ReadOnlyError("a write", new Error("EIO"), true),
    new DatabaseError("unknown_outcome", ""),
    new RaftError("outcome_unknown", ""),
    new RpcError("timeout", ""),
    new RpcError("unavailable", ""),
    new RedisConnectionError("ERR_REDIS_IN_FLIGHT", "", { sent: true }),
    new RedisTimeoutError("", 1, true),
    new KafkaError("network_exception", "", { isOutcomeUnknown: true }),
    new ShardedError("unknown_outcome", ""),
  ],
  unavailable: [
    new DatabaseError("connection", ""),
    new RaftError("no_leader", ""),
    new RpcError("unavailable", "", { notStarted: true }),
    new RedisConnectionError("ERR_REDIS_CONNECT", ""),
    new KafkaError("network_exception", ""),
    new PeerError("unreachable", ""),
  ],
  corrupt: [
    new CorruptionError("000001.log", 0, ""),
    new DatabaseError("other", "", { sqlState: "XX001" }),
    new DatabaseError("other", "", { sqlState: "11" }),
    new RaftError("corrupted", ""),
    new GitError("corrupt", ""),
  ],
};

for (const [kind, errors] of Object.entries(ERRORS_BY_KIND)) {
  Deno.test(`every module has the kind \`${kind}\` for that failure`, () => {
    for (const error of errors) assertEquals(error.kind, kind, `${error.name}: ${error.code}`);
  });
}
