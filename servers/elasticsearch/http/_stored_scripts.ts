/** `_scripts`: scripts and search templates that are stored under an id. */
import { stringifyExact } from "../_exact_json.ts";
import { type Endpoint, Reply } from "./_call.ts";
import type { Catalog } from "./_catalog.ts";
import { ACKNOWLEDGED } from "./_creation.ts";
import { Failure } from "./_failure.ts";
import { isObject, readAll } from "./_reader.ts";

/** Returns the text of a stored script. */
export function storedSource(catalog: Pick<Catalog, "stored">, id: string): string {
  const script = catalog.stored("script", id);
  if (script) return `${script.source}`;
  const reason = `unable to find script [${id}] in cluster state`;
  throw new Failure(404, "resource_not_found_exception", reason);
}

export const putScript: Endpoint = async (call, { cluster }) => {
  const body = readAll(
    "stored script",
    await call.json(),
    (outer) =>
      outer.inner("script", (script) => {
        const lang = script.choice("lang", "painless", "mustache") ?? script.missing("lang");
        const source = script.any("source") ?? script.missing("source");
        script.ignore("options", "params");
        return { lang, source: isObject(source) ? stringifyExact(source) : `${source}` };
      }) ?? outer.missing("script"),
  );
  await cluster.change({ type: "template", kind: "script", name: call.path.id!, body });
  return ACKNOWLEDGED;
};

export const getScript: Endpoint = ({ path: { id } }, { catalog }) => {
  const script = catalog.stored("script", id!);
  return Reply.of({ _id: id, found: script !== undefined, script }, script ? 200 : 404);
};

export const deleteScript: Endpoint = async ({ path: { id } }, { catalog, cluster }) => {
  storedSource(catalog, id!);
  await cluster.change({ type: "template", kind: "script", name: id!, body: null });
  return ACKNOWLEDGED;
};
