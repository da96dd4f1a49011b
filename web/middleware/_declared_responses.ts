/** Reduces a route's JSON responses to what their schemas declare. */
import {
  type Chooser,
  DeclaredProperties,
  describesProperties,
  type Keywords,
  resolveLocalReference,
  type SchemaJudge,
  type SchemaReader,
  type Subschema,
  unionsOf,
  WITHHELD,
} from "../../_internal/declared_properties.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { isRecord } from "../../_internal/records.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { type DeclaredJson, jsonText } from "../response/json_text.ts";
import { copyResponse, withWholeBody } from "../response/copy_response.ts";
import { bodyOf } from "../server/http1_response.ts";
import {
  keyConstraints,
  type LibrarySchema,
  readLibrarySchema,
  Verdicts,
} from "./_library_schema.ts";
import { type Constraints, hasType, isContainer, Shapes, STRICT } from "./_response_shapes.ts";
import { inUnionOrder, validatedOutput } from "./_validated_output.ts";
import { noteOriginals, originalsFinder, wasGiven, withOriginals } from "./schemas/originals.ts";
import { SchemaTree } from "./schemas/schema_tree.ts";
import { SkippedTransforms } from "./schemas/skipped_transforms.ts";
import { type TransformMode, Transforms } from "./schemas/transforms.ts";
import { withholderOf } from "./schemas/write_only.ts";
import { fieldsOf } from "../response/text_response.ts";

/**
 * Returns the declared part of a parsed body, or throws if that cannot be told. `original` is the
 * value that `c.json()` has written, if it has.
 */
type Filter = (body: unknown, original: unknown) => unknown;

type Writer = (value: unknown) => string | undefined;
type Schemas = Readonly<
  Record<string, StandardSchema & { "~writer"?(whole: Writer): Writer } | null | undefined>
>;

// floor-ignore: a response's text is not a user's file
const BOM = /^\uFEFF/;
const JSON_TYPE = /^[^;]*[/+]json\s*(?:;|$)/i;

/** The key under which a route declares a status. */
function keyOf(status: number, declared: ReadonlyMap<string, unknown>): string {
  const keys = [String(status), `${String(status)[0]}XX`];
  return keys.find((key) => declared.has(key)) ?? "default";
}

/** Makes the function with which `c.json()` writes a route's responses, where their schemas can. */
export function responseWriter(schemas: Schemas): DeclaredJson["write"] {
  const writers = new Map<string, Writer | undefined>();
  for (const [status, schema] of Object.entries(schemas)) {
    writers.set(status, schema?.["~writer"]?.(jsonText));
  }

  const byStatus = new Map<number, Writer | undefined>();
  return (value, status) => {
    if (typeof status !== "number") return undefined;
    if (!byStatus.has(status)) byStatus.set(status, writers.get(keyOf(status, writers)));
    return byStatus.get(status)?.(value);
  };
}

/**
 * Makes the function that filters a route's responses. It throws a `TypeError` for a body that
 * cannot be reduced, and for a successful JSON response whose status has no schema.
 */
export function responseFilter(
  schemas: Schemas,
  mode: TransformMode,
): (response: Response, original: unknown) => Promise<Response> {
  const filters = new Map<string, Filter | undefined>();
  for (const [status, schema] of Object.entries(schemas)) {
    filters.set(status, schema ? filterOf(schema, mode) : undefined);
  }

  return async (response, original) => {
    const { status } = response;
    const source = bodyOf(response);
    if (source === null || !JSON_TYPE.test(fieldsOf(response).get("content-type") ?? "")) {
      return response;
    }

    const filter = filters.get(keyOf(status, filters));
    if (filter === undefined && !response.ok) return response;

    // The handler may return the same response again, and a plain copy would share its stream.
    const copy = source instanceof ReadableStream ? response.clone() : copyResponse(response);
    try {
      const text = typeof source === "string" ? source.replace(BOM, "") : await copy.text();
      if (filter === undefined) throw new TypeError("the route declares no schema for it");

      const body: unknown = JSON.parse(text);
      const declared = await filter(body, original);
      if (declared === WITHHELD) throw new TypeError("all of it is writeOnly");

      const sent = declared === body ? text : jsonText(declared);
      const filtered = withWholeBody(response, sent ?? null);
      fieldsOf(filtered).delete("content-length");
      return filtered;
    } catch (cause) {
      throw new TypeError(`Cannot send the ${status} response: ${messageOf(cause)}`, { cause });
    }
  };
}

