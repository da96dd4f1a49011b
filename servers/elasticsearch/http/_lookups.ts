/** The queries that refer to documents of other indexes. These are fetched once, before any shard is asked. */
import { isContainer, parseExact } from "../_exact_json.ts";
import type { Context } from "./_call.ts";
import { noSuchIndex } from "./_failure.ts";
import { singleIndex } from "./_names.ts";
import { isObject, isValue, type Json, readAll } from "./_reader.ts";
import { valuesAt } from "./_source.ts";
import { storedSource } from "./_stored_scripts.ts";

async function documentOf(name: string, id: string, context: Context): Promise<Json> {
  const { catalog, cluster } = context;
  const index = singleIndex(catalog, name, false);
  if (index === undefined) throw noSuchIndex(name);
  const stored = await cluster.call(cluster.ownerOf(id), "get", { index, id });
  return stored?.text === undefined ? {} : parseExact(stored.text);
}

async function lookUpTerms(terms: Json, field: string, context: Context): Promise<void> {
  const { index, id, path } = readAll("terms", terms[field], (lookup) => {
    lookup.ignore("routing", "store");
    return {
      index: lookup.string("index") ?? lookup.missing("index"),
      id: lookup.string("id") ?? lookup.missing("id"),
      path: lookup.string("path") ?? lookup.missing("path"),
    };
  });
  terms[field] = valuesAt(await documentOf(index, id, context), path).filter(isValue);
}

async function lookUpExample(example: Json, context: Context): Promise<void> {
  example.doc = await documentOf(`${example._index}`, `${example._id}`, context);
}

function collect(json: unknown, work: ((context: Context) => unknown)[]): void {
  if (!isContainer(json)) return;
  for (const [name, inner] of Object.entries(json)) {
    // The parameters of a script and an example's document are data.
    if (name === "params" || name === "doc") continue;
    if (name === "script" && isObject(inner) && typeof inner.id === "string") {
      work.push(({ catalog }) => {
        inner.source = storedSource(catalog, inner.id as string);
        delete inner.id;
      });
    } else if (name === "terms" && isObject(inner)) {
      for (const [field, lookup] of Object.entries(inner)) {
        if (!isObject(lookup) || !("index" in lookup && "id" in lookup)) continue;
        work.push((context) => lookUpTerms(inner, field, context));
      }
    } else if (name === "more_like_this" && isObject(inner)) {
      for (const example of [inner.like, inner.unlike].flat()) {
        if (!isObject(example) || !example._index || example._id == null || example.doc) continue;
        work.push((context) => lookUpExample(example, context));
      }
    }
    const isTerms = name === "terms" && isObject(inner);
    collect(isTerms ? { script: inner.script } : inner, work);
  }
}

/** Puts the values of `terms` lookups, stored scripts, and the documents that `more_like_this` names, into a body. */
export async function lookUp(body: unknown, context: Context): Promise<void> {
  const work: ((context: Context) => unknown)[] = [];
  collect(body, work);
  for (const one of work) await one(context);
}
