/** The warnings about mapped numbers whose unit has no name. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import type { Sql } from "../sql.ts";
import { hasNamedUnit, mappingOf } from "./mappings.ts";

const NAME_THE_UNIT = 'For the mapped ones, name their unit: mapped(mapping, { unit: "euro" })';

/** The columns that have a mapping, by the chunks that name them. */
export const MAPPED_COLUMNS: WeakMap<object, Sql> = /* @__PURE__ */ new WeakMap();

/** By their subjects, so that each one is given once. */
const WARNINGS = new Map<string, (message: string) => void>();

/** Whether an expression is only a name. */
export function isColumn({ chunks: [only, more] }: Sql): boolean {
  return typeof only === "object" && only.type === "identifier" && more === undefined;
}

/** Names an expression in a message. */
export function nameOf({ chunks }: Sql): string {
  const columns = chunks.flatMap((chunk) =>
    typeof chunk === "object" && chunk.type === "identifier" ? chunk.names.join(".") : []
  );
  return chunks.length === 1 && columns.length === 1
    ? columns[0]!
    : `a mapped expression of ${[...new Set(columns)].join(", ") || "constants"}`;
}

/** Returns a function that gives only the first warning about a subject. */
function warningAbout(subject: string): (message: string) => void {
  return getOrInsert(WARNINGS, subject, () => warnOnce("GROUNDWORK_MIXED_UNITS"));
}

/** Warns where a program may well mean the stored values, so that they are not refused. */
export function warnOfStoredValues(
  action: string,
  mapped: Sql,
  advice: string = NAME_THE_UNIT,
): void {
  const subject = `${action} the stored values of ${nameOf(mapped)}`;
  const kind = isColumn(mapped) ? `"${mapped.kind}"` : "kind";
  warningAbout(subject)(
    `${subject}, and not its mapped ones. If you mean those, write .reads(${kind}) ` +
      `after the mapped column. ${advice}`,
  );
}

/** Whether an expression is read as other numbers than the stored ones, in a unit that has no name. */
export function hasUnnamedUnit(expression: Sql): boolean {
  const mapping = hasNamedUnit(expression) ? undefined : mappingOf(expression);
  return mapping !== undefined && (mapping.perUnit !== 1 || mapping.line !== undefined);
}

/** Warns, once for each column, of a result that a program may still take for the stored unit. */
export function warnOfProgramUnit(mapped: Sql): void {
  if (!hasUnnamedUnit(mapped)) return;

  for (const chunk of mapped.chunks) {
    const column = MAPPED_COLUMNS.get(chunk as object);
    if (column === undefined || !hasUnnamedUnit(column)) continue;

    const name = nameOf(column);
    warningAbout(name)(
      `Averages, products and value() of a query give ${name} in its mapped unit. Before 0.6.0 ` +
        "they gave the stored one, so check your conversions and thresholds. To silence this, " +
        'name the unit: mapped(mapping, { unit: "euro" })',
    );
  }
}

/**
 * Whether `value()` of a query reads its field through the mapping. Without a named unit, it does so
 * only where the stored number would pass for the mapped one, and the program has named no kind.
 */
export function chooseMappedValue(field: Sql, hasKind: boolean): boolean {
  if (hasNamedUnit(field)) return true;

  const mapping = mappingOf(field);
  if (mapping === undefined) return false;
  // Its SQL has converted it already.
  if (!hasUnnamedUnit(field)) return mapping.rescaledBy !== 1;

  const isMapped = mapping.isNumber && !hasKind;
  if (isMapped) warnOfProgramUnit(field);
  else warnOfStoredValues("value() of a query gives", field);
  return isMapped;
}
