/**
 * The check of options objects. `deno run` checks no types, and an option that is misspelt or of the
 * wrong type would otherwise be ignored, even one that guards something.
 */
import { callSafely } from "./call_safely.ts";
import { didYouMean } from "./did_you_mean.ts";

/** A rule of one's own. */
export interface CustomRule {
  /** What a value must be, to follow "must be": `a port number`. */
  readonly expected: string;
  /** Tells whether a value is allowed. */
  test(value: unknown): boolean;
  /** Turns another spelling of a value into the one that `test` takes. */
  convert?(value: unknown): unknown;
  /** Marks a rule for numbers: one that it refuses is out of range, not of the wrong type. */
  readonly isRange?: boolean;
}

function ofType(type: string, expected: string): CustomRule {
  // deno-lint-ignore valid-typeof
  return { expected, test: (value) => typeof value === type };
}

function withMethods(expected: string, ...names: string[]): CustomRule {
  const has = (value: object, name: string) => typeof Reflect.get(value, name) === "function";
  return { expected, test: (value) => isObject(value) && names.every((name) => has(value, name)) };
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    !ArrayBuffer.isView(value);
}

function range(expected: string, test: (value: number) => boolean): CustomRule {
  return { expected, isRange: true, test: (value) => typeof value === "number" && test(value) };
}

const safeLogs = new WeakSet<object>();

/** A `log`, which is wrapped so that its failure neither fails a request nor ends the process. */
const LOG: CustomRule = {
  expected: "a function",
  test: (value) => safeLogs.has(value as object),
  convert(log) {
    if (typeof log !== "function") return log;
    const safe = (...details: unknown[]) => callSafely(() => log(...details));
    safeLogs.add(safe);
    return safe;
  },
};

type RuleName =
  | "any"
  | "null"
  | "string"
  | "boolean"
  | "bigint"
  | "function"
  | "log"
  | "object"
  | "array"
  | "strings"
  | "file"
  | "secret"
  | "bytes"
  | "url"
  | "signal"
  | "clock"
  | "number"
  | "nonNegative"
  | "positive"
  | "port";

const RULES: Readonly<Record<RuleName, CustomRule>> = {
  any: { expected: "anything", test: () => true },
  null: { expected: "null", test: (value) => value === null },
  string: ofType("string", "a string"),
  boolean: ofType("boolean", "true or false"),
  bigint: ofType("bigint", "a bigint"),
  function: ofType("function", "a function"),
  /** Go on with the options that the check returns: they have the safe form. */
  log: LOG,
  object: { expected: "an object", test: isObject },
  array: { expected: "an array", test: Array.isArray },
  strings: {
    expected: "an array of strings",
    test: (value) => Array.isArray(value) && value.every((item) => typeof item === "string"),
  },
  file: {
    expected: "the path of a file",
    test: (value) => typeof value === "string" && value !== "",
  },
  /** A password or a token. Name it in the policy's `guards` too. */
  secret: {
    expected: "a line of text that is not empty",
    test: (value) => typeof value === "string" && /^\P{Cc}+$/u.test(value),
  },
  // By tag, since Jest runs tests in a realm with a `Uint8Array` of its own.
  bytes: {
    expected: "a Uint8Array",
    test: (value) =>
      ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array",
  },
  url: { expected: "a URL", test: (value) => value instanceof URL },
  signal: withMethods("an AbortSignal", "addEventListener", "throwIfAborted"),
  clock: withMethods("a Clock", "now", "monotonic", "after", "every"),
  number: range("a number", (value) => !Number.isNaN(value)),
  nonNegative: range("a number that is not negative", (value) => value >= 0),
  positive: range("a positive number", (value) => value > 0),
  port: range("a port from 0 to 65535", (value) => value === (value & 0xffff)),
};

/** The values that an option takes: a built-in rule by name, or one from the functions below. */
export type Rule = RuleName | CustomRule;

/** A rule for each option of a type, so that the compiler notices a new one. */
export type OptionRules<Options> = Readonly<Record<keyof NonNullable<Options>, Rule>>;

