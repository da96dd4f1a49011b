/**
 * What a job's schema declares. This reads the library's own nodes: Valibot has no Standard JSON
 * Schema, and zod's calls the user's `default()` and `catch()` functions.
 */
import { isDeepStrictEqual } from "node:util";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isRecord } from "../../_internal/records.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";

/** A part of a schema as its library holds it: zod's `def`, a Valibot object or ArkType's `json`. */
type Node = Record<string, unknown>;

/** The members of a node that lead to other nodes for the same value. */
const WRAPPED = [
  ...["innerType", "in", "out", "left", "right", "options", "effect", "checks"], // zod
  ...["wrapped", "pipe"], // Valibot, which also has `options`
  ...["morphs", "branches"], // ArkType, which also has `in`
];
/** The members that lead to the nodes for items, and for properties of any name. */
const UNNAMED = ["element", "item", "items", "sequence", "rest", "catchall", "valueType", "value"];
/** The members that hold a default, or a value to fall back on. */
const DEFAULTS = ["default", "defaultValue", "catchValue", "fallback"];
/** A getter in a schema may build new nodes without end. */
const MAX_NODES = 10_000;

/** Stands for a schema that does not show its nodes, and so may compute anything. */
const HIDDEN: Node = { kind: "transformation" };

/** A lazy schema may build new nodes whenever it is asked, so each is asked once. */
const NODES = /* @__PURE__ */ new WeakMap<Node, Node>();

function nodesOf(members: unknown[]): Node[] {
  return members.flat().filter(isRecord).map((part) =>
    getOrInsert(NODES, part, () => nodeOf(part))
  );
}

function nodeOf(part: Node): Node {
  const zod = part._zod as { def: Node; innerType: unknown } | undefined;
  if (zod !== undefined) return zod.def.type === "lazy" ? { innerType: zod.innerType } : zod.def;
  if (isRecord(part._def)) return fromZod3(part._def);
  if (part.type !== "lazy") return part;

  // Valibot's `lazy()` may choose its schema by the value, or later.
  const getter = part.getter as () => unknown;
  return getter.length > 0 || part.async ? HIDDEN : { wrapped: getter(), pipe: part.pipe };
}

/** Gives a definition of zod 3 the members that it has in zod 4. */
function fromZod3(def: Node): Node {
  const { shape, getter } = def as Record<string, (() => unknown) | undefined>;
  const innerType = def.innerType ?? def.schema ?? getter?.();
  if (def.typeName === "ZodBranded") return { innerType: def.type };
  return { ...def, shape: shape?.(), innerType, element: def.type };
}

function rootOf(schema: StandardSchema): Node[] {
  const { vendor, jsonSchema } = schema["~standard"];
  // Our own schemas have no transforms.
  if (vendor === "groundwork") return [];
  if (vendor === "arktype") return nodesOf([(schema as { json?: unknown }).json]);
  if (vendor !== "zod" && vendor !== "valibot") return [HIDDEN];
  if (vendor === "zod" || "kind" in schema) return nodesOf([schema]);

  // Valibot's `toStandardJsonSchema()` hides its schema, but a conversion visits the root last.
  let root: unknown = HIDDEN;
  const overrideSchema = ({ valibotSchema }: Node) => void (root = valibotSchema);
  const libraryOptions = { errorMode: "ignore", typeMode: "ignore", overrideSchema };
  try {
    jsonSchema?.input({ target: "draft-2020-12", libraryOptions });
  } catch {
    // The conversion calls a lazy schema without the value that it may need.
    return [HIDDEN];
  }
  // It does not show the root's pipe.
  return nodesOf([root, { kind: "transformation" }]);
}

/** Returns the properties that a node declares, if it is for an object. */
function propertiesOf(node: Node): [name: string, schema: unknown][] | undefined {
  const properties = node.shape ?? node.entries;
  if (isRecord(properties)) return Object.entries(properties);
  if (node.domain !== "object" && !node.required && !node.optional) return undefined;

  // ArkType keeps a default beside the property's schema.
  return nodesOf([node.required, node.optional])
    .map(({ key, value, ...rest }) => [String(key), { ...rest, wrapped: value }]);
}

/** Returns some nodes with all that they wrap. */
function unwrap(start: Node[]): Node[] {
  const nodes = new Set(start);
  for (const node of nodes) {
    if (nodes.size > MAX_NODES) break;
    for (const next of nodesOf(WRAPPED.map((member) => node[member]))) nodes.add(next);
  }
  return [...nodes];
}

function isPlain(value: unknown): value is Record<string, unknown> {
  return isRecord(value) && Object.getPrototypeOf(value) === Object.prototype;
}

function isTransform(node: Node): boolean {
  return typeof node.transform === "function" || node.check === "overwrite" ||
    node.kind === "transformation" || "morphs" in node;
}

