/** Foreign data wrappers, their servers, and the mappings of roles to those. */
import { quoteText } from "../../../../orm/internal.ts";
import { foreignOptions, joined, statements } from "../sql_text.ts";
import { addressOf, type DumpObject, type Named } from "./objects.ts";
import { functionName, namedColumns, type Source } from "./source.ts";

interface WithOptions extends Named {
  options: string[] | null;
}

async function readWrappers(source: Source): Promise<DumpObject[]> {
  const rows = await source.userRows<WithOptions & Record<"handler" | "validator", string | null>>(
    "pg_foreign_data_wrapper",
    `${namedColumns("fdw", false)}, fdwacl AS acl, fdwoptions AS options,
      ${functionName("fdwhandler::regproc")} AS handler, ${
      functionName("fdwvalidator::regproc")
    } AS validator`,
  );
  const type = "FOREIGN DATA WRAPPER";
  return rows.map((row) => ({
    ...source.describe("wrapper", type, row, { grantKind: type }),
    create: statements(joined(" ", [
      `CREATE ${type} ${source.qualify(row)}`,
      row.handler && `HANDLER ${row.handler}`,
      row.validator && `VALIDATOR ${row.validator}`,
      foreignOptions(row.options, source.quote),
    ])),
  }));
}

async function readServers(source: Source): Promise<DumpObject[]> {
  type Row = WithOptions & { wrapper: string; kind: string | null; version: string | null };
  const rows = await source.userRows<Row>(
    "pg_foreign_server",
    `${namedColumns("srv", false)}, srvacl AS acl, srvoptions AS options, srvtype AS kind,
      srvversion AS version,
      (SELECT fdwname FROM pg_foreign_data_wrapper w WHERE w.oid = srvfdw) AS wrapper`,
  );
  return rows.map((row) => ({
    ...source.describe("server", "SERVER", row, { grantKind: "FOREIGN SERVER" }),
    create: statements(joined(" ", [
      `CREATE SERVER ${source.qualify(row)}`,
      row.kind && `TYPE ${quoteText(row.kind)}`,
      row.version && `VERSION ${quoteText(row.version)}`,
      `FOREIGN DATA WRAPPER ${source.quote(row.wrapper)}`,
      foreignOptions(row.options, source.quote),
    ])),
  }));
}

async function readMappings(source: Source): Promise<DumpObject[]> {
  const rows = await source.select<WithOptions & { server: string }>(
    `SELECT umid AS oid, usename AS name, m.srvname AS server, umoptions AS options,
        pg_get_userbyid(s.srvowner) AS owner
      FROM pg_user_mappings m JOIN pg_foreign_server s ON s.oid = m.srvid`,
  );
  return rows.map(({ oid, name, owner, server, options }) => {
    const mapping = `USER MAPPING FOR ${source.quote(name)} SERVER ${source.quote(server)}`;
    return {
      type: "USER MAPPING",
      name: `USER MAPPING ${name} SERVER ${server}`,
      sortKey: `${server}\0${name}`,
      owner,
      address: addressOf("userMapping", oid),
      create: statements(joined(" ", [`CREATE ${mapping}`, foreignOptions(options, source.quote)])),
      drop: statements(`DROP ${mapping}`),
    };
  });
}

export async function readForeignData(source: Source): Promise<DumpObject[]> {
  return [
    ...await readWrappers(source),
    ...await readServers(source),
    ...await readMappings(source),
  ];
}
