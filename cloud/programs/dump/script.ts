/** The plain format: a script for psql. */
import { Buffer } from "node:buffer";
import { Failure } from "../errors.ts";
import type { Archive, Entry } from "./archive.ts";
import { banner, oneLine, quoteIfNeeded } from "./sql_text.ts";
import { type RestoreOptions, stepsOf } from "./steps.ts";

/** The mode `INV_WRITE` of `lo_open()`. */
const FOR_WRITING = 0x20000;

/** Returns psql's command that goes to another database of the server. */
export function connectCommand(database: string): string {
  if (/[\r\n]/.test(database)) {
    throw new Failure(`error: a script cannot name the database ${JSON.stringify(database)}`);
  }
  if (/^[\w.]+$/.test(database)) return `\\connect ${quoteIfNeeded(database)}\n`;
  const login = `dbname='${database.replace(/['\\]/g, "\\$&")}'`;
  return `\\connect -reuse-previous=on ${quoteIfNeeded(login)}\n`;
}

/** Returns psql's commands that forbid its other commands and allow them again, if there is a key. */
export function restrictionOf(key: string | undefined): [begin: string, end: string] {
  if (key === undefined) return ["", ""];
  if (!/^[a-z\d]+$/i.test(key)) throw new Failure("error: --restrict-key takes letters and digits");
  return [`\\restrict ${key}\n\n`, `\\unrestrict ${key}\n\n`];
}

/** Yields the statements that fill an entry's large objects. They need a transaction. */
export async function* largeObjectStatements(
  archive: Archive,
  entry: Entry,
): AsyncIterable<string> {
  for await (const { oid, chunks } of archive.largeObjectsOf(entry)) {
    // The only object that is open has the descriptor 0.
    yield `SELECT pg_catalog.lo_open('${oid}', ${FOR_WRITING});\n`;
    for await (const chunk of chunks) {
      yield `SELECT pg_catalog.lowrite(0, '\\x${Buffer.from(chunk).toString("hex")}');\n`;
    }
    yield "SELECT pg_catalog.lo_close(0);\n\n";
  }
}

export async function* scriptOf(
  archive: Archive,
  options: RestoreOptions,
  restrictKey: string | undefined,
): AsyncIterable<string | Uint8Array> {
  const { serverVersion, writerVersion } = archive.origin;
  const [restrict, unrestrict] = restrictionOf(restrictKey);
  yield `${banner("PostgreSQL database dump")}${restrict}`;
  yield `-- Dumped from database version ${oneLine(serverVersion)}\n`;
  yield `-- Dumped by pg_dump version ${oneLine(writerVersion)}\n\n`;

  for (const step of stepsOf(archive.entries, options, parseInt(serverVersion))) {
    if (step.kind === "comment" || step.kind === "sql") yield step.text;
    else if (step.kind === "connect") {
      yield `${unrestrict.replace(/\n$/, "")}${connectCommand(step.database)}${restrict || "\n"}`;
    } else if (step.kind === "large objects") yield* largeObjectStatements(archive, step.entry);
    else {
      yield step.entry.copy ?? "";
      yield* archive.rowsOf(step.entry);
    }
  }
  yield `${banner("PostgreSQL database dump complete")}${unrestrict}`;
}
