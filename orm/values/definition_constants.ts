/**
 * Constants in checks, indexes, policies and views, whose SQL is kept in a database.
 *
 * An average, or a product that does not start with its mapped column, is read in the program's unit.
 * A definition that compares it with a number may have been written for the stored unit, and a new
 * meaning would change what the database accepts. So that number stays as it is written, with a
 * warning, unless the mapping names its unit.
 *
 * @module
 */
import { type Codec, Sql, type SqlChunk } from "../sql.ts";
import { mappingOf, numberIn, tidy, withMapping } from "./mappings.ts";
import { hasUnnamedUnit, warnOfProgramUnit, warnOfStoredValues } from "./unit_warnings.ts";

/** The codecs of such results. */
const DERIVED: WeakSet<Codec> = /* @__PURE__ */ new WeakSet();

/** Notes that a result has its mapping from another operand than the first, or in another kind. */
export function markDerived(result: Sql): Sql {
  if (!hasUnnamedUnit(result)) return result;

  warnOfProgramUnit(result);
  const codec = withMapping(result.codec!, mappingOf(result)!);
  DERIVED.add(codec);
  // Other modules keep facts about the expression itself, so it must stay the same object.
  return Object.assign(result, { codec });
}

/** Whether an expression has been marked by {@linkcode markDerived}. */
export function isDerived({ codec }: Sql): boolean {
  return codec !== undefined && DERIVED.has(codec);
}

function asWritten(chunk: SqlChunk): SqlChunk {
  if (typeof chunk !== "object" || chunk.type !== "parameter") return chunk;
  const { target, value, kind } = chunk;
  if (target === undefined || value === null || !isDerived(target)) return chunk;

  // A decimal beside a number that is mapped to a plain one is a stored value already.
  if (kind === "numeric" && mappingOf(target)!.isNumber) return chunk;

  const written = tidy(numberIn(target.codec!.read(value)));
  if (Number.isNaN(written) || written === Number(value)) return chunk;
  warnOfStoredValues("A number in a definition meets", target);
  if (kind === "numeric") return { ...chunk, value: String(written) };
  return { ...chunk, value: written, kind: undefined };
}

/** An expression as a definition has it. */
export function forDefinition({ chunks }: Sql): Sql {
  return new Sql(chunks.map(asWritten));
}
