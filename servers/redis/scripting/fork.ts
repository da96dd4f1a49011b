/** A throwaway copy of the data, where Redis would fork: SCRIPT DEBUG YES. */
import { heapLimitBytes, heapUsedBytes } from "../../../_internal/memory.ts";
import { Client } from "../_client.ts";
import { Engine } from "../_engine.ts";
import { CommandError } from "../data/values.ts";
import type { Caller } from "../commands/caller.ts";
import { dumpValue, restoreValue } from "../rdb/dump.ts";

/** Most data that is copied; the server does nothing else meanwhile. */
const MAX_FORK_BYTES = 256 * 1024 * 1024;

/** A client on the same connection, of an engine that has a copy of the data and no files. @throws the reply. */
export function forkClient(client: Caller): Caller {
  const { engine } = client;
  if (
    engine.memory.rough() > Math.min(MAX_FORK_BYTES, (heapLimitBytes() - heapUsedBytes()) / 4)
  ) {
    throw new CommandError("ERR there is too much data to debug on a copy: use SCRIPT DEBUG SYNC");
  }
  const fork = new Engine(engine.config, engine.clock, engine.commands);
  fork.host = { ...engine.host!, flushed: () => {} };
  fork.onLog = engine.onLog;
  engine.dbs.forEach((db, index) => {
    const copy = fork.dbs[index]!;
    db.dict.keys.forEach((key, at) => {
      const value = db.dict.values[at]!;
      copy.put(key, typeof value === "string" ? value : restoreValue(dumpValue(value))!);
      if (db.expiry(key) >= 0) copy.setExpiry(key, db.expiry(key));
    });
  });
  const twin = new Client(fork, client.transport);
  twin.db = fork.dbs[client.db.index]!;
  twin.user = client.user;
  twin.resp = client.resp;
  return twin;
}
