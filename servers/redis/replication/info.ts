/** The replication section of `INFO`. Sentinel and clients parse it, so the fields are those of Redis. */
import { systemClock } from "../../../_internal/time.ts";
import type { Config } from "../_config.ts";
import { lagOf } from "./followers.ts";
import type { PrimaryLink } from "./primary_link.ts";
import type { Replication } from "./replication.ts";

type Fields = Record<string, string | number>;

function linkFields(link: PrimaryLink, config: Config, offset: number): Fields {
  const { state, lostMs } = link;
  const isUp = state === "connected";
  const downSeconds = lostMs === undefined ? -1 : (systemClock.monotonic() - lostMs) / 1000;
  return {
    master_host: link.address.hostname,
    master_port: link.address.port,
    master_link_status: isUp ? "up" : "down",
    master_last_io_seconds_ago: isUp ? link.silentSeconds : -1,
    master_sync_in_progress: Number(state === "sync"),
    slave_read_repl_offset: offset,
    slave_repl_offset: offset,
    ...state === "sync" && { master_sync_read_bytes: link.readBytes },
    ...!isUp && { master_link_down_since_seconds: Math.floor(downSeconds) },
    slave_priority: config.number("replica-priority"),
    slave_read_only: Number(config.yes("replica-read-only")),
    replica_announced: Number(config.yes("replica-announced")),
  };
}

/** Returns the fields in order. */
export function replicationInfo({ engine, link, failoverState }: Replication): Fields {
  const { config, followers } = engine;
  const { history, offset } = followers;
  const needsReplicas = config.number("min-replicas-to-write") > 0 &&
    config.number("min-replicas-max-lag") > 0;
  return {
    role: link === undefined ? "master" : "slave",
    ...link && linkFields(link, config, offset),
    connected_slaves: followers.size,
    ...needsReplicas && { min_slaves_good_slaves: followers.countGood() },
    ...Object.fromEntries(
      followers.list().map((each, i) => [
        `slave${i}`,
        `ip=${each.ip},port=${each.port},` +
        // Redis shows `send_bulk` only for a snapshot that is complete, and this one is sent as it is made.
        `state=${each.state === "online" ? "online" : "wait_bgsave"},offset=${each.offset},` +
        `lag=${lagOf(each)}`,
      ]),
    ),
    replicas_waiting_psync: 0,
    master_failover_state: failoverState,
    master_replid: history.id,
    master_replid2: history.previousId,
    master_repl_offset: offset,
    second_repl_offset: history.previousOffset,
    repl_backlog_active: Number(history.isActive),
    repl_backlog_size: config.number("repl-backlog-size"),
    repl_backlog_first_byte_offset: history.isActive ? history.offset - history.length + 1 : 0,
    repl_backlog_histlen: history.length,
  };
}
