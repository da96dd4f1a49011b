// @ts-nocheck: tests need no type annotations
/** Runs one program on `pg` and on the adapter. */
import { stub } from "@std/testing/mock";
import process from "node:process";
import { asPgPool, PostgresPool } from "../mod.ts";

/** The result of a call, or how it failed. */
export async function settled(call) {
  let promise;
  try {
    promise = call();
  } catch {
    return "thrown";
  }
  try {
    return await promise;
  } catch ({ code, message }) {
    const isServers = /^[0-9A-Z]{5}$/.test(code ?? "");
    return { rejected: isServers ? code : message === "Query read timeout" ? "timeout" : "other" };
  }
}

/** Runs a function with some of `pg.defaults` changed. */
export async function withDefaults(pg, changes, run) {
  const before = { ...pg.defaults };
  Object.assign(pg.defaults, changes);
  try {
    return await run();
  } finally {
    for (const name of Object.keys(changes)) {
      if (name in before) pg.defaults[name] = before[name];
      else delete pg.defaults[name];
    }
  }
}

/** Runs a function in another time zone. */
export async function inZone(zone, run) {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  process.env.TZ = zone;
  try {
    return await run();
  } finally {
    process.env.TZ = timeZone;
  }
}

/** Returns the result of a program on a pool of `pg` with one connection. */
export async function onPg(pg, url, program) {
  const pool = new pg.Pool({ connectionString: url, max: 1 });
  try {
    return await program(pool);
  } finally {
    if (!pool.ending) await pool.end();
  }
}

/** Returns the result of a program on the adapter, and what that has warned of. */
export async function onAdapter(url, program, module) {
  const warnings = [];
  using _log = stub(console, "warn", (line) => warnings.push(line));
  const pool = new PostgresPool(url, { max: 1 });
  try {
    return { result: await program(asPgPool(pool, module)), warnings };
  } finally {
    await pool.close({ timeoutMs: 0 });
  }
}
