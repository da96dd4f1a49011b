// The libraries that define settings. PostgreSQL loads one when a session first uses it, and treats
// its settings as custom ones until then.
import type { Catalog } from "../catalog/catalog.ts";
import { dependentsOf } from "../catalog/dependencies.ts";
import { isRoutine } from "../catalog/objects.ts";

/** The libraries of the settings that have no effect here, and that any role may change. */
const EXTENSION_SETTINGS = new Map([
  ["hnsw.ef_search", "vector"],
  ["hnsw.iterative_scan", "vector"],
  ["hnsw.max_scan_tuples", "vector"],
  ["hnsw.scan_mem_multiplier", "vector"],
  ["ivfflat.iterative_scan", "vector"],
  ["ivfflat.max_probes", "vector"],
  ["ivfflat.probes", "vector"],
]);

/** The library that defines a setting. `isDefined` says whether the engine has the setting. */
export function libraryOf(name: string, isDefined: boolean): string | undefined {
  return isDefined ? name.split(".")[0] : EXTENSION_SETTINGS.get(name);
}

/** Whether an object, such as an index, may load a library that no statement has named. */
export function mayLoadImplicitly(catalog: Catalog, library: string): boolean {
  if (library === "plpgsql") {
    return [...catalog.objects].some((object) => isRoutine(object) && object.language === library);
  }

  const extension = catalog.extension(library);
  return extension !== undefined &&
    dependentsOf(catalog, [extension.oid]).some(({ automatic }) => !automatic);
}
