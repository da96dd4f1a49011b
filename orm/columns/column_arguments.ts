/** The arguments of a column's type, as drizzle has them: a name in the database, options, or both. */
import {
  checkOptions,
  describeValue,
  type OptionPolicy,
  type Rule,
} from "../../_internal/options.ts";
import { BAD_QUERY } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";

/** The arguments of a type, once they are checked. */
export interface ColumnArguments<Options> {
  /** Empty without a name. */
  readonly named: { readonly name?: string };
  readonly options: Options;
}

/** Options that drizzle has for a type. */
interface ForeignOptions {
  /** Those that change nothing here with this value. */
  readonly same?: Readonly<Record<string, unknown>>;
  /** Those that only narrow the type in TypeScript, in drizzle too. */
  readonly inert?: readonly string[];
  /** The type to write for each other `mode`. */
  readonly modes?: Readonly<Record<string, string>>;
}

const FOREIGN_OPTIONS: Readonly<Record<string, ForeignOptions>> = {
  integer: {
    same: { mode: "number" },
    modes: {
      boolean: "boolean()",
      timestamp: 'timestamp({ format: "seconds" })',
      timestamp_ms: 'timestamp({ format: "milliseconds" })',
    },
  },
  bigint: { same: { mode: "bigint" }, modes: { number: "integer()" } },
  numeric: { same: { mode: "string" } },
  text: { same: { mode: "text" }, inert: ["enum", "length"], modes: { json: "json()" } },
  varchar: { inert: ["enum"] },
  timestamp: {
    same: { mode: "date", withTimezone: true, precision: 3 },
    modes: { string: "instant()" },
  },
  date: { same: { mode: "string" } },
  time: { same: { withTimezone: false, precision: 6 } },
  blob: { same: { mode: "buffer" }, modes: { json: "json()", bigint: "bigint()" } },
};

const DATABASE_TYPE = 'Name the type in the database with .databaseType("…").';

const POLICY: OptionPolicy = {
  ...BAD_QUERY,
  advice: { withTimezone: DATABASE_TYPE, precision: DATABASE_TYPE, fields: DATABASE_TYPE },
};

/** Returns the options without those of drizzle that mean the same here. */
function withoutForeign(type: string, options: object): object {
  const { same = {}, inert = [], modes = {} } = FOREIGN_OPTIONS[type] ?? {};
  const rest = Object.fromEntries(
    Object.entries(options)
      .filter(([name, value]) => value !== same[name] && !inert.includes(name)),
  );
  if (rest.mode === undefined) return rest;

  const advice = Object.hasOwn(modes, rest.mode)
    ? `Write ${modes[rest.mode]}.`
    : "Convert its values with .mapped({ read, write }).";
  const mode = describeValue(rest.mode);
  throw new DatabaseError("bad_query", `Cannot use ${type}() with the mode ${mode}. ${advice}`);
}

/**
 * Reads the arguments of a type whose own options have these rules.
 *
 * @throws {DatabaseError} With code `bad_query` for an option that would change the column.
 */
export function readColumnArguments<Options extends object = object>(
  type: string,
  given: ArrayLike<unknown>,
  rules?: Readonly<Record<keyof Options, Rule>>,
): ColumnArguments<Options> {
  // `names.map(text)` passes an index and the array too.
  const [first, second] = Array.isArray(given[2]) ? [] : Array.from(given);
  const isNamed = typeof first === "string";
  const options = (isNamed ? second : first) ?? {};
  const own = typeof options === "object" ? withoutForeign(type, options) : options;
  return {
    named: isNamed ? { name: first } : {},
    options: checkOptions(`${type}()`, own as object, rules ?? {}, POLICY) as Options,
  };
}
