import { systemClock } from "../../_internal/time.ts";
import { Statement, writeClose } from "./operations.ts";
import { currentSchemaVersion } from "./schema_version.ts";
import type { MessageWriter } from "./writer.ts";

/** The server does not report changes of the schema, so a statement is parsed again this often. */
const MAX_AGE_MS = 1_000;

interface Entry {
  readonly statement: Statement;
  readonly schemaVersion: number;
  readonly createdMs: number;
  /** When it was last used, in uses of the cache. */
  used: number;
}

/** The statements that one connection has prepared. */
export class StatementCache {
  readonly #maxStatements: number;
  readonly #entries = new Map<string, Entry>();
  /** Behind a pooler, clients share sessions, and none may find another's statement by its name. */
  readonly #prefix = `s${crypto.getRandomValues(new Uint8Array(9)).toHex()}_`;
  #uses = 0;
  /** Statements that the server still has, and that are closed with the next that is parsed. */
  readonly #dropped: string[] = [];
  /** How many of them have their Close written, in messages that may yet be withdrawn. */
  #closing = 0;

  constructor(maxStatements: number) {
    this.#maxStatements = maxStatements;
  }

  /** Returns the statement of a key, unless it may be out of date. */
  find(key: string): Statement | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;

    const ageMs = Math.abs(systemClock.now() - entry.createdMs);
    if (entry.schemaVersion !== currentSchemaVersion() || ageMs > MAX_AGE_MS) {
      this.drop(entry.statement);
      return undefined;
    }
    entry.used = ++this.#uses;
    return entry.statement;
  }

  /** Adds a statement, and writes the messages that close those that were dropped. */
  add(key: string, writer: MessageWriter): Statement {
    if (this.#entries.size >= this.#maxStatements) this.#evict();
    for (const name of this.#dropped) writeClose(writer, "S", name);
    this.#closing = this.#dropped.length;

    const used = ++this.#uses;
    const statement = new Statement(`${this.#prefix}${used}`, key);
    this.#entries.set(key, {
      statement,
      schemaVersion: currentSchemaVersion(),
      createdMs: systemClock.now(),
      used,
    });
    return statement;
  }

  /** A scan costs less than keeping the entries in order. */
  #evict(): void {
    let oldest: Entry | undefined;
    for (const entry of this.#entries.values()) {
      if (oldest === undefined || entry.used < oldest.used) oldest = entry;
    }
    this.drop(oldest!.statement);
  }

  /** Records whether the messages of the last {@linkcode add} are sent or were withdrawn. */
  confirm(isSent: boolean): void {
    if (this.#closing === 0) return;
    if (isSent) this.#dropped.splice(0, this.#closing);
    this.#closing = 0;
  }

  /** Drops a statement, and tells whether it was here. Closing an unknown one is not an error. */
  drop(statement: Statement): boolean {
    if (this.#entries.get(statement.key)?.statement !== statement) return false;
    this.#entries.delete(statement.key);
    this.#dropped.push(statement.name);
    if (statement.twinName !== undefined) this.#dropped.push(statement.twinName);
    return true;
  }

  /** Drops all statements. */
  clear(): void {
    for (const { statement } of this.#entries.values()) this.drop(statement);
  }
}
