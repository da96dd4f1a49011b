/** A job's checked options, and the way of its input into the table and back. */
import type { Backoff } from "../../_internal/backoff.ts";
import { isUnsafe } from "../../_internal/exact_integer.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { stringifyWhole } from "../../_internal/json_loss.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, checkValue, type CustomRule, integer } from "../../_internal/options.ts";
import { checkSchema, describePath, type StandardSchema } from "../../_internal/standard_schema.ts";
import { BAD_QUERY, guarding } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import { parseExactly, stringifyExactly } from "../base/json_numbers.ts";
import { Cron } from "./_cron.ts";
import { Declarations } from "./_declarations.ts";
import {
  type Addition,
  additionsOf,
  addTo,
  declaredPart,
  findMissing,
  hasAddition,
  isKeptIn,
  isSame,
  parseInnerJson,
  type Shape,
  shapeOf,
  type Shapes,
  sizeOf,
  valueAt,
  watchReads,
} from "./_shape.ts";
import type { JobContext, JobOptions } from "./types.ts";

const MAX_INPUT_BYTES = 1_048_576;
/** Defaults do not count against the limit of an input, but are not stored beyond this length. */
const MAX_FILLED_LENGTH = 4 * MAX_INPUT_BYTES;
/** A transform may make up new names without end. */
const MAX_ADDED_NAMES = 256;
const MAX_ISSUES = 5;
/** About 300 years. It keeps every sum of times a safe integer. */
const MAX_DURATION_MS = 1e13;

export const DURATION: CustomRule = {
  expected: "a finite number of milliseconds that is not negative",
  isRange: true,
  test: (value) => typeof value === "number" && value >= 0 && value <= MAX_DURATION_MS,
};
export const PRIORITY: CustomRule = integer(-1_000_000, 1_000_000);

const NAME: CustomRule = {
  expected: "1 to 100 letters, digits or characters of _.:/-",
  test: (value) => typeof value === "string" && /^[\p{L}\p{N}_.:/-]{1,100}$/u.test(value),
};
const RULES = {
  input: {
    expected: "a Standard Schema",
    test: (value: unknown) => typeof (value as StandardSchema)?.["~standard"] === "object",
  },
  run: "function",
  retries: integer(0, 1_000),
  backoffMs: DURATION,
  maxBackoffMs: DURATION,
  timeoutMs: "nonNegative",
  concurrency: integer(1),
  priority: PRIORITY,
  keepMs: DURATION,
  schedule: "object",
} as const;
const POLICY = { ...guarding("input", "concurrency"), required: ["run"] };
const SCHEDULE_RULES = { cron: "string", timeZone: "string", input: "any" } as const;
const SCHEDULE_POLICY = { ...guarding("timeZone"), required: ["cron"] };

/** Matches what `JSON.stringify()` writes for a number from 2^53 on. */
const LARGE_VALUE = /\d{16}|e\+/;

/** Puts a number in the place of a `bigint`. A small one is refused, since it would be read as one. */
function withoutBigInt(_key: string, value: unknown): unknown {
  if (typeof value !== "bigint") return value;
  if (isUnsafe(Number(value))) return Number.MAX_VALUE;
  throw new TypeError(`${value}n would be read as a number; pass a number or a string`);
}

function parse(json: string | null): unknown {
  return json === null ? undefined : parseExactly(json);
}

/** The same for a property in all items of a list, and in all values of a record. */
function nameOf({ path }: Addition): string {
  return `${path.length} ${path.at(-1)}`;
}

/** Returns an input with additions. Throws if JSON cannot hold them, or they are too long. */
function fill(json: string | null, additions: readonly Addition[]): string {
  const filled = stringifyExactly(addTo(parse(json), additions))!;
  if (filled.length > MAX_FILLED_LENGTH) throw new RangeError("The defaults are too long");
  return filled;
}

/** The columns that hold a job's input. */
export interface StoredInput {
  readonly input: string | null;
  /** The properties that the schema read and returned where the job was queued, if any. */
  readonly shape: string | null;
}

function columnsOf(input: string | null, shapes: Shapes): StoredInput {
  const isEmpty = input === null || shapes.output.length + shapes.reads.length === 0;
  return { input, shape: isEmpty ? null : JSON.stringify(shapes) };
}

