/** The parameters of a part of an analyzer, which may be spelled as strings, as in Elasticsearch's settings. */
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { describeValue } from "../../../_internal/options.ts";
import type { Re2 } from "../../../parser/regexp/mod.ts";
import { isIntegerText, JsonNumber } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";

/** Reads parameters, and remembers which were asked for, so that the others can be refused. */
export class Parameters {
  readonly #owner: string;
  readonly #values: Readonly<Record<string, unknown>>;
  readonly #known = new Set<string>();

  /** `owner` names the part in messages, as in `the filter "short"`. */
  constructor(owner: string, values: unknown) {
    this.#owner = owner;
    if (typeof values !== "object" || values === null || Array.isArray(values)) {
      throw this.error(`it must be an object, not ${describeValue(values)}`);
    }
    this.#values = values as Record<string, unknown>;
  }

  error(reason: string): SearchError {
    return new SearchError("invalid_argument", `Cannot use ${this.#owner}: ${reason}`);
  }

  #mismatch(name: string, expected: string): SearchError {
    const value = this.value(name);
    return this.error(
      value === undefined
        ? `"${name}" is required`
        : `"${name}" must be ${expected}, not ${describeValue(value)}`,
    );
  }

  value(name: string): unknown {
    this.#known.add(name);
    return Object.hasOwn(this.#values, name) ? this.#values[name] ?? undefined : undefined;
  }

  /** Without a fallback, the parameter is required. */
  string(name: string, fallback?: string): string {
    const value = this.value(name) ?? fallback;
    if (typeof value !== "string") throw this.#mismatch(name, "a string");
    return value.toWellFormed();
  }

  boolean(name: string, fallback: boolean): boolean {
    const value = String(this.value(name) ?? fallback);
    if (value !== "true" && value !== "false") throw this.#mismatch(name, "true or false");
    return value === "true";
  }

  integer(name: string, fallback: number, least = 0, most = 0x7fffffff): number {
    const given = this.value(name) ?? fallback;
    const isText = given instanceof JsonNumber || typeof given === "string" && isIntegerText(given);
    const value = isText ? Number(given) : given;
    if (typeof value !== "number" || !Number.isInteger(value) || value < least || value > most) {
      throw this.#mismatch(name, `an integer from ${least} to ${most}`);
    }
    return value;
  }

  /** Reads a list, of which a single item may stand by itself. */
  list(name: string): readonly unknown[] {
    const value = this.value(name) ?? [];
    return Array.isArray(value) ? value : [value];
  }

  /** Reads a list of strings. In place of a list, a string holds them between commas. */
  strings(name: string, fallback?: readonly string[]): readonly string[] {
    const value = this.value(name) ?? fallback;
    const list = typeof value === "string" ? value.split(",").map((item) => item.trim()) : value;
    if (!Array.isArray(list) || list.some((item) => typeof item !== "string")) {
      throw this.#mismatch(name, "a list of strings");
    }
    return list.map((item: string) => item.toWellFormed());
  }

  /** Looks up a name that a parameter holds. */
  pick<Value>(what: string, name: string, table: Readonly<Record<string, Value>>): Value {
    if (Object.hasOwn(table, name)) return table[name]!;
    const names = Object.keys(table);
    const hint = didYouMean(name, names) || ` There are ${names.join(", ")}.`;
    throw this.error(`there is no ${what} ${describeValue(name)}.${hint}`);
  }

  /** Compiles a pattern with the parameter `flags`, for matching in linear time. */
  async pattern(source: string, longest = false): Promise<Re2> {
    const { Re2, Re2Error } = await importOutsideContext(() =>
      import("../../../parser/regexp/mod.ts")
    );
    const flags = this.string("flags", "").toUpperCase().split("|").map((flag) => flag.trim())
      .filter((flag) => flag !== "").map((flag) => this.pick("flag", flag, FLAGS));
    try {
      return new Re2(source, Object.assign({ longest }, ...flags));
    } catch (error) {
      if (!(error instanceof Re2Error)) throw error;
      throw this.error(`its pattern is not in RE2's syntax: ${error.message}`);
    }
  }

  /** Refuses the parameters that were not read. */
  finish(): void {
    for (const name of Object.keys(this.#values)) {
      if (this.#known.has(name) || this.#values[name] === undefined) continue;
      const hint = name.endsWith("_path")
        ? " Files are not read; put their lines into the settings."
        : didYouMean(name, [...this.#known]) || ` It takes ${[...this.#known].join(", ")}.`;
      throw this.error(`it has no parameter ${describeValue(name)}.${hint}`);
    }
  }
}

const FLAGS = {
  CASE_INSENSITIVE: { ignoreCase: true },
  UNICODE_CASE: {},
  MULTILINE: { multiline: true },
  DOTALL: { dotAll: true },
};

/** The makers of one kind of part, by Elasticsearch's names for their types. */
export type Factories<Part, Context = void> = Readonly<
  Record<string, (parameters: Parameters, context: Context) => Part | Promise<Part>>
>;
