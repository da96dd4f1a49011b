import { commentOf } from "./_comments.ts";
import {
  type EnumDescriptorProto,
  MAX_FIELD_NUMBER,
  type NumberRange,
  type OneofDescriptorProto,
  type Options,
} from "./descriptor.ts";
import type { ProtoSymbol } from "./registry.ts";
import type { EnumType, FieldType, MessageType, MethodType, ServiceType } from "./types.ts";

/**
 * Writes the definition of a message, enum, service, method or extension as it would stand in a `.proto` file, with the options that
 * every reader knows. This is what a person sees who asks a server what it offers.
 *
 * @example
 * ```ts
 * import { parseProto, printDefinition } from "@groundwork/std/rpc/protobuf";
 * import { assertEquals } from "@std/assert";
 *
 * const { Point } = await parseProto('syntax="proto3"; message Point { repeated int32 x=1; }');
 * assertEquals(printDefinition(Point), "message Point {\n  repeated int32 x = 1;\n}");
 * ```
 */
export function printDefinition(symbol: ProtoSymbol | MethodType): string {
  switch (symbol.kind) {
    case "message":
      return messageLines(symbol, "").join("\n");
    case "enum":
      return enumLines(symbol, "").join("\n");
    case "service":
      return serviceLines(symbol).join("\n");
    case "method":
      return methodLine(symbol);
    case "field":
      return symbol.isExtension
        ? `extend ${symbol.proto.extendee} {\n  ${fieldLine(symbol)}\n}`
        : fieldLine(symbol);
  }
}

function comments(proto: object, indent: string): string[] {
  const text = commentOf(proto);
  return text === "" ? [] : text.split("\n").map((line) => `${indent}// ${line}`.trimEnd());
}

/** The options of an element that are scalars and known by name. */
function optionsOf(options: Options | undefined): string[] {
  return Object.entries(options ?? {}).flatMap(([name, value]) => {
    if (typeof value !== "boolean" || name === "mapEntry") return [];
    return `${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)} = ${value}`;
  });
}

function messageLines(type: MessageType, indent: string): string[] {
  const inner = `${indent}  `;
  const lines = [...comments(type.proto, indent), `${indent}message ${type.name} {`];
  lines.push(...optionsOf(type.proto.options).map((option) => `${inner}option ${option};`));
  const groups = new Set(
    type.fields.filter((field) => field.proto.type === 10).map((field) => field.message),
  );
  const oneofs = new Set<OneofDescriptorProto>();
  for (const field of type.fields) {
    const oneof = field.proto.proto3Optional === true
      ? undefined
      : type.oneofs.find((candidate) => candidate.fields.includes(field));
    if (oneof === undefined) lines.push(...fieldLines(field, inner));
    else if (!oneofs.has(oneof.proto)) {
      oneofs.add(oneof.proto);
      lines.push(...comments(oneof.proto, inner), `${inner}oneof ${oneof.name} {`);
      lines.push(
        ...oneof.fields.flatMap((member) => fieldLines(member, `${inner}  `)),
        `${inner}}`,
      );
    }
  }
  lines.push(...rangeLines("reserved", type.proto.reservedRange, inner, 1));
  lines.push(...rangeLines("extensions", type.proto.extensionRange, inner, 1));
  lines.push(...reservedNames(type.proto.reservedName, type, inner));
  for (const message of type.messages) {
    if (!message.isMapEntry && !groups.has(message)) lines.push(...messageLines(message, inner));
  }
  for (const own of type.enums) lines.push(...enumLines(own, inner));
  return [...lines, `${indent}}`];
}

function fieldLines(field: FieldType, indent: string): string[] {
  const before = comments(field.proto, indent);
  if (field.proto.type !== 10) return [...before, `${indent}${fieldLine(field)}`];
  const [, ...body] = messageLines(field.message!, indent);
  return [
    ...before,
    `${indent}${labelOf(field)}group ${field.message!.name} = ${field.number} {`,
    ...body,
  ];
}

function labelOf(field: FieldType): string {
  if (field.repeated) return "repeated ";
  if (field.proto.label === 2) return "required ";
  if (field.proto.proto3Optional === true) return "optional ";
  const inOneof = field.proto.oneofIndex !== undefined;
  return field.file.proto.syntax === undefined && !inOneof ? "optional " : "";
}

function typeOf(field: FieldType): string {
  const name = field.message?.fullName ?? field.enum?.fullName;
  if (name === undefined) return field.type;
  // Names within the same package are clear without it.
  const scope = field.file.package === "" ? "" : `${field.file.package}.`;
  return name.startsWith(scope) ? name.slice(scope.length) : `.${name}`;
}

function fieldLine(field: FieldType): string {
  const { map } = field;
  const type = map === undefined
    ? labelOf(field) + typeOf(field)
    : `map<${map.key.type}, ${typeOf(map.value)}>`;
  const options = optionsOf(field.proto.options);
  const { defaultValue } = field.proto;
  if (defaultValue !== undefined) {
    const quoted = field.type === "string" || field.type === "bytes";
    options.unshift(`default = ${quoted ? JSON.stringify(defaultValue) : defaultValue}`);
  }
  const tail = options.length === 0 ? "" : ` [${options.join(", ")}]`;
  return `${type} ${field.name} = ${field.number}${tail};`;
}

function enumLines(type: EnumType, indent: string): string[] {
  const proto: EnumDescriptorProto = type.proto;
  const inner = `${indent}  `;
  return [
    ...comments(proto, indent),
    `${indent}enum ${type.name} {`,
    ...optionsOf(proto.options).map((option) => `${inner}option ${option};`),
    ...proto.value.flatMap((value) => {
      const options = optionsOf(value.options);
      const tail = options.length === 0 ? "" : ` [${options.join(", ")}]`;
      return [...comments(value, inner), `${inner}${value.name} = ${value.number ?? 0}${tail};`];
    }),
    ...rangeLines("reserved", proto.reservedRange, inner, 0),
    ...reservedNames(proto.reservedName, type, inner),
    `${indent}}`,
  ];
}

function reservedNames(
  names: readonly string[],
  type: MessageType | EnumType,
  indent: string,
): string[] {
  if (names.length === 0) return [];
  const quoted = type.file.proto.syntax !== "editions";
  return [
    `${indent}reserved ${names.map((name) => quoted ? JSON.stringify(name) : name).join(", ")};`,
  ];
}

function rangeLines(
  word: string,
  ranges: readonly NumberRange[],
  indent: string,
  past: 0 | 1,
): string[] {
  if (ranges.length === 0) return [];
  const max = past === 1 ? MAX_FIELD_NUMBER : 2_147_483_647;
  const texts = ranges.map(({ start = 0, end = 0 }) => {
    const last = end - past;
    return last === start ? `${start}` : `${start} to ${last >= max ? "max" : last}`;
  });
  return [`${indent}${word} ${texts.join(", ")};`];
}

function serviceLines(service: ServiceType): string[] {
  return [
    ...comments(service.proto, ""),
    `service ${service.name} {`,
    ...service.methods.flatMap((method) => [
      ...comments(method.proto, "  "),
      `  ${methodLine(method)}`,
    ]),
    "}",
  ];
}

function methodLine(method: MethodType): string {
  const of = (type: MessageType, streams: boolean) =>
    `(${streams ? "stream " : ""}.${type.fullName})`;
  return `rpc ${method.name}${of(method.input, method.clientStreaming)} returns ${
    of(method.output, method.serverStreaming)
  };`;
}
