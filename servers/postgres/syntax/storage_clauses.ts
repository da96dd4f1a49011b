// Clauses about how relations are stored, which CREATE and ALTER share.
import { SqlError } from "../sql_error.ts";
import { identifier, label, optionValue, type Parser } from "./parser.ts";

/** Options by name; `undefined` resets one. */
export type Options = Record<string, string | undefined>;

export function optionTuple(p: Parser, reset = false): Options {
  const pairs = p.tuple(() =>
    [
      label(p) + (p.accept(".") ? `.${label(p)}` : ""),
      reset ? undefined : p.optional("=", optionValue) ?? "true",
    ] as const
  );
  const seen = new Set<string>();
  const repeated = !reset && pairs.find(([name]) => seen.size === seen.add(name).size);
  if (repeated) throw new SqlError("22023", `parameter "${repeated[0]}" specified more than once`);
  return Object.fromEntries(pairs);
}

/** `SET (…)` or `RESET (…)`. */
export function optionChanges(p: Parser): Options | undefined {
  const verb = p.at("(", 1) ? p.choose("set", "reset") : undefined;
  return verb && optionTuple(p, verb === "reset");
}

export function withOptions(p: Parser): Options | undefined {
  return p.at("with (") ? p.required("with", optionTuple) : undefined;
}

/** The name of a kind of object of which there is only one. */
function theOnly(p: Parser, noun: string, only: string): true {
  const name = identifier(p);
  if (name !== only) throw new SqlError("42704", `${noun} "${name}" does not exist`);
  return true;
}

export function tablespace(p: Parser): true {
  return theOnly(p, "tablespace", "pg_default");
}

export function tableMethod(p: Parser): true {
  return theOnly(p, "access method", "heap");
}

export function compression(p: Parser): "pglz" | "lz4" | undefined {
  const name = label(p);
  if (name === "pglz" || name === "lz4") return name;
  if (name !== "default") throw new SqlError("22023", `invalid compression method "${name}"`);
}