export class Definition {
  readonly name: string;
  readonly run: (input: unknown, job: JobContext) => unknown;
  readonly retries: number;
  readonly backoff: Backoff;
  /** 0 for no limit. */
  readonly timeoutMs: number;
  readonly concurrency: number | undefined;
  readonly priority: number;
  readonly keepMs: number;
  readonly schedule: { readonly cron: Cron; readonly input: string | null } | undefined;
  /** The monotonic time from which a new schedule counts. */
  readonly definedMs: number;
  readonly #schema: StandardSchema | undefined;
  /** Whether the schema has ever changed or dropped a value. Watching its reads triples its cost. */
  #changesValues = false;
  /** Whether each name that the schema has added to an input could be stored the first time. */
  readonly #isStorable = new Map<string, boolean>();
  /** Read on first use, since a recursive schema may not be complete when the job is defined. */
  #declarations: Declarations | undefined;

  constructor(name: string, given: JobOptions<unknown, unknown>, definedMs: number) {
    this.name = checkValue("define()", "name", name, NAME, BAD_QUERY);
    const options = checkOptions(`the job ${name}`, given, RULES, POLICY);
    const { backoffMs: baseMs = 1_000, maxBackoffMs: maxMs = Math.max(baseMs, 3_600_000) } =
      options;
    this.run = options.run;
    this.retries = options.retries ?? 20;
    this.backoff = { baseMs, maxMs, jitter: 0.25 };
    this.timeoutMs = options.timeoutMs ?? 0;
    this.concurrency = options.concurrency;
    this.priority = options.priority ?? 0;
    this.keepMs = Math.ceil(options.keepMs ?? 0);
    this.definedMs = definedMs;
    this.#schema = options.input;

    if (options.schedule === undefined) return;
    const { cron, timeZone = "UTC", input } = checkOptions(
      `the schedule of ${name}`,
      options.schedule,
      SCHEDULE_RULES,
      SCHEDULE_POLICY,
    );
    this.schedule = { cron: new Cron(cron, timeZone), input: this.#stringify(input) };
  }

  /** Returns the columns for an input and its defaults, checked in the form in which a worker gets them. */
  async encode(input: unknown): Promise<StoredInput> {
    return await this.encodeJson(this.#stringify(input));
  }

  /** Like `encode()`, for an input that is already JSON. */
  async encodeJson(input: string | null): Promise<StoredInput> {
    const { output, read } = await this.#validate(input);
    if (input === null && output === undefined) return { input, shape: null };

    const shapes = this.#shapesOf(read, output);
    // An output that keeps the whole input, and has no more values, adds nothing.
    const isPlain = input !== null && !this.#changesValues &&
      sizeOf(shapes.output) === sizeOf(shapes.reads);
    const filled = isPlain ? undefined : await this.#withDefaults(input, read, output);
    return filled ?? columnsOf(input, shapes);
  }

  #getDeclarations(): Declarations {
    return this.#declarations ??= Declarations.of(this.#schema);
  }

  #shapesOf(read: unknown, output: unknown): Shapes {
    const declarations = this.#getDeclarations();
    const reads = shapeOf(read);
    const declared = this.#changesValues
      ? shapeOf(declaredPart(read, output, declarations))
      : reads;
    return {
      // This comes last, since it reads what the schema has only passed on.
      output: shapeOf(output),
      reads,
      declared: sizeOf(declared) < sizeOf(reads) ? declared : undefined,
    };
  }