function resolve(rule: Rule): CustomRule {
  return typeof rule === "string" ? RULES[rule] : rule;
}

/** The rules of calls on hot paths are tested in place, without a look-up and an indirect call. */
function allows(rule: Rule, value: unknown): boolean {
  if (rule === "any") return true;
  if (rule === "boolean") return typeof value === "boolean";
  return rule === "string" ? typeof value === "string" : resolve(rule).test(value);
}

/** Allows a safe integer from `least` to `most`. */
export function integer(least: number, most: number = Infinity): CustomRule {
  const bounds = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
  return range(
    `an integer ${bounds}`,
    (value) => Number.isSafeInteger(value) && value >= least && value <= most,
  );
}

/** Allows one of some values. */
export function oneOf(...choices: readonly unknown[]): CustomRule {
  const expected = choices.map(describeValue).join(" or ");
  return { expected, test: (value) => choices.includes(value) };
}

/** Allows what any of the rules allows. */
export function either(...rules: readonly Rule[]): CustomRule {
  const all = rules.map(resolve);
  return {
    expected: all.map(({ expected }) => expected).join(" or "),
    test: (value) => all.some((rule) => rule.test(value)),
    convert: (value) => all.reduce((now, rule) => rule.convert ? rule.convert(now) : now, value),
    isRange: all.some(({ isRange }) => isRange),
  };
}

/** The fault of an option: its name, the lack of a value, its type, or a number's range. */
export type OptionFault = "name" | "missing" | "type" | "range";

/** How one module or call differs from the default check. */
export interface OptionPolicy {
  /** Makes the error. Default: a `RangeError` for the range, otherwise a `TypeError`. */
  error?(message: string, fault: OptionFault): Error;
  /** Names that other libraries use, each with its name here. */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Options of other libraries that have no plain counterpart, each with a sentence on what to write. */
  readonly advice?: Readonly<Record<string, string>>;
  /** Options that must have a value. */
  readonly required?: readonly string[];
  /** Options that may be left out but not be `undefined` or `null`, as an unset variable would be. */
  readonly guards?: readonly string[];
}

const DEFAULT_POLICY: OptionPolicy = {};

/** Describes a value for an error message, without the contents of an object. */
export function describeValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 40));
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof Date && Number.isNaN(value.getTime())) return "an invalid Date";
  return Array.isArray(value)
    ? "an array"
    : `an object of type ${value.constructor?.name ?? "Object"}`;
}

function refusal(owner: string, reason: string, fault: OptionFault, policy: OptionPolicy): Error {
  const message = `Cannot use ${owner}: ${reason}`;
  if (policy.error) return policy.error(message, fault);
  return fault === "range" ? new RangeError(message) : new TypeError(message);
}

function unknownName(name: string, known: string[], policy: OptionPolicy): string {
  const { aliases = {}, advice = {} } = policy;
  if (Object.hasOwn(advice, name)) return `unknown option "${name}". ${advice[name]}`;
  const meant = [Object.hasOwn(aliases, name) ? aliases[name]! : "", `${name}Ms`, `${name}Bytes`]
    .find((candidate) => known.includes(candidate));
  const hint = meant === undefined ? didYouMean(name, known) : ` Did you mean "${meant}"?`;
  const all = known.length === 0 ? " It takes none." : ` It takes ${known.join(", ")}.`;
  return `unknown option "${name}".${hint || all}`;
}

/** Options whose values may be secret, and stay out of messages. */
const SECRET = /pass|secret|token|key|auth|credential|cookie|tls|users|header|metadata/i;

function mismatch(name: string, rule: CustomRule, value: unknown): string {
  const isHidden = SECRET.test(name) && !rule.isRange && /^(string|number)$/.test(typeof value);
  const found = isHidden ? `a ${typeof value}` : describeValue(value);
  const items = rule === RULES.strings && Array.isArray(value) ? " with other items" : "";
  return `"${name}" must be ${rule.expected}, not ${found}${items}`;
}

