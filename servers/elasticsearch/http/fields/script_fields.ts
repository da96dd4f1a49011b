/** `script_fields`: values that scripts compute for each hit. */
import { parseExact } from "../../_exact_json.ts";
import { compareLongs, type Long } from "../../_longs.ts";
import type { MappedField, Mapping } from "../../_mapping.ts";
import { Rows } from "../../_rows.ts";
import { fromJson, ScriptError, toJson } from "../../painless/values.ts";
import { ID_FIELD } from "../../query/context.ts";
import { compareTerms } from "../../storage/dictionary.ts";
import { type Json, readAll, type Reader } from "../_reader.ts";
import type { RuntimeFields } from "./runtime.ts";
import { Doc, readScript } from "./scripts.ts";
import { VECTOR_FUNCTIONS, vectorFunctions } from "./vector_functions.ts";

/** A hit, whose `text` is its whole document. */
type WholeHit = { id: string; text?: string };

/** Adds the fields of a hit. */
export type ScriptFields = (hit: WholeHit, doc: Doc, fields: Json) => void;

/** Returns the `doc` of a hit, whose values are those that its text would be indexed with. */
export function docOf({ id, text }: WholeHit, mapping: Mapping, runtime: RuntimeFields): Doc {
  const { values } = new Rows(text!, mapping).rows.at(-1)!;
  const find = (name: string) =>
    runtime.get(name) ?? (name === "_id" ? ID_FIELD : mapping.field(name));
  const read = (field: MappedField, depth: number): (string | Long)[] => {
    const computed = runtime.get(field.name);
    if (computed) return computed.evaluate(docAt(depth), () => parseExact(text!));

    const own = field === ID_FIELD ? [id] : values.get(field.name)?.values ?? [];
    if (field.type === "vector") return own;
    if (typeof own[0] !== "string") return (own as Long[]).toSorted(compareLongs);
    const terms = new Set(field.type === "text" ? [] : own as string[]);
    for (const value of field.type === "text" ? own : []) {
      field.analyzer!.analyze(`${value}`, (term) => terms.add(term));
    }
    return [...terms].sort(compareTerms);
  };
  const docAt = (depth: number): Doc => new Doc(find, (field) => read(field, depth + 1), depth);
  return docAt(-1);
}

export function readScriptFields(all: Reader): ScriptFields | undefined {
  const scripts = all.unread().map((name) =>
    readAll(name, all.any(name), (reader) => ({
      name,
      run: readScript(reader.any("script") ?? reader.missing("script"), ["doc"], VECTOR_FUNCTIONS),
      mayFail: reader.boolean("ignore_failure"),
    }))
  );
  if (scripts.length === 0) return undefined;
  return ({ text }, doc, fields) => {
    const functions = vectorFunctions((name) => doc.member(name));
    for (const { name, run, mayFail } of scripts) {
      try {
        const result = toJson(
          run([doc], [["_source", fromJson(parseExact(text!))]], undefined, functions),
        );
        fields[name] = Array.isArray(result) ? result : [result];
      } catch (error) {
        if (!mayFail || !(error instanceof ScriptError)) throw error;
      }
    }
  };
}
