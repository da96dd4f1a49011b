/**
 * The statement that gives an operation its role and settings. It goes ahead of the operation's own
 * messages, with no Sync in between. Both then share a round trip, a pooler's session and a
 * transaction, and the server itself takes the settings back when that transaction ends.
 */
import * as ANSWER from "./_answer_types.ts";
import {
  type Channel,
  MISSING_STATEMENT,
  type Statement,
  UNNAMED_PREFIX,
  writeBind,
  writeExecute,
  writeParse,
} from "./operations.ts";
import { PLAIN_TYPES } from "./plain_types.ts";
import type { ServerFields } from "./errors.ts";

/** The role and the settings with which an operation runs. */
interface RoleAndSettings {
  /** `undefined` for the login's own role. */
  readonly role: string | undefined;
  readonly settings: ReadonlyMap<string, string>;
}

/** A role and settings in the form in which they are sent. */
export interface Identity {
  readonly text: string;
  readonly values: readonly string[];
  /** The role and the server's own settings, which may change what the text of a statement means. */
  readonly scope: string;
}

/** The key of an {@linkcode Identity} in the options of a query. */
export const IDENTITY = Symbol("identity");

/** Options that may have an identity. */
export interface WithIdentity {
  readonly [IDENTITY]?: Identity | undefined;
}

/** By the number of settings. Their names are parameters too. */
const texts: string[] = [];

function textFor(count: number): string {
  const call = (at: number) => `pg_catalog.set_config($${2 * at + 1}, $${2 * at + 2}, true)`;
  return texts[count] ??= `SELECT ${Array.from({ length: count }, (_, at) => call(at)).join(", ")}`;
}

/** Returns the statement that sets a role and settings. */
export function identityOf({ role, settings }: RoleAndSettings): Identity {
  const values: string[] = [];
  const scope = [role];
  for (const [name, value] of settings) {
    values.push(name, value);
    if (!name.includes(".")) scope.push(name, value);
  }
  if (role !== undefined) values.push("role", role);

  return { text: textFor(values.length / 2), values, scope: JSON.stringify(scope) };
}

/** Writes an identity ahead of one operation, and consumes the responses. */
export class Preamble {
  readonly identity: Identity;
  /** Whether the server has yet to complete it. After an error, it is the statement that failed. */
  isPending = false;
  /** Whether it failed because the session no longer has its prepared statement. */
  isStale = false;
  #keep: boolean;
  #statement: Statement | undefined;
  #parses = false;

  constructor(identity: Identity, keep: boolean) {
    this.identity = identity;
    this.#keep = keep;
  }

  /** Writes its messages. An operation that starts again calls this again. */
  write(channel: Channel, mayRepeat: boolean): void {
    const { writer } = channel;
    const { text, values } = this.identity;
    const keep = this.#keep && mayRepeat && channel.keepsStatements;
    const found = keep ? channel.findStatement(text) : undefined;
    this.#parses = found === undefined;
    this.#statement = found ?? (keep ? channel.makeStatement(text) : undefined);

    if (this.#parses) writeParse(writer, this.#statement?.name ?? "", text);
    const prefix = this.#statement?.prefix ?? UNNAMED_PREFIX;
    writeBind({ writer, types: PLAIN_TYPES }, prefix, undefined, values, undefined, true);
    writeExecute(writer, "", 0);
    this.isPending = true;
  }

  /** Forgets a statement whose Parse was not sent, or not accepted. */
  withdraw(channel: Channel): void {
    if (this.#parses && this.#statement?.parsed === false) channel.dropStatement(this.#statement);
  }

  /** Takes a response while it is pending. */
  handle(type: number): void {
    if (type === ANSWER.commandComplete) this.isPending = false;
    else if (type === ANSWER.parseComplete && this.#statement) this.#statement.parsed = true;
  }

  /** Takes an error while it is pending. */
  refused(channel: Channel, { sqlState }: ServerFields): void {
    this.withdraw(channel);
    this.isStale = sqlState === MISSING_STATEMENT;
    if (!this.isStale || this.#statement === undefined) return;

    this.#keep = false;
    if (channel.dropStatement(this.#statement) && this.#statement.parsed) channel.stopKeeping();
  }
}

/** Returns the preamble that the options of a query ask for. */
export function preambleOf(options: object | undefined, keep: boolean): Preamble | undefined {
  const identity = (options as WithIdentity | undefined)?.[IDENTITY];
  return identity && new Preamble(identity, keep);
}
