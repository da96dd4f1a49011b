/** `tsvector`: the lexemes of a document with their positions (PostgreSQL 15, section 8.11.1). */
import { Buffer } from "node:buffer";
import { SqlError } from "../sql_error.ts";
import { binaryForm, invalidBinary } from "./binary.ts";
import { identity } from "./identity.ts";
import { Scanner } from "./scanner.ts";
import { compareText } from "./text.ts";
import type { Type } from "./type.ts";

export interface Position {
  readonly at: number;
  /** An index into {@linkcode WEIGHTS}. */
  readonly weight: number;
}

/** Lexemes in order, each with ascending positions or with none. */
export type TsVector = ReadonlyMap<string, readonly Position[]>;

export const WEIGHTS = "DCBA";
export const MAX_POSITION = 16_383;
export const MAX_LEXEME_BYTES = 2_046;
const MAX_POSITIONS = 256;
const MAX_VECTOR_BYTES = 1_048_575;

/** The bytes that PostgreSQL stores for lexemes and positions, which its limit and order go by. */
function storedBytes(vector: TsVector): number {
  let size = 0;
  for (const [lexeme, { length }] of vector) {
    size += Buffer.byteLength(lexeme);
    if (length > 0) size += size % 2 + 2 + 2 * length;
  }
  return size;
}

/** Sorts and merges entries. Of two weights at one position the higher stays. */
export function vectorOf(entries: Iterable<readonly [string, readonly Position[]]>): TsVector {
  const groups = [...Map.groupBy(entries, ([lexeme]) => lexeme)];
  const vector = new Map<string, Position[]>();
  for (const [lexeme, group] of groups.sort(([a], [b]) => compareText(a, b))) {
    const positions = group.flatMap(([, positions]) => positions)
      .map(({ at, weight }) => ({ at: Math.min(at, MAX_POSITION), weight }))
      .sort((a, b) => a.at - b.at || b.weight - a.weight)
      .filter(({ at }, i, all) => at !== all[i - 1]?.at);
    vector.set(lexeme, positions.slice(0, MAX_POSITIONS));
  }
  const size = storedBytes(vector);
  if (size <= MAX_VECTOR_BYTES) return vector;
  const sizes = `${size} bytes, max ${MAX_VECTOR_BYTES} bytes`;
  throw new SqlError("54000", `string is too long for tsvector (${sizes})`);
}

export function quoteLexeme(lexeme: string): string {
  return `'${lexeme.replace(/['\\]/g, "$&$&")}'`;
}

/** Reads what the text forms of `tsvector` and `tsquery` have in common. */
export class LexemeScanner extends Scanner {
  constructor(text: string, readonly type: "tsvector" | "tsquery", readonly isStored = false) {
    super(text);
  }

  error(problem = "syntax error"): SqlError {
    return new SqlError("42601", `${problem} in ${this.type}: "${this.text}"`);
  }

  /** A quoted lexeme, or a bare one up to a character that `end` matches. */
  lexeme(end: RegExp): string {
    const isQuoted = this.accept("'");
    let lexeme = "";
    const isOver = () =>
      isQuoted
        ? this.accept("'") && this.peek() !== "'"
        : lexeme !== "" && (this.done || end.test(this.peek()!));
    while (!isOver()) {
      if (this.done) throw this.error();
      if (this.accept("\\") && this.done) {
        throw new SqlError("42601", `there is no escaped character: "${this.text}"`);
      }
      lexeme += this.next();
    }
    if (lexeme === "") throw this.error();
    const size = Buffer.byteLength(lexeme);
    if (size <= MAX_LEXEME_BYTES || this.isStored) return lexeme;
    throw new SqlError("54000", `word is too long (${size} bytes, max ${MAX_LEXEME_BYTES} bytes)`);
  }
}

function readPositions(scanner: LexemeScanner): Position[] {
  const positions: Position[] = [];
  do {
    const [, digits, letter = "D"] = scanner.match(/(\d+)([a-d])?(?![^\s,])/iy) ?? [];
    if (digits === undefined) throw scanner.error();
    if (Number(digits) === 0) throw scanner.error("wrong position info");
    positions.push({ at: Number(digits), weight: WEIGHTS.indexOf(letter.toUpperCase()) });
  } while (scanner.accept(","));
  return positions;
}

function format(vector: TsVector): string {
  return Array.from(vector, ([lexeme, positions]) => {
    const list = positions.map(({ at, weight }) => at + (weight ? WEIGHTS[weight]! : ""));
    return quoteLexeme(lexeme) + (list.length > 0 ? `:${list}` : "");
  }).join(" ");
}

function compare(a: TsVector, b: TsVector): number {
  let order = storedBytes(a) - storedBytes(b) + 4 * (a.size - b.size) || a.size - b.size;
  const others = b.entries();
  for (const [lexeme, left] of a) {
    if (order !== 0) break;
    const [other, right] = others.next().value!;
    order = Math.sign(right.length) - Math.sign(left.length) || compareText(lexeme, other) ||
      right.length - left.length;
    left.forEach(({ at, weight }, i) => order ||= right[i]!.at - at || right[i]!.weight - weight);
  }
  return order;
}

export const tsvector: Type<TsVector> = {
  ...identity("tsvector", [3614, 3643], "U", -1),
  parse(text, context) {
    const scanner = new LexemeScanner(text, "tsvector", context.readsStored);
    const entries: [string, Position[]][] = [];
    while (!scanner.skipSpace().done) {
      entries.push([scanner.lexeme(/[\s:]/), scanner.accept(":") ? readPositions(scanner) : []]);
    }
    return vectorOf(entries);
  },
  format,
  ...binaryForm<TsVector>((reader, context) => {
    const entries: [string, Position[]][] = [];
    for (let count = reader.int(4); count > 0; count--) {
      const lexeme = reader.cstring(context);
      const words = Array.from({ length: reader.int(2) }, () => reader.int(2));
      const positions = words.map((word) => ({ at: word & MAX_POSITION, weight: word >> 14 & 3 }));
      if (lexeme === "" || positions.some(({ at }) => at === 0)) throw invalidBinary();
      entries.push([lexeme, positions]);
    }
    return vectorOf(entries);
  }, (writer, vector, context) => {
    writer.int(4, vector.size);
    for (const [lexeme, positions] of vector) {
      writer.cstring(lexeme, context).int(2, positions.length);
      for (const { at, weight } of positions) writer.int(2, weight << 14 | at);
    }
  }),
  compare,
  hashKey: format,
};