/**
 * Prefers the JSON Schema to running the validator: a handler returns the schema's output, which
 * need not be valid input, and some libraries keep unknown properties.
 */
function filterOf(
  schema: StandardSchema & { "~judge"?(): unknown },
  mode: TransformMode,
): Filter {
  if (schema["~judge"] !== undefined) {
    return (body) => {
      const judge = schema["~judge"]!() as SchemaJudge;
      return new Branches(judge.reader, judge).pick(body);
    };
  }

  const library = readLibrarySchema(schema);
  if (library === undefined && mode === "skip") return skippingFilterOf(schema);

  const tree = SchemaTree.of(schema);
  if (library === undefined || tree === undefined && mode === "run") {
    const withhold = tree && withholderOf(tree);
    const responseTree = SchemaTree.ofResponse(schema);
    const needsOriginals = responseTree && originalsFinder(responseTree);
    const runner = mode === "run" && "_zod" in schema && tree!.finder(({ kind }) =>
        kind === "union"
      )(schema)
      ? inUnionOrder(schema)
      : schema;
    return async (body, original) => {
      if (needsOriginals?.(schema)) noteOriginals(body, original);
      const input = responseTree ? await withOriginals(responseTree, schema, body) : body;
      const output = await validatedOutput(runner, input);
      if (library !== undefined) return new Branches(library.reader, {}).pick(output);
      return withhold ? await withhold([schema], output) : output;
    };
  }

  const { reader, checks } = library;
  const transforms = tree && new Transforms(tree, mode);
  const needsOriginals = tree && originalsFinder(tree);
  return async (body, original) => {
    if (needsOriginals?.(schema)) noteOriginals(body, original);
    const output = transforms ? await transforms.apply(schema, body) : body;
    if (output === WITHHELD) return output;
    return checks === undefined
      ? await pickByValidator(schema, reader, output)
      : await pickByChecks(reader, checks, output);
  };
}

/** Makes the filter for a schema without a JSON Schema whose transforms must not run. */
function skippingFilterOf(schema: StandardSchema): Filter {
  const tree = SchemaTree.ofResponse(schema);
  if (tree === undefined || tree.library.keepsUndeclared) {
    throw new TypeError("Cannot skip the transforms of a schema that has no JSON Schema");
  }

  const skipped = new SkippedTransforms(tree);
  const withhold = withholderOf(tree);
  const needsOriginals = originalsFinder(tree);
  return async (body, original) => {
    if (needsOriginals(schema)) noteOriginals(body, original);
    return await withhold([schema], await skipped.pick(schema, body));
  };
}

/** Lets a library's own checks decide between alternatives of the same shape. */
async function pickByChecks(
  reader: SchemaReader,
  checks: NonNullable<LibrarySchema["checks"]>,
  body: unknown,
): Promise<unknown> {
  const verdicts = new Verdicts(checks);
  while (true) {
    const passes: Constraints = (keywords, value) => verdicts.passes(keywords, value);
    try {
      const picked = new Branches(reader, {}, passes).pick(body);
      if (await verdicts.settle()) return picked;
    } catch (error) {
      // The body may fit once it is known which of its keys a record does not admit.
      if (await verdicts.settle()) throw error;
    }
  }
}

/** Where only constraints tell alternatives apart, sends no more than the whole validator returns. */
async function pickByValidator(
  schema: StandardSchema,
  reader: SchemaReader,
  body: unknown,
): Promise<unknown> {
  const branches = new Branches(reader, {});
  const picked = branches.pick(body);
  if (!branches.isAmbiguous) return picked;

  // The validator needs the `writeOnly` properties that it requires.
  const declared = new DeclaredProperties(reader, branches).pick(body);
  const output = await validatedOutput(schema, structuredClone(declared));
  return branches.pick(commonPart(declared, output));
}

