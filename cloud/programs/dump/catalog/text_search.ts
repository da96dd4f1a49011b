/** Dictionaries and configurations of text search. */
import { joined, statements } from "../sql_text.ts";
import type { DumpObject, Named } from "./objects.ts";
import { FIRST_USER_OID, fullName, groupBy, namedColumns, type Source } from "./source.ts";

interface Mapping {
  configuration: string;
  token: string;
  tokenNumber: number;
  place: number;
  dictionary: string;
}

async function readDictionaries(source: Source): Promise<DumpObject[]> {
  const rows = await source.userRows<Named & { template: string; options: string | null }>(
    "pg_ts_dict",
    `${namedColumns("dict")}, dictinitoption AS options,
      ${fullName("pg_ts_template", "tmpl", "dicttemplate")} AS template`,
  );
  return rows.map((row) => {
    const options = joined(",\n    ", [`TEMPLATE = ${row.template}`, row.options]);
    return {
      ...source.describe("dictionary", "TEXT SEARCH DICTIONARY", row),
      create: statements(
        `CREATE TEXT SEARCH DICTIONARY ${source.qualify(row)} (\n    ${options} )`,
      ),
    };
  });
}

async function readMappings(source: Source): Promise<Map<string, Mapping[]>> {
  const rows = await source.select<Mapping>(
    `SELECT c.oid AS configuration, token.alias AS token, maptokentype AS "tokenNumber",
        mapseqno AS place, mapdict::regdictionary::text AS dictionary
      FROM pg_ts_config c
        JOIN pg_ts_config_map ON mapcfg = c.oid
        JOIN LATERAL ts_token_type(c.cfgparser) token ON token.tokid = maptokentype
      WHERE c.oid >= ${FIRST_USER_OID}`,
  );
  rows.sort((a, b) => a.tokenNumber - b.tokenNumber || a.place - b.place);
  return groupBy(rows, ({ configuration }) => configuration);
}

async function readConfigurations(source: Source): Promise<DumpObject[]> {
  const rows = await source.userRows<Named & { parser: string }>(
    "pg_ts_config",
    `${namedColumns("cfg")}, ${fullName("pg_ts_parser", "prs", "cfgparser")} AS parser`,
  );
  if (rows.length === 0) return [];

  const mappings = await readMappings(source);
  return rows.map((row) => {
    const subject = `TEXT SEARCH CONFIGURATION ${source.qualify(row)}`;
    const byToken = groupBy(mappings.get(row.oid) ?? [], ({ token }) => token);
    const additions = Array.from(byToken, ([token, list]) => {
      const dictionaries = list.map(({ dictionary }) => dictionary).join(", ");
      return `\nALTER ${subject}\n    ADD MAPPING FOR ${source.quote(token)} WITH ${dictionaries}`;
    });
    return {
      ...source.describe("searchConfiguration", "TEXT SEARCH CONFIGURATION", row),
      create: statements(`CREATE ${subject} (\n    PARSER = ${row.parser} )`, ...additions),
    };
  });
}

export async function readTextSearch(source: Source): Promise<DumpObject[]> {
  return [...await readDictionaries(source), ...await readConfigurations(source)];
}
