/**
 * What a job's schema declares. This reads the library's own nodes: Valibot has no Standard JSON
 * Schema, and zod's calls the user's `default()` and `catch()` functions.
 */
import { isDeepStrictEqual } from "node:util";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isRecord } from "../../_internal/records.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";

/** A part of a schema as its library holds it: zod's `def`, a Valibot object or a node of ArkType. */
type Node = Record<string, unknown>;

interface ArkTypeStructure {
  readonly props: readonly { key: string; value: unknown; inner: Node }[];
  readonly index?: readonly { value: unknown }[];
  readonly sequence?: { tuple: readonly { node: unknown; default?: unknown }[] };
}

/** The members of a node that lead to other nodes for the same value. */
const WRAPPED = [
  ...["innerType", "in", "out", "left", "right", "options", "effect", "checks"], // zod
  ...["wrapped", "pipe"], // Valibot, which also has `options`
];
/** The members that lead to the nodes for items, and for properties of any name. */
const UNNAMED = ["element", "item", "items", "rest", "catchall", "valueType", "value"];
/** The members that hold a default. */
const DEFAULTS = ["default", "defaultValue"];
/** A getter in a schema may build new nodes without end. */
const MAX_NODES = 10_000;

/** Stands for a schema that does not show its nodes, and so may compute anything. */
const HIDDEN: Node = { kind: "transformation" };

/** A lazy schema may build new nodes whenever it is asked, so each is asked once. */
const NODES = /* @__PURE__ */ new WeakMap<Node, Node>();

function nodesOf(members: unknown[]): Node[] {
  // The nodes of ArkType are functions.
  const isNode = (part: unknown): part is Node =>
    isRecord(part) || typeof part === "function" && "kind" in part;
  return members.flat().filter(isNode).map((part) => getOrInsert(NODES, part, () => nodeOf(part)));
}

function nodeOf(part: Node): Node {
  const zod = part._zod as { def: Node; innerType: unknown } | undefined;
  if (zod !== undefined) return zod.def.type === "lazy" ? { innerType: zod.innerType } : zod.def;
  if (typeof part === "function") return fromArkType(part);
  if (isRecord(part._def)) return fromZod3(part._def);
  if (part.type !== "lazy") return part;

  // Valibot's `lazy()` may choose its schema by the value, or later.
  const getter = part.getter as () => unknown;
  if (getter.length > 0 || part.async) return HIDDEN;
  // A parameter with a default is not counted, so the getter may still choose one with a transform.
  return { kind: "transformation", wrapped: getter(), pipe: part.pipe };
}

/** Gives a definition of zod 3 the members that it has in zod 4. */
function fromZod3(def: Node): Node {
  const { shape, getter } = def as Record<string, (() => unknown) | undefined>;
  const innerType = def.innerType ?? def.schema ?? getter?.();
  if (def.typeName === "ZodBranded") return { innerType: def.type };
  return { ...def, shape: shape?.(), innerType, element: def.type };
}

/** Gives a node of ArkType the members that it has in the other libraries. */
function fromArkType(node: Node): Node {
  const inner = node.inner as Node;
  if (node.kind === "morph") return { kind: "transformation", in: inner.in, pipe: inner.morphs };
  if (node.kind === "union") return { options: node.branches };
  if (node.kind === "alias") return { wrapped: node.resolution };
  if (node.structure === undefined) return {};

  const { props, index, sequence } = node.structure as ArkTypeStructure;
  if (sequence !== undefined) {
    return { items: sequence.tuple.map((item) => ({ wrapped: item.node, default: item.default })) };
  }

  // A default lies beside its property's schema.
  const entries = props.map((
    { key, value, inner },
  ) => [key, { wrapped: value, default: inner.default }]);
  const object = { entries: Object.fromEntries(entries) };
  if (index === undefined) return object;
  const record = { type: "record", value: index.map(({ value }) => value) };
  return props.length === 0 ? record : { ...object, rest: record.value };
}

function rootOf(schema: StandardSchema): Node[] {
  const { vendor, jsonSchema } = schema["~standard"];
  // Our own schemas have no transforms.
  if (vendor === "groundwork") return [];
  if (vendor === "arktype") return nodesOf([(schema as { internal?: unknown }).internal]);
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
  return isRecord(properties) ? Object.entries(properties) : undefined;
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
    node.kind === "transformation";
}

function hasDefault(node: Node): boolean {
  // To read zod's `defaultValue`, which is a getter, would call the user's function.
  return DEFAULTS.some((member) => {
    const { get, value } = Object.getOwnPropertyDescriptor(node, member) ?? {};
    return get !== undefined || value !== undefined;
  });
}

function defaultOf(node: Node): unknown {
  const declared = "defaultValue" in node ? node.defaultValue : node.default;
  return typeof declared === "function" ? declared() : declared;
}

/** The declarations for one place of an input. */
export class Declarations {
  readonly #nodes: Node[];
  /** `undefined` where the schema has no object, or does not show it. */
  readonly #names: Set<string> | undefined;
  /** Whether a transform gets this value, or one that contains it. */
  readonly #isTransformed: boolean;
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
    this.#isTransformed = parent !== undefined && parent.#isTransformed ||
      this.#nodes.some(isTransform);
    this.addsDefault = !this.#isTransformed || this.#nodes.some(hasDefault);

    const objects = this.#nodes.map(propertiesOf).filter((found) => found !== undefined);
    const hasNames = objects.length > 0 && !this.#nodes.includes(HIDDEN);
    this.#names = hasNames ? new Set(objects.flat().map(([name]) => name)) : undefined;
  }

  /** Whether the schema has an object here, and that does not declare a property. */
  omits(key: string): boolean {
    return this.#names?.has(key) === false;
  }

  /** Whether a transform may remove an item, with the key `*`, or an entry of a record. */
  mayFilter(key: string): boolean {
    const isRecordNode = (node: Node) => "keyType" in node || node.type === "record";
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
   * Returns the default for a value that an output adds here, or `undefined` if that cannot be told.
   * A transform may have changed the output's value, so under one the schema is asked instead.
   *
   * @param given The part of an enclosing default that lies here.
   */
  defaultFor(value: unknown, given?: unknown): unknown {
    const isChanged = this.#isTransformed || isPlain(value) && this.#hasTransformIn(value);
    if (!isChanged) return given === undefined ? value : given;

    const defaults = given !== undefined
      ? [given]
      : this.#nodes.map(defaultOf).filter((found) => found !== undefined);
    const [declared] = defaults;
    // Only the output shows which alternative of a union gave the default.
    if (!defaults.every((other) => isDeepStrictEqual(other, declared))) {
      return defaults.find((other) => isDeepStrictEqual(other, value));
    }
    if (!isPlain(declared) || !isPlain(value)) return declared;

    // The library may have filled the default with those of its properties.
    const members = new Map(Object.entries(declared));
    for (const [name, member] of Object.entries(value)) {
      const child = this.child(name);
      if (!members.has(name) && !child.addsDefault) continue;
      members.set(name, child.defaultFor(member, members.get(name)));
    }
    return Object.fromEntries(members.entries().filter(([, member]) => member !== undefined));
  }

  #hasTransformIn(value: Record<string, unknown>): boolean {
    return Object.entries(value).some(([name, member]) => {
      const child = this.child(name);
      return child.#isTransformed ||
        child.isKnown && isPlain(member) && child.#hasTransformIn(member);
    });
  }
}
