/** The hash by which members compare their states. */
import { createHash } from "node:crypto";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { codecs, type Database } from "../../kv/mod.ts";
import { digestOf } from "./_commands.ts";

/** The first byte of V8's serialization. */
const STRUCTURED_TAG = 0xff;
/** The first byte of every key of the program. */
const NAMESPACES = Uint8Array.of(0x21);

/** Returns a `structured` value decoded, since equal values can have different bytes, and any other as it is. */
export function comparableValue(bytes: Uint8Array): unknown {
  try {
    return bytes[0] === STRUCTURED_TAG ? codecs.structured.decode(bytes) : bytes;
  } catch {
    return bytes;
  }
}

/** Hashes the program's keys, values and expiry times as they are at the call. Commands go on meanwhile. */
export async function hashEntries(database: Database): Promise<string> {
  using snapshot = database.snapshot();
  const hash = createHash("sha256");
  for (const [key, bytes] of database.iterator({ prefix: NAMESPACES, snapshot })) {
    const value = comparableValue(bytes);
    const content = value === bytes ? bytes : codecs.utf8.encode(`${digestOf(value)}`);
    const expires = database.expiresSync(key, { snapshot });
    hash.update(`${key.length} ${content.length} ${expires} `).update(key).update(content);

    const turn = turnIfDue();
    if (turn) await turn;
  }
  // This read throws if the database was closed meanwhile, so a part never passes for the whole.
  database.getSync(NAMESPACES, { snapshot });
  return hash.digest("hex");
}
