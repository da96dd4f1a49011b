/** Publications, with their tables and schemas. */
import { joined, statements } from "../sql_text.ts";
import { addressOf, type DumpObject, type Named } from "./objects.ts";
import { belongingTo, type Relations } from "./relations.ts";
import { namedColumns, schemaName, type Source } from "./source.ts";

const ACTIONS = ["insert", "update", "delete", "truncate"] as const;

/** The columns of `pg_publication`. */
interface PublicationRow extends Named, Record<`pub${typeof ACTIONS[number]}`, boolean> {
  puballtables: boolean;
  pubviaroot: boolean;
  pubgencols?: string;
}

interface TableRow {
  oid: string;
  publication: string;
  table: string;
  filter: string | null;
  columns: number[] | null;
}

function publicationObject(source: Source, row: PublicationRow): DumpObject {
  const options = joined(", ", [
    `publish = '${ACTIONS.filter((action) => row[`pub${action}`]).join(", ")}'`,
    row.pubviaroot && "publish_via_partition_root = true",
    row.pubgencols === "s" && "publish_generated_columns = stored",
  ]);
  const scope = row.puballtables ? " FOR ALL TABLES" : "";
  return {
    ...source.describe("publication", "PUBLICATION", row),
    create: statements(`CREATE PUBLICATION ${source.qualify(row)}${scope} WITH (${options})`),
  };
}

export async function readPublications(
  source: Source,
  relations: Relations,
): Promise<DumpObject[]> {
  const rows = await source.userRows<PublicationRow>(
    "pg_publication",
    `${namedColumns("pub", false)}, o.*`,
  );
  if (rows.length === 0) return [];

  const memberOf = (oid: string, member: string, clause: string) => {
    const { name, owner } = rows.find((row) => row.oid === oid)!;
    const create = statements(`ALTER PUBLICATION ${source.quote(name)} ADD ${clause}`);
    return {
      name: `${name} ${member}`,
      sortKey: `${member}\0${name}`,
      owner,
      create,
      isGlobal: true,
    };
  };

  const tables = await source.select<TableRow>(
    `SELECT oid, prpubid AS publication, prrelid AS table, pg_get_expr(prqual, prrelid) AS filter,
      string_to_array(prattrs::text, ' ')::int[] AS columns FROM pg_publication_rel`,
  );
  const tableObjects = tables.map(({ oid, publication, table, filter, columns }): DumpObject => {
    const relation = relations.get(table)!;
    const names = relation.columns.filter(({ number }) => columns?.includes(number))
      .map(({ name }) => source.quote(name));
    const clause = joined(" ", [
      `TABLE ONLY ${relation.qualified}`,
      columns && `(${names.join(", ")})`,
      filter && `WHERE (${filter})`,
    ]);
    return {
      ...belongingTo(relation),
      ...memberOf(publication, relation.name, clause),
      type: "PUBLICATION TABLE",
      address: addressOf("publishedTable", oid),
    };
  });

  const schemas = await source.select<Record<"oid" | "publication" | "schema", string>>(
    `SELECT o.oid, pnpubid AS publication, ${schemaName("pnnspid")} AS schema
      FROM pg_publication_namespace o`,
  );
  const schemaObjects = schemas.map(({ oid, publication, schema }): DumpObject => ({
    ...memberOf(publication, schema, `TABLES IN SCHEMA ${source.quote(schema)}`),
    type: "PUBLICATION TABLES IN SCHEMA",
    schema,
    address: addressOf("publishedSchema", oid),
  }));
  return [...rows.map((row) => publicationObject(source, row)), ...tableObjects, ...schemaObjects];
}
