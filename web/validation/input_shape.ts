/** One description of the input that a schema takes, as far as it decides how text is read. */

/** The types without parts. A `formatted` string, such as a URL, cannot be empty, and a `text` can. */
export type ScalarType =
  | "any"
  | "null"
  | "undefined"
  | "boolean"
  | "number"
  | "bigint"
  | "date"
  | "file"
  | "text"
  | "formatted"
  // Strings that stand for a number, an instant, a time with an offset and a file's content.
  | "decimal"
  | "instant"
  | "time"
  | "base64"
  // A day, for which a month stands for its first one.
  | "day"
  // The text of a whole value, which the other inputs describe.
  | "json";

export interface ObjectInput {
  readonly type: "object";
  readonly members: ReadonlyMap<string, Shape>;
  readonly required: () => ReadonlySet<string>;
  /** Returns the value that a member gets if it is absent. */
  readonly defaultOf: (name: string) => unknown;
  /** Whether a member is optional around its default, as after `partial()`. */
  readonly isPartial?: (name: string) => boolean;
  /** Whether a transform may move the members to other places in the output. */
  readonly isTransformed?: boolean | undefined;
  /** The members that have no name of their own. */
  readonly rest?: Shape | undefined;
}

export interface ArrayInput {
  readonly type: "array";
  /** The items of a tuple. */
  readonly items: readonly Shape[];
  readonly rest?: Shape | undefined;
}

/** One kind of value that a schema takes. */
export type Input =
  | { readonly type: ScalarType }
  // Anything, which a function turns into the input of another schema.
  | { readonly type: "any"; readonly next: Shape }
  | { readonly type: "literal"; readonly value: unknown }
  // A text that the schema turns into a boolean.
  | { readonly type: "checkbox"; readonly unchecked: string }
  | ObjectInput
  | ArrayInput;

/** Returns the alternatives. It is a function because a schema may contain itself. */
export type Shape = () => readonly Input[];

export const ANY: readonly Input[] = [{ type: "any" }];

/** Returns a shape that is worked out once, on first use. */
export function lazyShape(describe: Shape): Shape {
  let inputs: readonly Input[] | undefined;
  return () => inputs ??= describe();
}

export function has(inputs: readonly Input[], type: Input["type"]): boolean {
  for (let index = 0; index < inputs.length; index++) {
    if (inputs[index]!.type === type) return true;
  }
  return false;
}

export function takesEmptyText(inputs: readonly Input[]): boolean {
  return inputs.some((input) =>
    input.type === "text" || input.type === "any" ||
    (input.type === "literal" && input.value === "")
  );
}

export function takesBoolean(inputs: readonly Input[]): boolean {
  return inputs.some((input) =>
    input.type === "boolean" || (input.type === "literal" && typeof input.value === "boolean")
  );
}

/** Returns the inputs of the part of a value that some keys lead to. */
export function inputsAt(inputs: readonly Input[], keys: readonly string[]): readonly Input[] {
  const partOf = (input: Input, key: string) => {
    if (input.type === "object") return input.members.get(key) ?? input.rest;
    return input.type === "array" ? input.rest : undefined;
  };
  return keys.reduce(
    (outer, key) =>
      outer.length === 1
        ? partOf(outer[0]!, key)?.() ?? []
        : [...new Set(outer.flatMap((input) => partOf(input, key)?.() ?? []))],
    inputs,
  );
}

export function literal(value: unknown): Input {
  if (value === null) return { type: "null" };
  return value === undefined ? { type: "undefined" } : { type: "literal", value };
}

const STRINGS: readonly string[] = [
  "text",
  "formatted",
  "decimal",
  "instant",
  "time",
  "base64",
  "file",
];

function bothShapes(a: Shape | undefined, b: Shape | undefined): Shape | undefined {
  return a && b ? lazyShape(() => intersect([a(), b()])) : a ?? b;
}

function both(a: Input, b: Input): Input[] {
  if (a.type === "any" || b.type === "literal") return [b];
  if (b.type === "any" || a.type === "literal") return [a];

  if (a.type === "object" && b.type === "object") {
    const members = new Map(a.members);
    for (const [name, shape] of b.members) members.set(name, bothShapes(members.get(name), shape)!);
    const required = () => new Set([...a.required(), ...b.required()]);
    const defaultOf = (name: string) => a.defaultOf(name) ?? b.defaultOf(name);
    const isPartial = (name: string) => Boolean(a.isPartial?.(name) || b.isPartial?.(name));
    const isTransformed = a.isTransformed || b.isTransformed;
    const rest = bothShapes(a.rest, b.rest);
    return [{ type: "object", members, required, defaultOf, isPartial, isTransformed, rest }];
  }
  if (a.type === "array" && b.type === "array") {
    const items = a.items.length > 0 ? a.items : b.items;
    return [{ type: "array", items, rest: bothShapes(a.rest, b.rest) }];
  }
  if (STRINGS.includes(a.type) && STRINGS.includes(b.type)) return [a.type === "text" ? b : a];
  return a.type === b.type ? [a] : [];
}

/** Returns the inputs that several schemas all take. */
export function intersect(lists: readonly (readonly Input[])[]): readonly Input[] {
  return lists.reduce(
    (common, list) => [...new Set(common.flatMap((a) => list.flatMap((b) => both(a, b))))],
    ANY,
  );
}
