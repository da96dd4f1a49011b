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
import {
  type Addition,
  additionsOf,
  addTo,
  decodeShapes,
  encodeShapes,
  findMissing,
  hasAddition,
  isKeptIn,
  isSame,
  parseInnerJson,
  type Shape,
  shapeOf,
  sizeOf,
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
  /** Whether each name that the schema has added to an input is a default that can be stored. */
  readonly #isDefault = new Map<string, boolean>();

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
    // Taking the output's shape reads what the schema has only passed on.
    const reads = shapeOf(read);
    const shape = shapeOf(output);
    const stored = { input, shape: input === null ? null : encodeShapes(shape, reads) };
    // An output that keeps the whole input, and has no more values, adds nothing.
    if (input !== null && !this.#changesValues && sizeOf(shape) === sizeOf(reads)) return stored;

    const additions = additionsOf(read, output);
    if (additions.length === 0) return stored;
    return await this.#withDefaults(input, output, additions) ?? stored;
  }

  /** Returns the columns for an input with the defaults among some additions, if there are any. */
  async #withDefaults(json: string | null, output: unknown, additions: Addition[]) {
    const groups = new Map<string, Addition[]>();
    for (const addition of additions) {
      getOrInsert(groups, nameOf(addition), () => []).push(addition);
    }
    for (const [name, group] of groups) {
      if (this.#isDefault.has(name) || this.#isDefault.size >= MAX_ADDED_NAMES) continue;
      // An error may be temporary, as in a check that asks a server, so it is not remembered.
      const isDefault = await this.#areDefaults(json, output, group).catch(() => undefined);
      if (isDefault !== undefined) this.#isDefault.set(name, isDefault);
    }

    const defaults = additions.filter((addition) => this.#isDefault.get(nameOf(addition)));
    if (defaults.length === 0) return undefined;
    try {
      const input = fill(json, defaults);
      const filled = await this.#validate(input);
      const reads = shapeOf(filled.read);
      if (!await this.#isUnchanged(json, output, filled.output, defaults)) return undefined;
      return { input, shape: encodeShapes(shapeOf(filled.output), reads) };
    } catch {
      // The caller's input is valid, so the worker is left to add the defaults.
      return undefined;
    }
  }

  /** Whether additions can be part of an input, and are not computed whatever that input has. */
  async #areDefaults(json: string | null, output: unknown, group: Addition[]): Promise<boolean> {
    const run = (added: Addition[]) => checkSchema(this.#schema!, parse(fill(json, added)));
    const filled = await run(group);
    if (filled.issues || !await this.#isUnchanged(json, output, filled.value, group)) return false;

    // Few schemas take this value, so it seldom reaches the user's checks.
    const other = await run(group.map(({ path }) => ({ path, value: [[null]] }))).catch(() => null);
    if (other === null || other.issues) return true;
    return !group.every((addition) => hasAddition(other.value, addition));
  }

  /** Whether the output of an input with additions is that of the input alone. */
  async #isUnchanged(json: string | null, output: unknown, filled: unknown, added: Addition[]) {
    if (isSame(output, filled, output)) return true;
    if (!added.every((addition) => hasAddition(filled, addition))) return false;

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
    const queued = decodeShapes(shape);
    const missingIn = (found: unknown, wanted: Shape) => findMissing(wanted, found, given, output);
    const missing = missingIn(output, queued.output) ?? missingIn(read, queued.reads);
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
