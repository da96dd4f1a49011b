/**
 * Pairs keys whose columns store the same value of the program's in different ways.
 *
 * Each parent's key is read by its own mapping, and written by that of the related column. Columns
 * that a foreign key ties, or whose mappings agree, are paired by their stored values instead.
 *
 * @module
 */
import type { Column } from "../column.ts";
import { areTied } from "../columns/references.ts";
import type { Dialect } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { dialectText, Sql } from "../sql.ts";
import { attempt, isNumberKind, storeAlike } from "../values/mappings.ts";
import { familyOf, identityOfPart, type Key } from "./relation_keys.ts";
import type { Side } from "./relation_pairing.ts";

/** The parents' keys, and the columns in whose form they are. */
export interface SideKeys {
  readonly side: Side;
  /** `undefined` for a parent that has no related rows. */
  readonly keys: readonly (Key | undefined)[];
}

/** Stands for a value whose type the related column does not take. */
const REFUSED = Symbol("refused");

/** The positions in a key at which the models allow one value to be stored in two ways. */
export function partsMappedApart(parent: Side, related: Side): number[] {
  return parent.columns.flatMap((own, at) => {
    const other = related.columns[at]!;
    return own.codec === other.codec || areTied(own, other) ? [] : [at];
  });
}

function read({ codec }: Column, stored: unknown): unknown {
  return codec === undefined ? stored : codec.read(stored);
}

function write({ codec }: Column, content: unknown): unknown {
  return codec === undefined ? content : codec.write(content);
}

/** A value that is equal for values that show the same. */
function shown(content: unknown): unknown {
  if (typeof content !== "object" && typeof content !== "function") return identityOfPart(content);
  if (content instanceof Uint8Array) return identityOfPart(content);
  return attempt(() => JSON.stringify(content));
}

/** A safe `bigint` counts as a number, as it does in a key. */
function typeOf(content: unknown): string {
  return typeof content === "bigint" ? "number" : typeof content;
}

/** Compares two values of the program's. What an object hides shows in the way that it is stored. */
function isSameValue(column: Column, first: unknown, second: unknown): boolean {
  if (typeOf(first) !== typeOf(second) || shown(first) !== shown(second)) return false;
  if (typeof first !== "object" && typeof first !== "function") return true;

  const [one, other] = [first, second].map((each) => shown(attempt(() => write(column, each))));
  return one === other;
}

/** Whether two columns write a value alike, and read it from the same stored one. */
function agreeOn(own: Column, related: Column, stored: unknown, content: unknown): boolean {
  // Each kind of numbers has its own type in JavaScript.
  const spell = isNumberKind(own.kind) && isNumberKind(related.kind) ? String : shown;
  return attempt(() => {
    const [first, second] = [write(own, content), write(related, content)];
    if (spell !== String && typeOf(first) !== typeOf(second)) return false;
    return spell(first) === spell(second) && isSameValue(own, content, read(related, stored));
  }) ?? false;
}

/** A value as a part of the related column's key; `undefined` if no row can be read as that value. */
function partFor(own: Column, related: Column, content: unknown, dialect: Dialect): unknown {
  if (content === null || content === undefined) return undefined;

  const stored = attempt(() => write(related, content));
  if (stored === null) return undefined;
  const cell = stored === undefined ? stored : attempt(() => dialect.encode(related.kind!, stored));
  if (cell === undefined) return REFUSED;

  const part = familyOf(related) ? stored : cell;
  if (related.codec === undefined) return part;

  // A mapping may write something even for a value that it does not know, as `indexOf()` does.
  const found = attempt(() => read(related, dialect.decode(related.kind!, cell)));
  if (isSameValue(own, content, found)) return part;
  const isOtherType = found !== undefined && found !== null && typeOf(found) !== typeOf(content);
  const canJoin = own.kind === related.kind || [own.kind, related.kind].every(isNumberKind);
  return isOtherType && canJoin ? REFUSED : undefined;
}

/** The related column's form of each part; `undefined` if the stored values are to be paired. */
function convertParts(
  parts: readonly unknown[],
  own: Column,
  related: Column,
  dialect: Dialect,
): Map<unknown, unknown> | undefined {
  const values = [...new Set(parts)].map((part) => {
    const stored = familyOf(own) ? part : dialect.decode(own.kind!, part);
    return { part, stored, content: read(own, stored) };
  });
  if (values.every(({ stored, content }) => agreeOn(own, related, stored, content))) {
    return undefined;
  }

  const converted = values.map(({ content }) => partFor(own, related, content, dialect));
  // Values of different types, such as an object and a plain ID, are never equal in the program.
  if (converted.every((part) => part === REFUSED)) return undefined;
  return new Map(
    values.map(({ part }, at) => [part, converted[at] === REFUSED ? undefined : converted[at]]),
  );
}

/** Gives the parts at `positions` the form of the related columns, where that is another. */
export function keysForRelated(
  given: SideKeys,
  related: Side,
  positions: readonly number[],
  dialect: Dialect,
): SideKeys {
  let { side, keys } = given;
  for (const at of positions) {
    const parts = keys.filter((key) => key !== undefined).map((key) => key[at]);
    const converted = convertParts(parts, side.columns[at]!, related.columns[at]!, dialect);
    if (converted === undefined) continue;

    keys = keys.map((key) => {
      const part = key && converted.get(key[at]);
      return part === undefined ? undefined : key!.with(at, part);
    });
    const tables = side.tables ?? side.columns.map(() => side.table);
    side = {
      table: side.table,
      tables: tables.with(at, related.table),
      columns: side.columns.with(at, related.columns[at]!),
    };
  }
  return { side, keys };
}

/**
 * A condition that pairs keys by their stored values. Unless the columns are declared to store a
 * value alike, it fails with `bad_query` when it is compiled.
 */
export function pairedInSql(
  condition: Sql,
  own: readonly Column[],
  related: readonly Column[],
): Sql {
  if (own.every(({ codec }, at) => codec === related[at]!.codec)) return condition;

  const check = dialectText(() => {
    for (const [at, first] of own.entries()) {
      const second = related[at]!;
      if (storeAlike(first, second) || areTied(first, second)) continue;
      throw new DatabaseError(
        "bad_query",
        `Cannot pair ${first.table}.${first.name} with ${second.table}.${second.name} in SQL: ` +
          "their mappings differ. Give both columns one mapping, or declare the foreign key",
      );
    }
    return "";
  });
  return new Sql([...condition.chunks, ...check.chunks], condition.kind);
}
