// The values of quoted literals. Stored SQL is analyzed again each time it is used, so it keeps the value
// of every literal that other settings, other names or another time would read differently.
import type { Catalog } from "../catalog/catalog.ts";
import { currentOid } from "../catalog/derived_oids.ts";
import type { Enum, StoredSql } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import { neutralContext } from "../state/neutral_context.ts";
import { sessionOf } from "../state/running_session.ts";
import * as t from "../types/mod.ts";
import type { AnalyzerContext } from "./context.ts";
import type { Scope } from "./scope.ts";

const FIELD_OVERFLOW = "22008";

/** Whether it is `regclass` or another type whose text names an object. */
export function isAlias({ name, category, base }: t.Type): boolean {
  return !base && category === "N" && name.startsWith("reg");
}

/** Whether the same text may have another value later, or in another session. */
function isContextual(type: t.Type): boolean {
  // A domain may get further constraints.
  if (type.base) return true;
  const part = type.element ?? type.subtype;
  return part
    ? isContextual(part)
    : t.inCategory(type, "composite", "datetime", "enum", "timespan") || isAlias(type);
}

/** The session as the input function of a type sees it, with some of its members replaced. */
function inputContext(
  { analysis, backend, stored, version }: Scope,
  dateStyle?: string,
): t.CallContext {
  // A spread would read the session's clock, and so keep the plan from being shared.
  const context = Object.assign(neutralContext(backend), {
    version,
    readsStored: false,
    setting: (name: string) => {
      if (name === "array_nulls" && stored) return "on";
      return name === "datestyle" && dateStyle || backend.setting(name);
    },
    ...backend.objectNames && { objectNames: backend.objectNames },
  });
  return Object.defineProperty(context, "transactionMicros", {
    get() {
      analysis.hasClockLiteral = true;
      return backend.transactionMicros;
    },
  });
}

/** @throws {SqlError} 55P04 if the transaction has added the label to its enum. */
export function checkCommitted(
  backend: AnalyzerContext,
  { oid, sqlName }: t.Type,
  label: string,
): void {
  // A label that has passed once does so in every session that sees this version of the enum.
  const { catalog, database, version } = sessionOf(backend);
  const isAdded = (state: Catalog) => (state.find(oid) as Enum | undefined)?.added?.includes(label);
  if (!isAdded(catalog) || isAdded(database.committedCatalog())) return;
  if (version >= 17 && !database.committedCatalog().find(oid)) return;
  throw new SqlError("55P04", `unsafe use of new value "${label}" of enum type ${sqlName}`, {
    hint: "Commit the transaction that added this value, and use it afterwards.",
  });
}

/** The value that a text was given as another type, before its column changed its type. */
function formerText({ literals }: StoredSql, text: string): string {
  const key = Object.keys(literals).find((one) => one.slice(one.indexOf(" ") + 1) === text);
  return key === undefined ? text : literals[key]!;
}

/**
 * Reads a literal whose value stored SQL lacks. It was valid when it was written, so
 * a date that is impossible now was written in another order.
 */
function readUnrecorded(scope: Scope, text: string, type: t.Type, typmod: number): t.Value {
  for (const dateStyle of [undefined, "ISO, DMY", "ISO, MDY"]) {
    try {
      return type.parse(text, inputContext(scope, dateStyle), typmod);
    } catch (error) {
      if (!(error instanceof SqlError) || error.code !== FIELD_OVERFLOW) throw error;
    }
  }
  return type.parse(text, inputContext(scope, "ISO, YMD"), typmod);
}

function readAlias(scope: Scope, text: string, type: t.Type): number {
  const { backend, backend: { catalog } } = scope;
  const oid = scope.bind(`${type.name} ${text}`, () => type.parse(text, backend) as number);
  if (type === t.regtype) scope.use(catalog.typeOwner(oid));
  else if (type !== t.regrole) scope.use(catalog.find(oid));
  return scope.stored ? currentOid(type.name, oid) : oid;
}

/** The value that a literal had when its statement was prepared. A label that was renamed is still in its place. */
function earlierValue(
  { analysis, recording }: Scope,
  text: string,
  type: t.Type,
): t.Value | undefined {
  const known = analysis.literals?.get(`${type.oid} ${text}`);
  if (!known || recording || type.base) return undefined;
  const [then, now] = [known.type.labels, type.labels];
  if (!then || !now) return known.value;
  return then.length === now.length ? now[then.indexOf(known.value as string)] : undefined;
}

/** `check` applies the constraints of domains, which a value that was stored has passed before. */
export function readLiteral(
  scope: Scope,
  text: string,
  type: t.Type,
  typmod: number,
  check: (value: t.Value) => t.Value,
): t.Value {
  const { backend, stored, recording } = scope;
  // Stored SQL keeps the meaning that `array_nulls` gave to the word NULL.
  const hasNullWord = (stored || recording) && type.category === "A" && /null/i.test(text);
  if (!isContextual(type) && !hasNullWord) {
    // Stored SQL may have a MAC address with any separators, and a JSON path with any pattern.
    if (stored && /^(?:macaddr8?|jsonpath)$/.test((type.element ?? type).name)) {
      return type.parse(text, Object.assign(neutralContext(backend), { version: scope.version }));
    }

    const context = scope.version > backend.version ? inputContext(scope) : backend;
    return check(type.parse(text, context, typmod));
  }
  if (isAlias(type)) return readAlias(scope, text, type);
  const earlier = stored ? undefined : earlierValue(scope, text, type);
  if (earlier !== undefined) return earlier;
  if (type.labels) checkCommitted(backend, type, text);
  // The fields of an interval, as in `interval '1' day`, decide what its numbers mean.
  const fields = (type.element ?? type).category === "T" && typmod >= 0 ? `(${typmod})` : "";
  const key = `${type.oid}${fields} ${text}`;
  const kept = stored?.literals[key];
  const value = kept !== undefined ? type.parse(kept, neutralContext(backend)) : check(
    stored
      ? readUnrecorded(scope, type.category === "D" ? formerText(stored, text) : text, type, typmod)
      : type.parse(text, inputContext(scope), typmod),
  );
  if (recording) recording.literals[key] = type.format(value, neutralContext(backend));
  if (!stored && t.inCategory(type, "datetime", "enum")) {
    (scope.analysis.literals ??= new Map()).set(`${type.oid} ${text}`, { type, value });
  }
  return value;
}
