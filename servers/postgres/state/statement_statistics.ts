// The counters of the extension `pg_stat_statements` (PostgreSQL 15, appendix F.32).
import { detach } from "../../../_internal/detach.ts";
import { hashBytes64 } from "../functions/hash.ts";
import { type Token, tokenize } from "../syntax/lexer.ts";
import { RESERVED, words } from "../syntax/parser.ts";
import { encodeUtf8 } from "../types/binary.ts";

/** The default of `pg_stat_statements.max`. */
const MAX_ENTRIES = 5000;
const EVICTED_ENTRIES = MAX_ENTRIES / 20;
const MAX_TEXT_LENGTH = 8192;
const MODIFIED_TYPES = words("char character varchar varying numeric decimal bit time timestamp");

/** A statement without its constants. Statements that differ only in those, or in layout, share `id`. */
export interface Fingerprint {
  readonly id: bigint;
  readonly text: string;
}

/** The totals of one fingerprint and one role. */
export interface StatementEntry extends Fingerprint {
  readonly role: number;
  calls: number;
  rows: number;
  totalMs: number;
  minMs: number;
  maxMs: number;
  /** The sum of the squared deviations from the mean. */
  squaredMs: number;
}

/** `isLabel` says whether the token before a comma was a number that is not a value. */
function roleOf(tokens: Token[], at: number, isLabel: boolean): "constant" | "label" | undefined {
  const { kind, text } = tokens[at]!;
  const [previous, earlier] = [tokens[at - 1]?.text, tokens[at - 2]?.text ?? ""];
  if (kind === "number") {
    // Column numbers and type modifiers are part of the statement's shape.
    return previous === "by" || (previous === "," && isLabel) ||
        (previous === "(" && MODIFIED_TYPES.has(earlier))
      ? "label"
      : "constant";
  }
  if (kind === "string" || kind === "bits") return "constant";
  const isTest = previous === "is" || previous === "not";
  return kind === "word" && /^(?:true|false|null)$/.test(text) && !isTest ? "constant" : undefined;
}

function isSign(tokens: Token[], at: number): boolean {
  const [before, sign, after] = [tokens[at - 1], tokens[at]!, tokens[at + 1]];
  return sign.kind === "operator" && sign.text === "-" && after?.kind === "number" &&
    before !== undefined &&
    (before.kind === "operator" || /^[(,[]$/.test(before.text) || RESERVED.has(before.text));
}

/** Statements without a plan keep their constants, unless one may be a password. */
export function fingerprint(source: string, hasPlan: boolean): Fingerprint {
  const tokens = tokenize(source);
  const hides = hasPlan || tokens.some(({ text }) => text === "password");
  let number = tokens.reduce(
    (most, { kind, text }) => kind === "param" ? Math.max(most, +text) : most,
    0,
  );
  let text = "", shape = "", copied = 0, lastLabel = -Infinity;
  for (let at = 0; at < tokens.length; at++) {
    const { start } = tokens[at]!;
    if (hides && isSign(tokens, at)) at++;
    const token = tokens[at]!, role = hides && roleOf(tokens, at, lastLabel === at - 2);
    if (role === "label") lastLabel = at;
    shape += role === "constant" ? "?\0" : `${token.kind === "param" ? "$" : ""}${token.text}\0`;
    if (role !== "constant") continue;
    text += `${source.slice(copied, start)}$${++number}`;
    copied = token.end;
  }
  return {
    id: BigInt.asIntN(64, hashBytes64(encodeUtf8(shape), 0n)),
    text: detach((text + source.slice(copied)).slice(0, MAX_TEXT_LENGTH).toWellFormed()),
  };
}

/** The statements that have run in one database. */
export class StatementStatistics {
  readonly entries = new Map<string, StatementEntry>();
  /** How often the least used entries were dropped. */
  evictions = 0;
  /** When all entries were last dropped, in epoch microseconds. */
  resetMicros: number;

  constructor(nowMicros: number) {
    this.resetMicros = nowMicros;
  }

  record(statement: Fingerprint, role: number, rows: number, elapsedMs: number): StatementEntry {
    const key = `${role} ${statement.id}`;
    let entry = this.entries.get(key);
    if (!entry) {
      if (this.entries.size >= MAX_ENTRIES) this.#evict();
      const zeros = { calls: 0, rows: 0, totalMs: 0, maxMs: 0, squaredMs: 0 };
      this.entries.set(key, entry = { ...statement, ...zeros, role, minMs: elapsedMs });
    }
    // Welford's method.
    const deviation = entry.calls > 0 ? elapsedMs - entry.totalMs / entry.calls : 0;
    entry.squaredMs += deviation ** 2 * entry.calls / (entry.calls + 1);
    entry.calls++;
    entry.rows += rows;
    entry.totalMs += elapsedMs;
    entry.minMs = Math.min(entry.minMs, elapsedMs);
    entry.maxMs = Math.max(entry.maxMs, elapsedMs);
    return entry;
  }

  #evict(): void {
    const byUse = [...this.entries].sort(([, a], [, b]) => a.calls - b.calls);
    for (const [key] of byUse.slice(0, EVICTED_ENTRIES)) this.entries.delete(key);
    this.evictions++;
  }
}
