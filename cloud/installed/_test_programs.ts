/** The installed programs of tests. `GROUNDWORK_REAL_PATH` chooses others than the machine's usual ones. */
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { serviceNamed } from "../services/catalog.ts";
import { startService } from "../testing/start.ts";
import type { TestService } from "../testing/test_service.ts";
import { readDeclared } from "./_declared.ts";
import { findProgram, type Program } from "./_find_program.ts";

function find(kind: string): Program | undefined {
  try {
    return findProgram(kind, kind, readDeclared(kind, undefined, undefined));
  } catch {
    return undefined;
  }
}

export const PROGRAMS = { postgres: find("postgres"), redis: find("redis") };
type Kind = keyof typeof PROGRAMS;

/** Returns the name of a test that needs programs, with the reason why it is ignored if one is missing. */
export function needing(kinds: readonly Kind[], name: string): { name: string; ignore: boolean } {
  const missing = kinds.filter((kind) => PROGRAMS[kind] === undefined);
  const reason = missing.length > 0 ? ` (needs an installed ${missing.join(" and ")})` : "";
  return { name: name + reason, ignore: missing.length > 0 };
}

/** Runs statements in a session of their own, and returns the rows of the last. */
export async function rowsOf(url: string, sql: string): Promise<object[]> {
  // Our engine loads at the first connection, which takes long from source on a busy machine.
  const patient = `${url}${url.includes("?") ? "&" : "?"}connect_timeout=0`;
  await using client = await PostgresConnection.connect(patient);
  return (await client.script(sql)).at(-1)!.rows;
}

export async function valueOf(url: string, sql: string): Promise<unknown> {
  return Object.values((await rowsOf(url, sql))[0]!)[0];
}

/** Starts an installed program as the test helpers start ours. */
export function startInstalled(
  kind: Kind,
  options: object = {},
  installation: object = {},
  settings: Record<string, unknown> = {},
): Promise<TestService> {
  const installed = { program: PROGRAMS[kind], ...installation };
  return startService(serviceNamed(kind), options, kind, { installed, settings });
}
