/**
 * Encoders and decoders as JavaScript that is made for one type, three to four times as fast as the general ones in `_codec.ts`. Types
 * with rare properties (extensions, groups, closed enums, required fields) stay with those, and so does everything where a program may
 * not make code at run time.
 */
import type { ProtobufReader } from "../../_internal/bytes/protobuf_reader.ts";
import { tryCompileFunction } from "../../_internal/generated_code.ts";
import { setMember } from "../../_internal/records.ts";
import { aliasesOf, hasConversion, respelled } from "./_message_values.ts";
import type { EnumType, FieldKind, FieldType, MessageType, ProtoMessage } from "./types.ts";
import { CHECKS, toList, WIRE_TYPES } from "./_values.ts";
import type { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";

/** Writes a message's fields. */
type Encoder = (writer: ProtobufWriter, message: ProtoMessage) => void;
/** Reads fields up to the reader's end. */
type Decoder = (reader: ProtobufReader, group: number, into?: ProtoMessage) => ProtoMessage;
/** What generated code may use besides its arguments. */
type Tools = Record<string, unknown>;

function build<T>(tools: Tools, source: string): T | undefined {
  // Other globals than those that `compileFunction()` binds would be looked up on each use.
  tools = { ...tools, BigInt, String, Plain: Object };
  const names = Object.keys(tools);
  return tryCompileFunction<T>(names, source)?.(...Object.values(tools));
}

/** Whether a type is of the common kind. */
function isPlain(type: MessageType): boolean {
  return type.proto.extensionRange.length === 0 && !type.isMapEntry &&
    type.fields.every((field) =>
      field.type !== "group" && field.presence !== "required" &&
      !(field.localName in Object.prototype)
    );
}

/** What is wrong with a value `v`, as a condition; then the check in `_values.ts` converts it or throws. */
const DOUBTS: Readonly<Record<FieldKind, string>> = {
  double: 'typeof v !== "number"',
  float: 'typeof v !== "number" || v > 3.4028234663852886e38 || v < -3.4028234663852886e38',
  int64: 'typeof v !== "bigint" || BigInt.asIntN(64, v) !== v',
  uint64: 'typeof v !== "bigint" || BigInt.asUintN(64, v) !== v',
  int32: 'typeof v !== "number" || (v | 0) !== v',
  fixed64: 'typeof v !== "bigint" || BigInt.asUintN(64, v) !== v',
  fixed32: 'typeof v !== "number" || v >>> 0 !== v',
  bool: 'typeof v !== "boolean"',
  string: 'typeof v !== "string"',
  group: "true",
  message: 'typeof v !== "object" || v === null || v.constructor !== Plain',
  bytes: "!(v instanceof Uint8Array)",
  uint32: 'typeof v !== "number" || v >>> 0 !== v',
  enum: 'typeof v !== "number" || (v | 0) !== v',
  sfixed32: 'typeof v !== "number" || (v | 0) !== v',
  sfixed64: 'typeof v !== "bigint" || BigInt.asIntN(64, v) !== v',
  sint32: 'typeof v !== "number" || (v | 0) !== v',
  sint64: 'typeof v !== "bigint" || BigInt.asIntN(64, v) !== v',
};

function doubtOf({ type, message }: FieldType): string {
  if (message === undefined || !hasConversion(message)) return DOUBTS[type];
  // Times are frequent: one that has its seconds needs no conversion.
  return message.fields[0]?.name === "seconds"
    ? `${DOUBTS.message} || v.seconds === void 0`
    : "true";
}

/** Methods of the writer, where they are not named as the type. */
const WRITE_METHODS: Partial<Record<FieldKind, string>> = {
  bytes: "prefixed",
  uint64: "int64",
  enum: "int32",
  sfixed32: "fixed32",
  sfixed64: "fixed64",
};
/** Methods of the reader, where they are not named as the type. */
const READ_METHODS: Partial<Record<FieldKind, string>> = { enum: "int32" };

function notDefault(kind: FieldKind): string {
  switch (kind) {
    case "double":
    case "float":
      return "v !== 0 || 1 / v < 0";
    case "int64":
    case "uint64":
    case "fixed64":
    case "sfixed64":
    case "sint64":
      return "v !== 0n";
    case "bool":
      return "v";
    case "string":
      return 'v !== ""';
    case "bytes":
      return "v.length > 0";
    default:
      return "v !== 0";
  }
}

/** Makes an encoder, or nothing where the general one is needed. */
export function generateEncoder(
  type: MessageType,
  general: {
    /** Writes a map field. */
    map: (field: FieldType) => (writer: ProtobufWriter, value: never) => void;
    checkOneof: (type: MessageType, fields: readonly FieldType[], message: ProtoMessage) => void;
    tooDeep: (field: FieldType) => never;
    unknown: symbol;
  },
): Encoder | undefined {
  if (!isPlain(type)) return undefined;
  const tools: Tools = { toList, tooDeep: general.tooDeep, unknown: general.unknown };
  const before: string[] = [];
  const body: string[] = ["let v, s;"];
  const misspelled = aliasesOf(type).map(([{ localName }, alias]) =>
    `m[${JSON.stringify(localName)}] === void 0 && m[${JSON.stringify(alias)}] !== void 0`
  );
  if (misspelled.length > 0) {
    tools.respell = (message: ProtoMessage) => respelled(type, message);
    body.push(`if (${misspelled.join(" || ")}) m = respell(m);`);
  }
  for (const [index, oneof] of type.oneofs.entries()) {
    if (oneof.fields.length < 2) continue;
    tools[`o${index}`] = (message: ProtoMessage) => general.checkOneof(type, oneof.fields, message);
    const set = oneof.fields.map(({ localName }) => `(m[${JSON.stringify(localName)}] != null)`);
    body.push(`if (${set.join(" + ")} > 1) o${index}(m);`);
  }
  for (const field of type.fields.toSorted((a, b) => a.number - b.number)) {
    const id = field.number;
    const kind = field.type;
    tools[`f${id}`] = field;
    body.push(`v = m[${JSON.stringify(field.localName)}];`, "if (v !== void 0 && v !== null) {");
    if (field.map !== undefined) {
      tools[`w${id}`] = general.map(field);
      body.push(`w${id}(w, v);`, "}");
      continue;
    }
    tools[`c${id}`] = CHECKS[kind];
    if (kind === "message") {
      tools[`t${id}`] = field.message;
      // The type's encoder is looked up when it is first needed, since types may refer to each other.
      before.push(`let e${id} = (w, v) => { e${id} = t${id}.encoder(); e${id}(w, v); };`);
    }
    const check = `if (${doubtOf(field)}) v = c${id}(v, f${id});`;
    const tag = (id << 3 | WIRE_TYPES[kind]) >>> 0;
    const method = WRITE_METHODS[kind] ?? kind;
    const write = kind === "message"
      ? `if (--w.depth < 0) tooDeep(f${id}); w.tag(${tag}); s = w.begin(); ${nested(id)} w.depth++;`
      : `w.tag(${tag}); w.${method}(v);`;
    if (!field.repeated) {
      body.push(check);
      body.push(
        field.presence === "implicit" ? `if (${notDefault(kind)}) { ${write} }` : write,
        "}",
      );
      continue;
    }
    body.push(`const a = Array.isArray(v) ? v : toList(v, f${id});`);
    const loop = (each: string) =>
      `for (let i = 0; i < a.length; i++) { let v = a[i]; ${check} ${each} }`;
    if (field.packed) {
      body.push(
        `if (a.length > 0) { w.tag(${
          (id << 3 | 2) >>> 0
        }); s = w.begin(); w.reserve(a.length * 10);`,
        loop(`w.${method}(v);`),
        "w.finish(s); }",
      );
    } else body.push(loop(write));
    body.push("}");
  }
  body.push("v = m[unknown];", "if (v !== void 0) w.append(v);");
  return build<Encoder>(tools, `${before.join("\n")}\nreturn (w, m) => {\n${body.join("\n")}\n};`);
}

/** The variable that holds a length's place is the caller's own while an inner message is written. */
function nested(id: number): string {
  return `{ const s0 = s; e${id}(w, v); w.finish(s0); }`;
}

/** Makes a decoder, or nothing where the general one is needed. */
export function generateDecoder(
  type: MessageType,
  readMessage: (
    reader: ProtobufReader,
    field: FieldType,
    into: ProtoMessage | undefined,
  ) => ProtoMessage,
): Decoder | undefined {
  const isClosed = (of: EnumType | undefined) => of?.closed === true;
  const hasClosed = type.fields.some((field) =>
    isClosed(field.enum) || isClosed(field.map?.value.enum)
  );
  if (!isPlain(type) || hasClosed) return undefined;
  const tools: Tools = { setMember, readMessage };
  const before: string[] = [];
  const cases: string[] = [];
  const defaults: string[] = [];
  for (const field of type.fields) {
    const id = field.number;
    const property = `m[${JSON.stringify(field.localName)}]`;
    tools[`f${id}`] = field;
    if (field.presence === "implicit") {
      defaults.push(`${JSON.stringify(field.localName)}: ${defaultSource(field, tools)}`);
    }
    if (field.map !== undefined) {
      cases.push(mapCase(field, property, tools));
      continue;
    }
    const kind = field.type;
    const tag = (id << 3 | WIRE_TYPES[kind]) >>> 0;
    const read = readSource(field);
    if (kind === "message") {
      tools[`t${id}`] = field.message;
      before.push(
        `let d${id} = (r, g, i) => { d${id} = t${id}.decoder(); return d${id}(r, g, i); };`,
      );
    }
    if (field.repeated) {
      cases.push(
        `case ${tag}: ${messageOr(field, read, "void 0", `${property}.push(x);`)} continue;`,
      );
      if (WIRE_TYPES[kind] === 2) continue;
      cases.push(packedCase(field, property));
      continue;
    }
    const oneof = field.proto.oneofIndex;
    const others = oneof === undefined
      ? []
      : type.fields.filter((other) => other !== field && other.proto.oneofIndex === oneof);
    const clear = others.map(({ localName }) => {
      const other = `m[${JSON.stringify(localName)}]`;
      return `if (${other} !== void 0) delete ${other};`;
    });
    cases.push(
      `case ${tag}: ${clear.join(" ")} ${
        messageOr(field, read, property, `${property} = x;`)
      } continue;`,
    );
  }
  const source = `${before.join("\n")}
return (r, g, into) => {
  const m = into === void 0 ? { ${defaults.join(", ")} } : into;
  while (r.pos < r.end) {
    const start = r.pos;
    const tag = r.tag();
    switch (tag) {
      ${cases.join("\n      ")}
    }
    if ((tag & 7) === 4 && tag >>> 3 === g) return m;
    r.skip(tag);
    r.keep(m, start);
  }
  if (g !== 0) r.truncated();
  return m;
};`;
  return build<Decoder>(tools, source);
}

/** A packed list gets its final length at once: growing it costs more than reading the numbers. */
function packedCase(field: FieldType, property: string): string {
  return `case ${(field.number << 3 | 2) >>> 0}: { const e = r.end; r.end = r.length() + r.pos;
        let a = ${property}, i = a.length;
        if (i === 0) a = ${property} = new Array(r.packedCount(${WIRE_TYPES[field.type]}));
        while (r.pos < r.end) a[i++] = ${readSource(field)};
        r.end = e; continue; }`;
}

function readSource(field: FieldType): string {
  const { type } = field;
  if (type === "string" && !field.verifiesUtf8) return "r.lenientString()";
  return `r.${READ_METHODS[type] ?? type}()`;
}

/** Reads a value into `x`, a message within its length, and uses it. */
function messageOr(field: FieldType, read: string, into: string, use: string): string {
  if (field.type !== "message") return `{ const x = ${read}; ${use} }`;
  return `{ if (--r.depth < 0) throw r.tooDeep(); const e = r.end; r.end = r.length() + r.pos; ` +
    `const x = d${field.number}(r, 0, ${into}); r.end = e; r.depth++; ${use} }`;
}

function defaultSource(field: FieldType, tools: Tools): string {
  if (field.repeated) return field.map === undefined ? "[]" : "{}";
  const value = field.defaultValue;
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "string") return JSON.stringify(value);
  if (value instanceof Uint8Array) {
    tools[`b${field.number}`] = value;
    return `b${field.number}`;
  }
  return Object.is(value, -0) ? "-0" : String(value);
}

function mapCase(field: FieldType, property: string, tools: Tools): string {
  const { key, value } = field.map!;
  const id = field.number;
  const keyTag = key.number << 3 | WIRE_TYPES[key.type];
  const valueTag = value.number << 3 | WIRE_TYPES[value.type];
  let read = readSource(value);
  let start = "void 0";
  if (value.message !== undefined) {
    tools[`v${id}`] = value;
    tools[`t${id}`] = value.message;
    read = `readMessage(r, v${id}, v)`;
  } else start = defaultSource(value, tools);
  const missing = value.message === undefined ? "" : `if (v === void 0) v = t${id}.create();`;
  return `case ${(id << 3 | 2) >>> 0}: { const e = r.end; r.end = r.length() + r.pos;
        let k = ${defaultSource(key, tools)}, v = ${start};
        while (r.pos < r.end) {
          const t = r.tag();
          if (t === ${keyTag}) k = ${readSource(key)};
          else if (t === ${valueTag}) v = ${read};
          else r.skip(t);
        }
        r.end = e; ${missing} setMember(${property}, ${
    key.type === "string" ? "k" : "String(k)"
  }, v); continue; }`;
}
