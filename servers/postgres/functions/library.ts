/**
 * Registers functions by signatures written as in the manual:
 *
 * - `ceil|ceiling(float8) -> float8` has two names;
 * - `make_interval(years int4 = 0) -> interval` has a named argument with a default;
 * - `concat(...any) -> text` is variadic;
 * - `json_each(json) -> (key text, value json)` has OUT parameters;
 * - `int4 + int4 -> int4` and `- int4 -> int4` are operators;
 * - `text || text as textcat -> text` is an operator that is also a function.
 */
import { memoize } from "../types/memoize.ts";
import {
  arrayOf,
  BUILTIN_TYPES,
  type CallContext,
  record,
  type Type,
  type Value,
} from "../types/mod.ts";
import type {
  AggregateFunction,
  Cast,
  Implementation,
  Registry,
  ScalarFunction,
  SetFunction,
  Signature,
  SqlFunction,
} from "./registry.ts";

type Traits = Pick<
  AggregateFunction,
  "strict" | "volatility" | "immutableSince" | "directArgs" | "extension"
>;

/** The function is called with NULL arguments too. */
export const NULLABLE: Traits = { strict: false };
export const STABLE: Traits = { volatility: "stable" };
export const STABLE_NULLABLE: Traits = { ...STABLE, ...NULLABLE };
export const VOLATILE: Traits = { volatility: "volatile" };

/** Names and arguments, or the left type, symbol, right type and names of an operator; then the result. */
const SIGNATURE = /^(?:([\w|]+)\((.*)\)|(?:(\w\S*) )?(\S+) (\S+)(?: as (\S+))?) -> (.*)$/;

const typeNamed: (name: string) => Type = memoize((name: string) => {
  if (name.endsWith("[]")) return arrayOf(typeNamed(name.slice(0, -2)));
  const type = BUILTIN_TYPES.find((type) => type.name === name);
  if (type === undefined) throw new TypeError(`Unknown type in a signature: ${name}`);
  return type;
});

const parseArguments = memoize(
  (list: string): Pick<Signature, "args" | "argNames" | "defaults" | "variadic"> => {
    if (!/\w |\./.test(list)) return { args: list === "" ? [] : list.split(", ").map(typeNamed) };
    const parts = list.split(", ").map((part) =>
      /^(?:\.\.\.)?(?:(\w+) )?(\S+)(?: = (.*))?$/.exec(part)!
    );
    return {
      args: parts.map((part) => typeNamed(part[2]!)),
      argNames: parts.map((part) => part[1] ?? ""),
      defaults: parts.flatMap((part) => part[3] ?? []),
      variadic: list.includes("..."),
    };
  },
  1024,
);

const parseResult = memoize((text: string): Pick<Signature, "result" | "columns"> => {
  if (text[0] !== "(") return { result: typeNamed(text) };
  const { args, argNames } = parseArguments(text.slice(1, -1));
  const columns = args.map((type, at) => ({ name: argNames![at]!, type, typmod: -1 }));
  return { result: args.length > 1 ? record : args[0]!, columns };
});

/** The signatures that result from leaving out the arguments after each `[,`. */
function withoutOptional(list: string): string[] {
  if (!list.includes(" [,")) return [list];
  return list.slice(0, -1).split(" [,").map((_, at, parts) => parts.slice(0, at + 1).join());
}

export class Library {
  constructor(
    readonly registry: Registry,
    readonly extension?: string,
    readonly version?: number,
  ) {}

  /** A library for the functions that a version of PostgreSQL has added. */
  since(version: number): Library {
    return new Library(this.registry, this.extension, version);
  }

  /** A function or an operator. Trailing arguments may be optional: `f(text [, int4 [, int4])`. */
  scalar(signature: string, implementation: Implementation, traits?: Traits): void {
    this.#add("scalar", signature, () => implementation, traits);
  }

  /** A function that depends on the types of its arguments. */
  generic(signature: string, bind: ScalarFunction["bind"], traits?: Traits): void {
    this.#add("scalar", signature, bind, traits);
  }

  /** A function that takes the session before its arguments. */
  contextual(
    signature: string,
    implementation: (context: CallContext, ...args: Parameters<Implementation>) => Value,
    traits: Traits = STABLE,
  ): void {
    this.generic(signature, ({ context }) => implementation.bind(null, context), traits);
  }

  set(signature: string, bind: SetFunction["bind"], traits?: Traits): void {
    this.#add("set", signature, bind, traits);
  }

  aggregate(signature: string, bind: AggregateFunction["bind"], traits?: Traits): void {
    this.#add("aggregate", signature, bind, traits);
  }

  /** Casts from each type on the left of `a b -> c d` to each on the right. One that takes the session is stable. */
  cast(
    types: string,
    context: Cast["context"],
    convert?: Cast["convert"],
    functionName?: string,
  ): void {
    const [sources, targets] = types.split(" -> ").map((names) => names.split(" ").map(typeNamed));
    const conversion = convert &&
      (convert.length > 1 ? { convert, volatility: "stable" as const } : { convert });
    for (const source of sources!) {
      for (const target of targets!) {
        this.registry.addCast({
          source,
          target,
          context,
          since: this.version,
          functionName,
          ...conversion,
        });
      }
    }
  }

  #add(
    kind: SqlFunction["kind"],
    signature: string,
    bind: SqlFunction["bind"],
    traits?: Traits,
  ): void {
    const match = SIGNATURE.exec(signature)!;
    const define = (name: string) => {
      const list = match[2] ?? (match[3] ? `${match[3]}, ${match[5]}` : match[5]!);
      const shared = {
        kind,
        name,
        bind,
        extension: this.extension,
        since: this.version,
        ...parseResult(match[7]!),
        ...traits,
      };
      return withoutOptional(list).map((args) =>
        ({ ...shared, ...parseArguments(args) }) as SqlFunction
      );
    };
    const symbol = match[4];
    if (symbol) this.registry.operators.add(symbol, () => define(symbol) as ScalarFunction[]);
    (match[1] ?? match[6])?.split("|").forEach((name) =>
      this.registry.functions.add(name, () => define(name))
    );
  }
}
