/**
 * The program that {@linkcode runInProcess} starts: it reads a request from stdin, runs one
 * statement, and writes the answer to stdout. It imports nothing that needs an import map.
 */
import { DatabaseSync } from "node:sqlite";
import { addFunctions } from "./sqlite_functions.ts";
import { prepareFirst, readRows } from "./sqlite_rows.ts";
import { DatabaseError } from "../errors.ts";
import { translate } from "./sqlite_errors.ts";
import type { ProcessAnswer, ProcessRequest } from "./query_process.ts";

/** What SQLite itself may take, for sorting and the like. */
const HEAP_LIMIT_BYTES = 256 * 1024 * 1024;
const BUSY_TIMEOUT_MS = 1_000;
const COMMENT = /--[^\n]*|\/\*[^]*?\*\//g;
const OPENS_FILES = /^[\s;]*(?:attach|vacuum)\b/i;

/** Cells as texts: numbers past 2^53 and bytes have no JSON of their own. */
function show(cell: unknown, most: number): string | null {
  if (cell === null) return null;
  if (cell instanceof Uint8Array) {
    return `x'${cell.subarray(0, most).toHex()}'${cell.length > most ? "…" : ""}`;
  }
  const text = String(cell);
  return text.length > most ? `${text.slice(0, most)}…` : text;
}

function typeOf(cell: unknown): string {
  if (cell === null) return "null";
  if (cell instanceof Uint8Array) return "blob";
  return typeof cell === "string" ? "text" : typeof cell === "bigint" ? "integer" : "real";
}

function run(request: ProcessRequest): ProcessAnswer {
  const { path, text, maxRows, maxCellLength, readOnly } = request;
  const database = new DatabaseSync(path, { readOnly, timeout: BUSY_TIMEOUT_MS });
  try {
    addFunctions(database);
    database.exec(`PRAGMA hard_heap_limit = ${HEAP_LIMIT_BYTES}`);
    const statement = prepareFirst(database, text);
    const rest = text.slice(statement.sourceSQL.length);
    if (/[^\s;]/.test(rest.replaceAll(/--[^\n]*/g, ""))) {
      throw new DatabaseError("bad_query", "one statement at a time");
    }
    // Deno refuses these itself, by the permissions of this process.
    if (!("Deno" in globalThis) && OPENS_FILES.test(text.replaceAll(COMMENT, " "))) {
      throw new DatabaseError("bad_query", "ATTACH and VACUUM are not allowed here");
    }
    const columns = statement.columns().map(({ name }) => name);
    if (columns.length === 0) {
      // The last inserted key may not fit into a number.
      statement.setReadBigInts(true);
      const { changes } = statement.run();
      return { columns, rows: [], changes: Number(changes), isCut: false };
    }
    const rows: (string | null)[][] = [];
    const types: string[][] = [];
    const result = { columns, rows, ...request.types && { types } };
    for (const row of readRows(database, { text, parameters: [] }, { wide: true })) {
      if (rows.length === maxRows) return { ...result, changes: rows.length, isCut: true };
      rows.push(row.map((cell) => show(cell, maxCellLength)));
      if (request.types) types.push(row.map(typeOf));
    }
    return { ...result, changes: rows.length, isCut: false };
  } finally {
    database.close();
  }
}

async function main(): Promise<void> {
  const request = await new Response(Deno.stdin.readable).json() as ProcessRequest;
  // A line break tells the parent that the statement's time begins.
  console.log();
  let answer: unknown;
  try {
    answer = run(request);
  } catch (cause) {
    const { code, message } = translate(cause, request.text);
    answer = { code, message };
  }
  const bytes = new TextEncoder().encode(JSON.stringify(answer));
  for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
}

if (import.meta.main) await main();