/**
 * Checks the names and values of options. `undefined` counts as absent, and so does `null` unless
 * the rule allows it. Allocates nothing for options that are right as they are.
 *
 * @param owner The function or class that takes them, for the message: `serve()`.
 * @returns The options to go on with: the same object, or a copy with converted values and without nulls.
 * @throws {TypeError} For an unknown name or a value of the wrong type, unless the policy says otherwise.
 * @throws {RangeError} For a number outside its range, likewise.
 */
export function checkOptions<Options extends object | undefined>(
  owner: string,
  options: Options,
  rules: NoInfer<OptionRules<Options>>,
  policy: OptionPolicy = DEFAULT_POLICY,
): Options {
  if (options !== undefined && !isObject(options)) {
    throw refusal(
      owner,
      `its options must be an object, not ${options === null ? null : typeof options}`,
      "missing",
      policy,
    );
  }
  const given = options as Record<string, unknown> | undefined;
  let checked = given;
  for (const name in given) {
    const value = given[name];
    if (value == null && policy.guards?.includes(name)) {
      throw refusal(
        owner,
        `"${name}" is ${value}; give it a value or leave it out`,
        "missing",
        policy,
      );
    }
    if (value === undefined) continue;
    if (!Object.hasOwn(rules, name)) {
      throw refusal(owner, unknownName(name, Object.keys(rules), policy), "name", policy);
    }
    const rule = (rules as Record<string, Rule>)[name]!;
    if (allows(rule, value)) continue;
    const converted = value === null ? undefined : checkValue(owner, name, value, rule, policy);
    if (checked === given) {
      checked = Object.assign(Object.create(Object.getPrototypeOf(given)), given);
    }
    if (converted === undefined) delete checked![name];
    else checked![name] = converted;
  }
  if (policy.required === undefined) return checked as Options;
  for (const name of policy.required) {
    if (checked?.[name] === undefined) {
      throw refusal(owner, `"${name}" is required`, "missing", policy);
    }
  }
  return checked as Options;
}

/** Checks one argument as {@linkcode checkOptions} checks an option, and returns it, converted. */
export function checkValue<Value>(
  owner: string,
  name: string,
  value: Value,
  rule: Rule,
  policy: OptionPolicy = DEFAULT_POLICY,
): Value {
  const resolved = resolve(rule);
  if (resolved.test(value)) return value;
  const converted = resolved.convert ? resolved.convert(value) : value;
  if (resolved.test(converted)) return converted as Value;
  const fault = resolved.isRange && typeof converted === "number" ? "range" : "type";
  throw refusal(owner, mismatch(name, resolved, value), fault, policy);
}

/**
 * Refuses two options that exclude each other.
 *
 * @throws {TypeError} If both are given, unless the policy says otherwise.
 */
export function refuseBoth<Options extends object>(
  owner: string,
  options: Options,
  first: keyof Options & string,
  second: keyof Options & string,
  policy: OptionPolicy = DEFAULT_POLICY,
): void {
  if (options[first] === undefined || options[second] === undefined) return;
  throw refusal(owner, `give "${first}" or "${second}", not both`, "name", policy);
}

/** Fills in the limits that were not given. Each must be a positive number; `Infinity` is one. */
export function checkLimits<Limits extends Record<keyof Limits, number>>(
  owner: string,
  defaults: Readonly<Limits>,
  given: Partial<Limits> | undefined,
  policy: OptionPolicy = DEFAULT_POLICY,
): Limits {
  const rules = Object.fromEntries(Object.keys(defaults).map((name) => [name, "positive"]));
  const checked = checkOptions(owner, given ?? {}, rules, policy);
  const entries = Object.entries(checked).filter(([, value]) => value !== undefined);
  return { ...defaults, ...Object.fromEntries(entries) };
}

/** Returns the options that are meant for another component, by that component's rules or defaults. */
export function pickOptions<Options extends object, Name extends keyof Options>(
  options: Options,
  rules: Readonly<Record<Name, unknown>>,
): Pick<Options, Name> {
  const names = (Object.keys(rules) as Name[]).filter((name) => name in options);
  return Object.fromEntries(names.map((name) => [name, options[name]])) as Pick<Options, Name>;
}
