import { assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { Buffer } from "node:buffer";
import { until } from "../../_internal/testing/until.ts";
import { Engine, SqlError } from "./mod.ts";

export async function engineWith(sql: string): Promise<Engine> {
  const engine = await Engine.open();
  await engine.query(sql);
  return engine;
}

/** All values of a result, row after row. */
export async function valuesOf(
  session: Pick<Engine, "query">,
  sql: string,
  ...params: unknown[]
): Promise<unknown[]> {
  return (await session.query(sql, params)).rows.flatMap(Object.values);
}

/**
 * Waits until some sessions sleep or wait for a lock. A query may start a moment after its call, and
 * would miss a clock that has advanced meanwhile.
 */
export async function untilWaiting(engine: Engine, sessions: number): Promise<void> {
  await using observer = engine.session();
  const waiting = "select from pg_stat_activity where wait_event_type in ('Timeout', 'Lock')";
  await until(async () => (await observer.query(waiting)).rows.length === sessions);
}

export async function assertFails(query: Promise<unknown>, code: string): Promise<void> {
  const error = await assertRejects(() => query, SqlError);
  assertEquals(error.code, code, error.message);
}

/** Resolves once some session waits for a lock. */
export async function untilBlocked(engine: Engine): Promise<void> {
  for (let tries = 0; tries < 10_000; tries++) {
    if ((await engine.query("select from pg_locks where not granted")).rowCount > 0) return;
    await delay(5);
  }
  throw new Error("No session waits for a lock");
}

/** A message of the protocol. The startup message has no type. */
export function frame(type: string, body = ""): Buffer {
  const bytes = Buffer.from(`${type}    ${body}`, "latin1");
  bytes.writeInt32BE(body.length + 4, type.length);
  return bytes;
}

export const STARTUP = frame("", "\0\x03\0\0user\0postgres\0\0");
