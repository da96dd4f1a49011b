/** Composite types (PostgreSQL 15, section 8.16). */
import { SqlError } from "../sql_error.ts";
import { checkMemberType, compareMembers } from "./array.ts";
import { binaryForm, type Reader, type Writer } from "./binary.ts";
import { checkLength } from "./errors.ts";
import { identity, memberKey, type TypeNames } from "./identity.ts";
import { Scanner } from "./scanner.ts";
import { type CallContext, type Field, SqlRow, type Type, type Value } from "./type.ts";

function applyModifier({ type, typmod }: Field, value: Value): Value {
  return value !== null && typmod >= 0 && type.modifier
    ? type.modifier.apply(value, typmod, false)
    : value;
}

/** Reads the text form of a value for a field, and applies the field's modifier. */
export function parseField(field: Field, text: string, context: CallContext): Value {
  const value = field.type.parse(text, context, field.typmod);
  return context.readsStored ? value : applyModifier(field, value);
}

function malformed({ text }: Scanner, detail: string): SqlError {
  return new SqlError("22P02", `malformed record literal: "${text}"`, { detail });
}

/** Reads up to one of the characters in `ends`, with quotes and backslashes; nothing at all is NULL. */
export function scanField(scanner: Scanner, ends: string, error: typeof malformed): string | null {
  const start = scanner.at;
  let text = "";
  for (let quoted = false; quoted || scanner.done || !ends.includes(scanner.peek()!);) {
    if (scanner.done) throw error(scanner, "The text ends too early.");
    const character = scanner.next();
    if (character === "\\") text += scanner.next();
    else if (character !== '"' || quoted && scanner.accept('"')) text += character;
    else quoted = !quoted;
  }
  return scanner.at === start ? null : text;
}

function parse(fields: readonly Field[], input: string, context: CallContext): SqlRow {
  const scanner = new Scanner(input);
  if (!scanner.skipSpace().accept("(")) throw malformed(scanner, 'A row begins with "(".');
  const values = fields.map((field, at) => {
    if (at > 0 && !scanner.accept(",")) {
      throw malformed(scanner, "The row has fewer fields than its type.");
    }
    const text = scanField(scanner, ",)", malformed);
    return text === null ? null : parseField(field, text, context);
  });
  if (!scanner.accept(")")) throw malformed(scanner, "The row has more fields than its type.");
  if (!scanner.skipSpace().done) {
    throw malformed(scanner, 'There is more text after the final ")".');
  }
  return new SqlRow(fields, values);
}

function format({ fields, values }: SqlRow, context: CallContext): string {
  const items = values.map((value, at) => {
    if (value === null) return "";
    const text = fields[at]!.type.format(value, context);
    // Each level of nesting doubles the quotes.
    checkLength(text.length * 4);
    return /^$|[(),"\\ \t-\r]/.test(text) ? `"${text.replace(/["\\]/g, "$&$&")}"` : text;
  });
  return `(${items.join()})`;
}

function read(fields: readonly Field[], reader: Reader, context: CallContext): SqlRow {
  const count = reader.int(4);
  if (count !== fields.length) {
    throw new SqlError("42804", `wrong number of columns: ${count}, expected ${fields.length}`);
  }
  return new SqlRow(
    fields,
    fields.map((field) => {
      checkMemberType(reader.int(4), field.type, "type");
      return applyModifier(field, reader.value(field.type, context));
    }),
  );
}

function write(writer: Writer, { fields, values }: SqlRow, context: CallContext): void {
  writer.int(4, fields.length);
  fields.forEach(({ type }, at) => writer.int(4, type.oid).value(type, values[at]!, context));
}

/** `ordered` gives the type that compares the values of a field. */
export function compareRows(a: SqlRow, b: SqlRow, ordered?: (type: Type) => Type): number {
  for (let at = 0; at < a.fields.length && at < b.fields.length; at++) {
    const left = a.fields[at]!.type;
    const right = b.fields[at]!.type;
    if (left.oid !== right.oid) {
      const types = `${left.sqlName} and ${right.sqlName}`;
      throw new SqlError(
        "42804",
        `cannot compare dissimilar column types ${types} at record column ${at + 1}`,
      );
    }
    const order = compareMembers(ordered?.(left) ?? left, a.values[at]!, b.values[at]!);
    if (order !== 0) return order;
  }
  if (a.fields.length === b.fields.length) return 0;
  throw new SqlError("42804", "cannot compare record types with different numbers of columns");
}

function refuseInput(): never {
  throw new SqlError("0A000", "input of anonymous composite types is not implemented");
}

export const record: Type<SqlRow> = {
  ...identity("record", [2249, 2287], "P", -1),
  parse: refuseInput,
  format,
  ...binaryForm(refuseInput, write),
  compare: (a, b) => compareRows(a, b),
  hashKey: ({ fields, values }) =>
    fields.map(({ type }, at) => memberKey(type, values[at]!)).join(""),
};

/** Creates a named composite type. */
export function compositeType(names: TypeNames, fields: readonly Field[]): Type<SqlRow> {
  return {
    ...record,
    ...names,
    category: "C",
    fields,
    parse: (input, context) => parse(fields, input, context),
    ...binaryForm(read.bind(null, fields), write),
  };
}
