/** Searches whose bodies are Mustache templates. */
import { stringifyExact } from "../_exact_json.ts";
import type { Context, Endpoint } from "./_call.ts";
import { compileMustache } from "./_mustache.ts";
import { isObject, type Json, parseObject, readAll } from "./_reader.ts";
import { multiSearchWith, searchWith } from "./_search_endpoints.ts";
import { storedSource } from "./_stored_scripts.ts";

function bodyOf(json: Json, { catalog }: Context): Json {
  return readAll("search template", json, (reader) => {
    const id = reader.string("id");
    const source = id === undefined
      ? reader.any("source") ?? reader.missing("source")
      : storedSource(catalog, id);
    const fill = compileMustache(isObject(source) ? stringifyExact(source) : `${source}`, true);
    reader.choice("profile", "false");
    const explain = reader.boolean("explain");
    return { ...parseObject(fill(reader.object("params") ?? {})), ...explain && { explain } };
  });
}

export const searchTemplate = searchWith(bodyOf);
export const multiSearchTemplate = multiSearchWith(bodyOf);

export const renderTemplate: Endpoint = async (call, context) => ({
  template_output: bodyOf({ ...call.path, ...await call.json() }, context),
});