function hasDefault(node: Node): boolean {
  // To read zod's `defaultValue`, which is a getter, would call the user's function.
  return DEFAULTS.some((member) => {
    const { get, value } = Object.getOwnPropertyDescriptor(node, member) ?? {};
    return get !== undefined || value !== undefined;
  });
}

/** ArkType has a name of this form in the place of a function. */
function hidesDefault(node: Node): boolean {
  return typeof node.default === "string" && node.default.startsWith("$ark.");
}

/** Returns the default of a node if it is the same each time. zod hides whether it is a function. */
function constantOf(node: Node): unknown {
  const read = () => {
    const declared = "defaultValue" in node ? node.defaultValue : node.default;
    return typeof declared === "function" ? declared() : declared;
  };
  if (hidesDefault(node)) return undefined;

  const first = read();
  return isDeepStrictEqual(first, read()) ? first : undefined;
}

/** The declarations for one place of an input. */
export class Declarations {
  readonly #nodes: Node[];
  /** `undefined` where the schema has no object, or does not show it. */
  readonly #names: Set<string> | undefined;
  /** Whether a transform gets this value, or one that contains it. */
  readonly #isTransformed: boolean;
  /** Whether this value, or one that contains it, has a schema that does not show its nodes. */
  readonly #isHidden: boolean;
  readonly #children = new Map<string | undefined, Declarations>();
  /** Whether a value that an output adds here may be a default, and not one that a transform computed. */
  readonly addsDefault: boolean;
  /** Whether the schema shows what it has here. */
  readonly isKnown: boolean;

  static of(schema: StandardSchema | undefined): Declarations {
    return new Declarations(schema === undefined ? [] : rootOf(schema), undefined);
  }

  private constructor(nodes: Node[], parent: Declarations | undefined) {
    this.#nodes = unwrap(nodes);
    this.isKnown = this.#nodes.length > 0;
    this.#isHidden = parent !== undefined && parent.#isHidden || this.#nodes.includes(HIDDEN);
    this.#isTransformed = parent !== undefined && parent.#isTransformed ||
      this.#nodes.some(isTransform);
    this.addsDefault = !this.#isTransformed || this.#isHidden || this.#nodes.some(hasDefault);

    const objects = this.#nodes.map(propertiesOf).filter((found) => found !== undefined);
    const hasNames = objects.length > 0 && !this.#isHidden;
    this.#names = hasNames ? new Set(objects.flat().map(([name]) => name)) : undefined;
  }

  /** Whether the schema has an object here, and that does not declare a property. */
  omits(key: string): boolean {
    return this.#names?.has(key) === false;
  }

  /** Whether a transform may remove an item, with the key `*`, or an entry of a record. */
  mayFilter(key: string): boolean {
    const isRecordNode = (node: Node) =>
      "keyType" in node || node.type === "record" || "index" in node;
    return this.#isTransformed &&
      (key === "*" || this.#names === undefined && this.#nodes.some(isRecordNode));
  }

  /** Returns the declarations for a property, or without a key, for the items of a list. */
  child(key?: string): Declarations {
    const name = this.#names?.has(key!) ? key : undefined;
    return getOrInsert(this.#children, name, () => {
      const membersOf = (node: Node) =>
        propertiesOf(node)?.find(([found]) => found === name)?.[1] ??
          UNNAMED.flatMap((member) => node[member]);
      return new Declarations(nodesOf(this.#nodes.map(membersOf)), this);
    });
  }

  /**
   * Returns a default that an output has, without what a transform may have made of it. Returns
   * `undefined` if that cannot be told.
   *
   * @param declared The part of an enclosing default that lies here.
   */
  withoutComputed(value: unknown, declared?: unknown): unknown {
    if (this.#isHidden) return value;

    const constants = this.#isTransformed ? [declared, ...this.#nodes.map(constantOf)] : [];
    const constant = constants.find((found) => found !== undefined);
    if (!isPlain(value) || constant !== undefined && !isPlain(constant)) {
      return constant === undefined ? value : constant;
    }

    if (this.#isTransformed && this.#nodes.some(hidesDefault)) return undefined;

    // Beyond a known default, an object has only the defaults of its own properties.
    const isKept = (name: string) =>
      !this.#isTransformed ||
      this.#names?.has(name) && (constant === undefined || this.child(name).addsDefault);
    const names = new Set([...Object.keys(constant ?? {}), ...Object.keys(value).filter(isKept)]);
    const memberOf = (object: Node | undefined, name: string) =>
      object !== undefined && Object.hasOwn(object, name) ? object[name] : undefined;
    return Object.fromEntries(Array.from(names, (name) => [
      name,
      this.child(name).withoutComputed(memberOf(value, name), memberOf(constant, name)),
    ]));
  }
}
