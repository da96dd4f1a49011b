/** `script_fields`: values that scripts compute for each hit. */
import { parseExact } from "../../_exact_json.ts";
import { compareLongs, type Long } from "../../_longs.ts";
import type { Mapping } from "../../_mapping.ts";
import { Rows } from "../../_rows.ts";
import { fromJson, ScriptError, toJson } from "../../painless/values.ts";
import { ID_FIELD } from "../../query/context.ts";
import { compareTerms } from "../../storage/dictionary.ts";
import { type Json, readAll, type Reader } from "../_reader.ts";
import { Doc, readScript } from "./scripts.ts";

/** Adds the fields of a hit, whose `text` is its whole document. */
export type ScriptFields = (
  hit: { id: string; text?: string },
  mapping: Mapping,
  fields: Json,
) => void;

export function readScriptFields(all: Reader): ScriptFields | undefined {
  const scripts = all.unread().map((name) =>
    readAll(name, all.any(name), (reader) => ({
      name,
      run: readScript(reader.any("script") ?? reader.missing("script"), ["doc"]),
      mayFail: reader.boolean("ignore_failure"),
    }))
  );
  if (scripts.length === 0) return undefined;
  return ({ id, text }, mapping, fields) => {
    const { values } = new Rows(text!, mapping).rows.at(-1)!;
    const doc = new Doc((name) => name === "_id" ? ID_FIELD : mapping.field(name), (field) => {
      const own = field === ID_FIELD ? [id] : values.get(field.name)?.values ?? [];
      if (typeof own[0] !== "string") return (own as Long[]).toSorted(compareLongs);
      const terms = new Set(field.type === "text" ? [] : own as string[]);
      for (const value of field.type === "text" ? own : []) {
        field.analyzer!.analyze(`${value}`, (term) => terms.add(term));
      }
      return [...terms].sort(compareTerms);
    });
    for (const { name, run, mayFail } of scripts) {
      try {
        const result = toJson(run([doc], [["_source", fromJson(parseExact(text!))]]));
        fields[name] = Array.isArray(result) ? result : [result];
      } catch (error) {
        if (!mayFail || !(error instanceof ScriptError)) throw error;
      }
    }
  };
}