/** A value without the properties that another lacks. Its own values stay, which a validator may transform. */
function commonPart(value: unknown, other: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(other)) {
    return value.map((item, index) => commonPart(item, other[index]));
  }
  if (!isRecord(value) || !isRecord(other)) return value;

  const kept = Object.keys(value).filter((name) => Object.hasOwn(other, name));
  return Object.fromEntries(kept.map((name) => [name, commonPart(value[name], other[name])]));
}

/** Chooses the schemas that apply to the parts of one body. */
class Branches implements Chooser {
  /** Whether it took several branches because the judge could not decide between them. */
  isAmbiguous = false;
  /** A library takes the first alternative, so a later one adds only the properties that it names. */
  readonly prefersFirst: boolean;
  readonly #reader: SchemaReader;
  readonly #judge: Partial<SchemaJudge>;
  readonly #shapes: Shapes;
  /** The shapes that a library takes as input, to which it would add the defaults. */
  readonly #inputShapes: Shapes;
  /** The shapes without their `undefined` or `writeOnly` properties, which a handler need not fetch. */
  readonly #sentShapes: Shapes;
  /** The shapes of a record's keys. */
  readonly #keyShapes: Shapes;

  /** @param passes The checks of a library, which then stand in for a judge. */
  constructor(reader: SchemaReader, judge: Partial<SchemaJudge>, passes?: Constraints) {
    const isLibrary = judge.satisfies === undefined;
    this.#reader = reader;
    this.prefersFirst = isLibrary;
    this.#keyShapes = new Shapes(reader, { constraints: keyConstraints(reader, passes) });

    // ArkType, which gives us neither checks nor a judge, takes keys that a record does not admit.
    const hasStrictRecords = passes !== undefined || !isLibrary;
    const output = { admitsName: this.admitsName.bind(this), hasStrictRecords, wasGiven };
    const input = { ...output, mayLackDefaults: isLibrary };
    const overrules: Constraints = ({ [STRICT]: rule }, value) =>
      !isRecord(rule) || passes!(rule, value);
    this.#shapes = new Shapes(reader, output);
    this.#inputShapes = new Shapes(reader, {
      ...input,
      constraints: passes && overrules,
      hasStrictObjects: true,
    });
    this.#sentShapes = new Shapes(reader, {
      ...input,
      hasStrictRecords: false,
      mayLackUnsent: true,
    });

    const checked = passes && new Shapes(reader, { ...input, constraints: passes });
    this.#judge = checked ? { admits: (schema, value) => checked.fits(schema, value) } : judge;
  }

  /** Returns the part of the body that may be sent. */
  pick(body: unknown): unknown {
    return new DeclaredProperties(this.#reader, this, this.#reader.usesWriteOnly).pick(body);
  }

  matches(schema: Subschema, item: unknown): boolean {
    return this.#judge.admits?.(schema, item) ?? this.#shapes.fits(schema, item);
  }

  admitsName(schema: Subschema, name: string): boolean {
    return this.#judge.satisfies?.(schema, name) ?? this.#keyShapes.fits(schema, name);
  }

  branchesOf(keywords: Keywords, value: unknown): Subschema[][] {
    if (isContainer(value)) this.#assertReducible(keywords, value);

    const unions = unionsOf(keywords).map((union) => this.#alternativesOf(union, value));
    // Without a judge, an alternative that seems open may be one that its library cannot describe.
    const groups = this.#judge.admits ? unions : unions.flat().map((branch) => [branch]);
    if ("$dynamicRef" in keywords) groups.push([{ $ref: keywords.$dynamicRef }]);
    return "if" in keywords ? [...groups, ...this.#conditionalsOf(keywords, value)] : groups;
  }

  #assertReducible(keywords: Keywords, value: object): void {
    const { $ref, prefixItems = [] } = keywords as { $ref?: string; prefixItems?: Subschema[] };
    if ("$dynamicRef" in keywords) throw new TypeError("Cannot follow a $dynamicRef");
    if ($ref !== undefined && resolveLocalReference(this.#reader.root, $ref) === undefined) {
      throw new TypeError(`Cannot follow the $ref "${$ref}"`);
    }
    if (Array.isArray(value) && keywords.items === false && value.length > prefixItems.length) {
      throw new TypeError("it has more items than its tuple");
    }
    if (!this.#shapes.hasLiteral(keywords, value)) {
      throw new TypeError("it has an object or an array where its schema has a literal");
    }
    if (!hasType(keywords, value)) {
      const found = Array.isArray(value) ? "an array" : "an object";
      const wanted = [keywords.type].flat().join(" or ");
      throw new TypeError(`it has ${found} where its schema has ${wanted}`);
    }
  }

  /** A scalar that belongs to no alternative is sent unless one that comes close is `writeOnly`. */
  #alternativesOf(union: Subschema[], value: unknown): Subschema[] {
    let fitting = union.filter((branch) =>
      this.#shapes.fits(branch, value) || this.#inputShapes.fits(branch, value)
    );
    if (fitting.length === 0) {
      fitting = union.filter((branch) => this.#sentShapes.fits(branch, value));
    }
    // In "nothing, or a record", the strict object must not take the record and then empty it.
    const others = fitting.filter((branch) => !this.#rejectsAllOf(branch, value));
    const isTaken = (branch: Subschema) => this.#inputShapes.fits(branch, value);
    if (others.length < fitting.length && others.some(isTaken)) fitting = others;
    if (fitting.length === 1) return fitting;

    const { admits } = this.#judge;
    this.isAmbiguous ||= admits === undefined && isContainer(value);
    const admitted = fitting.filter((branch) => admits?.(branch, value) ?? true);
    if (admitted.length > 0) {
      return admitted.filter((branch, index) =>
        index === 0 || !this.prefersFirst || this.#appliesBeside(admitted[0]!, branch, value)
      );
    }

    if (isContainer(value)) throw new TypeError("it fits no alternative of its schema");
    return fitting.length > 0 ? fitting : union;
  }

  /** Whether a schema is a strict object that declares none of the properties that a value has. */
  #rejectsAllOf(schema: Subschema, value: unknown): boolean {
    if (typeof schema !== "object" || !isRecord(value)) return false;
    if ("$ref" in schema) return this.#rejectsAllOf(this.#reader.targetOf(schema), value);
    if (schema[STRICT] !== true) return false;

    const names = Object.keys(value);
    return names.length > 0 && !names.some((name) => Object.hasOwn(schema.properties ?? {}, name));
  }

  /** Whether a later alternative applies beside the one that a library takes. */
  #appliesBeside(first: Subschema, later: Subschema, value: unknown): boolean {
    if (isRecord(value) && this.#isOpen(later)) return false;

    // One that lacks a default may be a private view. Beside an open one, it can only withhold.
    const lacksDefault = !this.#shapes.fits(later, value) && this.#inputShapes.fits(later, value);
    return !lacksDefault || this.#isOpen(first);
  }

  /** Whether a schema lets an object have any property. */
  #isOpen(schema: Subschema): boolean {
    if (typeof schema !== "object") return schema;
    if (describesProperties(schema)) return Boolean(schema.additionalProperties);
    if ("$ref" in schema) return this.#isOpen(this.#reader.targetOf(schema));
    if (Array.isArray(schema.allOf)) return schema.allOf.some((inner) => this.#isOpen(inner));

    const branches = unionsOf(schema).flat();
    return branches.length === 0
      ? hasType(schema, {})
      : branches.some((inner) => this.#isOpen(inner));
  }

  #marksAnything(schema: Subschema): boolean {
    if (!this.#reader.usesWriteOnly) return false;

    const found = new Set<unknown>([schema]);
    for (const part of found) {
      if (!isContainer(part)) continue;
      const keywords = part as Keywords;
      if (keywords.writeOnly === true) return true;
      if (typeof keywords.$ref === "string") found.add(this.#reader.targetOf(keywords));
      for (const inner of Object.values(part)) found.add(inner);
    }
    return false;
  }

  #conditionalsOf(keywords: Keywords, value: unknown): Subschema[][] {
    const { if: condition, then = true, else: otherwise = true } = keywords as Record<
      string,
      Subschema
    >;
    const holds = this.#judge.satisfies?.(condition!, value);
    if (holds === false) return [[otherwise]];
    // A condition declares nothing, and is followed only to find what it marks.
    if (holds) return this.#marksAnything(condition!) ? [[condition!, true], [then]] : [[then]];

    this.isAmbiguous ||= isContainer(value);
    return [then, otherwise]
      .filter((branch) => typeof branch === "object" && hasType(branch, value))
      .map((branch) => [branch]);
  }
}
