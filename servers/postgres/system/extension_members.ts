// The rows of `pg_depend` for the built-in members of extensions. Dumps and tools that read a schema leave
// members out by them.
import { systemTypes } from "../catalog/builtin_types.ts";
import { SEARCH_TEMPLATES } from "../catalog/text_search.ts";
import { builtinEntries } from "./builtin_entries.ts";
import { addressOf, LANGUAGES, PG_TYPE } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { type Link, linkRow, PG_LANGUAGE, type Place } from "./dependency_rows.ts";
import type { BuiltinEntry } from "./recorded_entries.ts";
import type { SystemRow } from "./system_table.ts";
import { extensionClasses } from "../catalog/extension_classes.ts";
import { derivedClassOid, PG_OPCLASS } from "./builtin_classes.ts";
import { aggregateParts } from "./builtins/extension_aggregates.ts";

const PG_TS_TEMPLATE = 3764;

function typesOf(entry: BuiltinEntry): number[] {
  if ("form" in entry) return [entry.returns, ...entry.parameters.map(({ type }) => type)];
  return entry.kind === "operator" ? [...entry.types, entry.result] : entry.types;
}

export function memberRows(backend: SystemContext): SystemRow[] {
  const { catalog, version } = backend;
  const links: Link[] = [];
  const addMember = (name: string | undefined, member: Place, isInSchema: boolean) => {
    const extension = catalog.extension(name);
    if (!extension) return;
    links.push([member, addressOf(catalog, extension), "e"]);
    if (isInSchema) links.push([member, addressOf(catalog, catalog.get(extension.schema)), "n"]);
  };

  addMember("plpgsql", [PG_LANGUAGE, LANGUAGES.plpgsql!], false);
  if (catalog.ofKind("extension").length === 0) return links.map(linkRow);

  for (const { oid, arrayOid, element, extension } of systemTypes().byName.values()) {
    if (element || !catalog.extension(extension)) continue;
    addMember(extension, [PG_TYPE, oid], true);
    if (!arrayOid) continue;
    links.push([[PG_TYPE, arrayOid], [PG_TYPE, oid], "i"]);
    if (version >= 17) addMember(extension, [PG_TYPE, arrayOid], false);
  }

  for (const entry of builtinEntries(backend).filter(({ extension }) => extension)) {
    const member = addressOf(catalog, entry);
    addMember(entry.extension, member, entry.kind !== "cast");
    if ("form" in entry && entry.form === "a") {
      for (const part of new Set(aggregateParts(backend, entry).values())) {
        links.push([member, addressOf(catalog, part), "n"]);
      }
    }
    for (const oid of new Set(typesOf(entry))) {
      const type = catalog.findType(oid);
      if (catalog.extension((type?.element ?? type)?.extension)) {
        links.push([member, [PG_TYPE, oid], "n"]);
      }
    }
  }

  for (const entry of extensionClasses(catalog)) {
    addMember(entry.extension, [PG_OPCLASS, derivedClassOid(entry)], true);
  }
  addMember("unaccent", [PG_TS_TEMPLATE, SEARCH_TEMPLATES.unaccent!], true);
  return links.map(linkRow);
}