  /** Returns the columns for an input with the defaults in its output, if any can be stored. */
  async #withDefaults(json: string | null, read: unknown, output: unknown) {
    const groups = new Map<string, Addition[]>();
    for (const addition of additionsOf(read, output, this.#getDeclarations())) {
      const name = nameOf(addition);
      const mayStore = this.#isStorable.get(name) ?? this.#isStorable.size < MAX_ADDED_NAMES;
      if (mayStore) getOrInsert(groups, name, () => []).push(addition);
    }
    if (groups.size === 0) return undefined;

    const store = async (names: string[], earlier: Addition[]) => {
      const added = earlier.concat(names.flatMap((name) => groups.get(name)!));
      // An error may be temporary, as in a check that asks a server, so it is not remembered.
      const result = await this.#store(json, output, added).catch(() => undefined);
      if (result || (result === false && names.length === 1)) {
        for (const name of names) getOrInsert(this.#isStorable, name, () => result !== false);
      }
      return result || undefined;
    };
    let stored = await store([...groups.keys()], []);
    if (stored !== undefined || groups.size === 1) return stored;

    // One default that cannot be stored must not cost the job its others.
    let kept: Addition[] = [];
    for (const [name, group] of [...groups].slice(0, MAX_ADDED_NAMES)) {
      const result = await store([name], kept);
      if (result === undefined) continue;

      kept = kept.concat(group);
      stored = result;
    }
    return stored;
  }

  /** Returns the columns for an input with additions, or `false` if it gives another output. */
  async #store(json: string | null, output: unknown, added: Addition[]) {
    const input = fill(json, added);
    const given = parse(input);
    const isNew = added.some((addition) => !this.#isStorable.has(nameOf(addition)));
    const read = isNew || this.#changesValues ? watchReads(given) : parse(input);
    const filled = await checkSchema(this.#schema!, given);
    if (filled.issues) return false;

    const shapes = this.#shapesOf(read, filled.value);
    // A value that the schema returns without reading it is computed.
    if (added.some((addition) => valueAt(read, addition) === undefined)) return false;
    return await this.#isUnchanged(json, output, filled.value, added) && columnsOf(input, shapes);
  }

  /** Whether the output of an input with additions is that of the input alone. */
  async #isUnchanged(json: string | null, output: unknown, filled: unknown, added: Addition[]) {
    if (isSame(output, filled, output)) return true;

    const isKept = (addition: Addition) => {
      const first = valueAt(output, addition);
      return hasAddition(filled, addition) || isSame(first, valueAt(filled, addition), first);
    };
    if (!added.every(isKept)) return false;

    const repeated = await checkSchema(this.#schema!, parse(json));
    return repeated.issues === undefined && isSame(output, filled, repeated.value);
  }

  #stringify(input: unknown): string | null {
    let json: string | null;
    try {
      const action = `queue the job ${this.name}`;
      // Only this one refuses what would be lost, and only the other writes large values exactly.
      json = stringifyWhole(action, input, { refusesText: true, replacer: withoutBigInt }) ?? null;
      if (json !== null && LARGE_VALUE.test(json)) json = stringifyExactly(input)!;
    } catch (cause) {
      this.#refuse(messageOf(cause).replace(/^Cannot queue the job \S+ /, ""), cause);
    }
    const mayBeLarge = json !== null && json.length * 3 > MAX_INPUT_BYTES;
    if (mayBeLarge && new TextEncoder().encode(json!).length > MAX_INPUT_BYTES) {
      this.#refuse("it has over 1 MiB; store the data in a table, and pass its key");
    }
    return json;
  }

  /** Returns the schema's output for a stored input, unless it lacks a property that the queuing side kept. */
  async decode({ input, shape }: StoredInput): Promise<unknown> {
    const { output, read } = await this.#validate(input);
    // This also reads what the schema has only passed on, so the handler gets no getters.
    shapeOf(output);
    if (input === null || shape === null) return output;

    const given = parseExactly(input);
    const queued: Shapes = JSON.parse(shape);
    const declarations = this.#getDeclarations();
    const missingIn = (found: unknown, wanted: Shape) =>
      findMissing(wanted, found, given, output, declarations);
    const missing = missingIn(output, queued.output) ?? missingIn(read, queued.reads) ??
      (this.#changesValues
        ? missingIn(declaredPart(read, output, declarations), queued.declared ?? queued.reads)
        : undefined);
    if (missing === undefined) return output;

    // With the whole input read and in the output, only what the other schema adds is missing.
    const has = (found: unknown, all: unknown) => missingIn(found, shapeOf(all)) === undefined;
    if (has(read, given) && has(output, parseInnerJson(given, output))) return output;

    this.#refuse(
      `this worker's schema drops ${JSON.stringify(missing)}, which the job was queued with. ` +
        "Deploy a worker that knows it; to remove a property, keep it in the schema until its jobs are done",
    );
  }

  /** Returns the schema's output, and the part of the input that has been read. */
  async #validate(json: string | null): Promise<{ output: unknown; read: unknown }> {
    if (this.#schema === undefined) {
      if (json !== null) this.#refuse('it takes none; give its definition a schema as "input"');
      return { output: undefined, read: undefined };
    }

    const input = parse(json);
    const isWatched = this.#changesValues;
    const read = isWatched ? watchReads(input) : parse(json);
    const result = await checkSchema(this.#schema, input);
    if (result.issues === undefined) {
      if (isWatched || isKeptIn(read, result.value)) return { output: result.value, read };

      this.#changesValues = true;
      return await this.#validate(json);
    }

    const problems = result.issues.slice(0, MAX_ISSUES)
      .map(({ path, message }) => path?.length ? `${describePath(path)}: ${message}` : message);
    this.#refuse(problems.join("; "), result.issues);
  }

  #refuse(reason: string, cause?: unknown): never {
    throw new DatabaseError("bad_value", `Invalid input for the job ${this.name}: ${reason}`, {
      cause,
    });
  }
}
