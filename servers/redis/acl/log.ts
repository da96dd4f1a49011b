/** ACL LOG: the latest denied requests and failed logins. */
import { detach } from "../../../_internal/detach.ts";
import type { Denial } from "./selector.ts";
import type { Client } from "../_client.ts";
import { describe } from "../_client_info.ts";
import { utf8 } from "../data/values.ts";
import type { Config } from "../_config.ts";
import type { Stats } from "../_stats.ts";

/**
 * An event is counted in an equal one among this many newest, if that is at most this old. Both
 * numbers are Redis', since they decide the counts that ACL LOG shows.
 */
const GROUP_ENTRIES = 10;
const GROUP_MS = 60_000;
/** Bytes that are kept of a text that a client has chosen. */
const MAX_TEXT_BYTES = 4_096;

interface Entry {
  id: number;
  count: number;
  reason: Denial["reason"] | "auth";
  context: "toplevel" | "multi" | "lua";
  object: string;
  username: string;
  clientInfo: string;
  /** Epoch milliseconds of the first and the latest event. */
  createdMs: number;
  updatedMs: number;
}

/** The beginning of a text, as a copy: a slice would keep the whole alive. */
function clip(text: string): string {
  return detach(text.slice(0, MAX_TEXT_BYTES));
}

/** The parts of the engine that the ACL log needs. */
export interface AclLogHost {
  readonly now: number;
  readonly config: Config;
  readonly stats: Stats;
  readonly script: { readonly client: Client } | undefined;
}

/** The security events of a server. */
export class AclLog {
  /** Newest first. */
  readonly entries: Entry[] = [];
  #nextId = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: AclLogHost) {}

  /** Records and counts an event. */
  add(client: Client, reason: Entry["reason"], object: string, username: string): void {
    const { now, stats, config, script } = this.engine;
    const inMulti = client.queue !== null || client.inExec;
    const entry: Entry = {
      id: this.#nextId,
      count: 1,
      reason,
      context: script?.client === client ? "lua" : inMulti ? "multi" : "toplevel",
      object: clip(object),
      username: clip(username),
      clientInfo: clip(utf8(describe(client))),
      createdMs: now,
      updatedMs: now,
    };
    const at = this.entries.slice(0, GROUP_ENTRIES).findIndex((old) => repeats(entry, old));
    if (at < 0) this.#nextId++;
    else {
      const { id, count, createdMs } = this.entries.splice(at, 1)[0]!;
      Object.assign(entry, { id, count: count + 1, createdMs });
    }
    this.entries.unshift(entry);
    this.entries.splice(config.number("acllog-max-len"));
    stats.denied[reason]++;
  }
}

function repeats(entry: Entry, old: Entry): boolean {
  return entry.updatedMs - old.updatedMs <= GROUP_MS &&
    (["reason", "context", "object", "username"] as const).every((field) =>
      entry[field] === old[field]
    );
}
