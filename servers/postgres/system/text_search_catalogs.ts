// The catalogs of text search.
import type { CatalogContext } from "../catalog/context.ts";
import { PG_CATALOG } from "../catalog/objects.ts";
import { SEARCH_TEMPLATES } from "../catalog/text_search.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { DEFAULT_PARSER } from "../text_search/token_types.ts";
import { allOfKind, named } from "./catalog_rows.ts";
import type { SystemTable } from "./system_table.ts";
import { functionOid } from "../catalog/recorded.ts";

function configurations(backend: CatalogContext) {
  return allOfKind(backend, "text search configuration");
}

export const TEXT_SEARCH_CATALOGS: Record<string, SystemTable> = {
  pg_ts_config: {
    oid: 3602,
    prefix: "cfg",
    columns: { oid: "oid", name: "name", namespace: "oid", owner: "oid", parser: "oid" },
    rows: (backend) =>
      configurations(backend).map((one) => ({ ...named(backend, one), parser: DEFAULT_PARSER })),
  },
  pg_ts_dict: {
    oid: 3600,
    prefix: "dict",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      owner: "oid",
      template: "oid",
      initoption: "text",
    },
    rows: (backend) =>
      allOfKind(backend, "text search dictionary").map((one) => ({
        ...named(backend, one),
        template: SEARCH_TEMPLATES[one.template],
        initoption: Object.entries(one.parameters)
          .map(([key, value]) => `${quoteIdentifier(key)} = '${value}'`).join(", ") || undefined,
      })),
  },
  pg_ts_parser: {
    oid: 3601,
    prefix: "prs",
    columns: {
      oid: "oid",
      name: "name",
      namespace: "oid",
      start: "regproc",
      token: "regproc",
      end: "regproc",
      headline: "regproc",
      lextype: "regproc",
    },
    rows: ({ version }) => [{
      oid: DEFAULT_PARSER,
      name: "default",
      namespace: PG_CATALOG,
      start: functionOid("prsd_start", version),
      token: functionOid("prsd_nexttoken", version),
      end: functionOid("prsd_end", version),
      headline: functionOid("prsd_headline", version),
      lextype: functionOid("prsd_lextype", version),
    }],
  },
  pg_ts_template: {
    oid: 3764,
    prefix: "tmpl",
    columns: { oid: "oid", name: "name", namespace: "oid", init: "regproc", lexize: "regproc" },
    rows: ({ catalog, version }) =>
      Object.entries(SEARCH_TEMPLATES).flatMap(([name, oid]) => {
        const namespace = name === "unaccent" ? catalog.extension(name)?.schema : PG_CATALOG;
        const [init, lexize] = ["init", "lexize"].map((step) =>
          functionOid(`${name === "thesaurus" ? "" : "d"}${name}_${step}`, version)
        );
        return namespace ? { oid, name, namespace, init, lexize } : [];
      }),
  },
};

export const CONFIGURATION_MAP: SystemTable = {
  oid: 3603,
  prefix: "map",
  columns: { cfg: "oid", tokentype: "int4", seqno: "int4", dict: "oid" },
  rows: (backend) =>
    configurations(backend).flatMap(({ oid, mappings }) =>
      Object.entries(mappings).flatMap(([type, dictionaries]) =>
        dictionaries.map((dict, i) => ({ cfg: oid, tokentype: Number(type), seqno: i + 1, dict }))
      )
    ),
};
