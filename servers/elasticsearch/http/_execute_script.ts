/** `_scripts/painless/_execute`: a script is tried out, by itself or on a document that is not stored. */
import { stringifyExact } from "../_exact_json.ts";
import { Budget, toText } from "../painless/values.ts";
import { SearchIndex } from "../search_index.ts";
import type { Endpoint } from "./_call.ts";
import { noSuchIndex } from "./_failure.ts";
import { jsonValue, scoreJson } from "./_hits.ts";
import { singleIndex } from "./_names.ts";
import { readAll, Reader } from "./_reader.ts";
import { readScript, readScriptQuery, readScriptScore } from "./fields/scripts.ts";

export const executeScript: Endpoint = async (call, { catalog }) => {
  const { script, kind, setup } = readAll("execute", await call.json(), (body) => ({
    script: body.any("script") ?? body.missing("script"),
    kind: body.choice("context", "painless_test", "filter", "score") ?? "painless_test",
    setup: body.object("context_setup"),
  }));
  if (kind === "painless_test") return { result: toText(readScript(script, [])([]), new Budget()) };
  const { name, document } = readAll("context_setup", setup, (reader) => ({
    name: reader.string("index") ?? reader.missing("index"),
    document: reader.object("document") ?? reader.missing("document"),
  }));
  const index = singleIndex(catalog, name, false);
  if (index === undefined) throw noSuchIndex(name);
  const reader = new Reader(kind, { script });
  const query = kind === "filter"
    ? readScriptQuery(reader)
    : readScriptScore(reader, { type: "all" });
  await using scratch = await SearchIndex.open(undefined, catalog.entry(index).index.schema());
  await scratch.put("_id", stringifyExact(document));
  scratch.refresh();
  const [hit] = (await scratch.search({ query, documents: "none" })).hits;
  return {
    result: kind === "filter" ? hit !== undefined : jsonValue(scoreJson(hit!.score)!, "double"),
  };
};
